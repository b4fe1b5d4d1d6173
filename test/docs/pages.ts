// Lists the pages of the manual, as paths from the root of the project.

import { readdirSync } from 'node:fs'
import path from 'node:path'

const docsDir = path.join(import.meta.dirname, '../../docs')

export const pages: readonly string[] = [
  'README.md',
  'SECURITY.md',
  'CHANGELOG.md',
  'CONTRIBUTING.md',
  ...readdirSync(docsDir, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.md'))
    .map((name) => `docs/${name.replaceAll(path.sep, '/')}`)
    .sort(),
]
