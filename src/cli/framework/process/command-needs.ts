// This module names the commands for which `main` prepares the process in a special way. The others
// start faster without that.
import type { ParsedArgs } from '../arguments/parse.js'

const longRunningCommands: ReadonlySet<string> = new Set([
  'backup follow',
  'elect',
  'lease keep-alive',
  'lock',
  'mirror follow',
  'run',
  'server',
])

/**
 * Returns whether a command must keep working while the reader of its output stalls, because it
 * holds a lease, serves clients or follows a cluster. The other commands wait for their reader, and
 * use streams that have a higher throughput.
 */
export function isLongRunning(
  path: readonly string[],
  flags: Readonly<Record<string, unknown>>,
): boolean {
  const name = path.join(' ')
  return longRunningCommands.has(name) || (name === 'put' && flags.while === true)
}

/** Returns whether a command may call `startChild`. */
export function startsChildren(
  path: readonly string[],
  { values, positionalsBeforeSeparator }: ParsedArgs,
): boolean {
  const name = path.join(' ')
  if (name === 'watch')
    return positionalsBeforeSeparator !== undefined || values.interactive === true
  return isLongRunning(path, values) || name === 'env' || name === 'edit'
}
