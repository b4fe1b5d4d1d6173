// This module provides the web UI's HTML and script as strings for the server to send. The build
// replaces the module with those strings. When tsctl runs from source, they are read from the build
// output.
import nodeModule from 'node:module'

export interface WebAssets {
  readonly html: string
  readonly script: string
}

export const page: WebAssets = nodeModule.createRequire(import.meta.url)(
  '../../../../dist/page.cjs',
).page
