// A restore leaves two kinds of keys alone unless the user includes them. This module holds the
// rules and texts of that choice for both UIs. It is pure and uses no Node APIs, because the web UI
// also runs it in the browser.
import { formatCount, formatNumber } from '../../../../platform/plural.js'
import type { OptionalKeys, OptionalKind, RestoreIntent } from '../protocol.js'

export const includesKind = ({ include = [] }: RestoreIntent, kind: OptionalKind): boolean =>
  include.includes(kind)

/** Returns `intent` with the keys of `kind` included, or left out if they were included. */
export function toggleKind(intent: RestoreIntent, kind: OptionalKind): RestoreIntent {
  const others = (intent.include ?? []).filter((other) => other !== kind)
  return { ...intent, include: includesKind(intent, kind) ? others : [...others, kind] }
}

/** Returns the label of the checkbox that includes the keys. */
export const formatOptionLabel = ({ kind, count }: OptionalKeys): string =>
  kind === 'added'
    ? `Delete ${formatCount(count, 'key')} added since then (--prune)`
    : `Include ${formatCount(count, 'key')} with a lease (--leases keep)`

/** Returns the lines that list the keys below their checkbox. */
export const listOptionalKeys = ({ firstKeys, count }: OptionalKeys): string[] =>
  count > firstKeys.length
    ? [...firstKeys, `and ${formatNumber(count - firstKeys.length)} more`]
    : firstKeys
