// This module sums up the space view for both UIs: the total of a directory, and the parts of the
// database file. It uses no Node APIs, because the web UI also runs it in the browser.
import { formatCount } from '../../../../platform/plural.js'
import { humanSize } from '../../../output/text/numbers.js'
import type { DatabaseFile, Methods, SpaceUsage, Usage } from '../protocol.js'

/** Keeps the size of old revisions apart from that of the keys, as `du` does. */
export function formatUsage({ bytes, keyCount, pastBytes }: Usage): string {
  const current = `${humanSize(bytes)} in ${formatCount(keyCount, 'key')}`
  return pastBytes === undefined ? current : `${current}, ${humanSize(pastBytes)} in old revisions`
}

export interface FilePart {
  readonly kind: 'keys' | 'old' | 'free' | 'room'
  readonly label: string
  readonly bytes: number
  /** The operation that reclaims this part. */
  readonly hint?: string
}

/**
 * Divides the database file as it is now. The keys get a part of their own only if all current keys
 * were measured, because the rest of the used space is attributed to old revisions.
 */
export function divideDatabaseFile(
  { size, inUse, quota }: DatabaseFile,
  { prefix, at, total, isFromCopy }: Methods['space']['params'] & SpaceUsage,
): FilePart[] {
  const keyBytes = Math.min(total.bytes, inUse)
  const parts: FilePart[] =
    prefix === '' && at === undefined && !isFromCopy
      ? [
          { kind: 'keys', label: 'Current data', bytes: keyBytes },
          {
            kind: 'old',
            label: 'Old revisions and overhead',
            bytes: inUse - keyBytes,
            hint: 'compaction frees the old revisions',
          },
        ]
      : [{ kind: 'old', label: 'In use now', bytes: inUse }]
  parts.push({
    kind: 'free',
    label: 'Free pages',
    bytes: size - inUse,
    hint: 'defrag releases them',
  })
  // Servers before etcd 3.6 do not report their quota.
  if (quota !== undefined) {
    const label = `Remaining of the ${humanSize(quota)} quota`
    parts.push({ kind: 'room', label, bytes: Math.max(0, quota - size) })
  }
  return parts
}
