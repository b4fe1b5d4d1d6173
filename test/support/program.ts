// program.ts: what a test starts when it needs tsctl as a process: the built command on Node, or
// the single executable if TSCTL_BINARY names it.
import { existsSync } from 'node:fs'
import path from 'node:path'

/** Whose build is run: this one, or another that TSCTL_CHECKOUT names, to measure an older one. */
export const checkout = process.env.TSCTL_CHECKOUT ?? path.join(import.meta.dirname, '../..')

/** Of the single executable; undefined on Node. */
export const binary = process.env.TSCTL_BINARY

/** The words that come before a command. The build must be there: `npm test` makes it first. */
export function programWords(): readonly string[] {
  if (binary !== undefined) return [binary]
  if (!existsSync(path.join(checkout, 'dist/index.js'))) {
    throw new Error('dist/ is missing: run `npm run build` first')
  }
  return [process.execPath, path.join(checkout, 'bin/tsctl.js')]
}
