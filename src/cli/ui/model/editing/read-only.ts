// This module explains why a source cannot be changed, with advice that can be followed. It is pure
// and uses no Node APIs, because the web UI also runs it in the browser.

import { shellQuote } from '../../../command-line/arguments/shell-quote.js'
import { commandArgs } from '../../../runtime/suggested/command-args.js'
import type { SessionInfo } from '../protocol.js'

/** Returns how to restore the deleted keys below `prefix` if the web UI itself may not write. */
export function describeReadOnlyRestore(
  { refusal, from, command, shell }: Pick<SessionInfo, 'refusal' | 'from' | 'command' | 'shell'>,
  prefix: string,
): string {
  if (refusal !== undefined) return refusal
  // `--write` is refused for a file, and applies only to the cluster that the command names.
  if (from === undefined) return `To restore keys, start ${command} ui --write`
  const args = commandArgs(['rollback'], [prefix], ['--deleted', '--from', from])
  const rollback = [command, ...args.map((arg) => shellQuote(arg, shell))].join(' ')
  return `Backups and files are read-only. To restore keys into a cluster, run ${rollback}`
}
