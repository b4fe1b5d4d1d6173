// This module decides which views and actions a session offers, and words the reason if it does not
// offer one. It is pure and uses no Node APIs, because the web UI also runs it in the browser.
import type { ViewLocation } from '../equivalent-command.js'
import type { SessionInfo } from '../protocol.js'

/** Returns why the source does not have `view`, or undefined if it does. */
export function missingViewReason(
  { kind }: Pick<SessionInfo, 'kind'>,
  view: ViewLocation['view'],
): string | undefined {
  if (kind === 'cluster' || view === 'keys' || view === 'space') return undefined
  return `Only a running cluster has the ${view === 'cluster' ? 'Cluster' : 'Access'} view`
}

/**
 * Returns why keys cannot be changed, or undefined if they can. `advice` is the UI's own text for a
 * cluster that could be changed if the UI had been started differently.
 */
export function readOnlyReason(
  { kind, canWrite, refusal }: Pick<SessionInfo, 'kind' | 'canWrite' | 'refusal'>,
  advice: string,
): string | undefined {
  if (refusal !== undefined || canWrite) return refusal
  return kind === 'cluster' ? advice : 'Backups and files are read-only'
}
