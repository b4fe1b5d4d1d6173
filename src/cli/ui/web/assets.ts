// assets.ts: the page as the two texts that a browser asks for. The build puts them into the
// place of this module (packaging/page.mjs); from sources they are read from there.
import nodeModule from 'node:module'

export interface WebAssets {
  readonly html: string
  readonly script: string
}

export const page: WebAssets = nodeModule.createRequire(import.meta.url)(
  '../../../../dist/page.cjs',
).page
