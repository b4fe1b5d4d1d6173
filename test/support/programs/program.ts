// This module decides what a test runs when it needs tsctl as a process: the built command on Node,
// or the single executable named by TSCTL_BINARY.
import { existsSync } from 'node:fs'
import path from 'node:path'

/**
 * The checkout whose build is run. TSCTL_CHECKOUT selects another one, for example to measure an
 * older version.
 */
export const checkout = process.env.TSCTL_CHECKOUT ?? path.join(import.meta.dirname, '../../..')

/** The path of the single executable, or undefined when tsctl runs on Node. */
export const binary = process.env.TSCTL_BINARY

export const nodeScript = path.join(checkout, 'bin/tsctl.js')

/** The one file that starts tsctl, as the target of a link. */
export const programFile = binary ?? nodeScript

/** Returns the arguments that launch tsctl. The build must exist; `npm test` creates it first. */
export function programArgv(): readonly string[] {
  if (binary !== undefined) return [binary]
  if (!existsSync(path.join(checkout, 'dist/index.js'))) {
    throw new Error('dist/ is missing: run `npm run build` first')
  }
  return [process.execPath, nodeScript]
}

/** Returns `programArgv()` as the start of a command line for a POSIX shell. */
export const programCommand = (): string =>
  programArgv()
    .map((arg) => `'${arg.replaceAll("'", "'\\''")}'`)
    .join(' ')
