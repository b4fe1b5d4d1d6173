// This module loads what the UIs show about a single key: its decoded and stored value with
// metadata, its history, and the diff between two of its versions.

import type { Source } from '../../../data/keyspace/source.js'
import type { KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import { bytesToArg } from '../../framework/argument.js'
import { hexId } from '../../output/numbers.js'
import { createChangeSummarizer } from './change-summary.js'
import { describeBinary, detectImageFormat, isSecret, isText } from './preview.js'
import type { KeyChange, KeyHistory, ValueComparison, ValueDetails } from './protocol.js'
import { type Interval, isApproximate } from './revision-times.js'

/**
 * The maximum number of bytes of a value that are decoded, dumped or compared for display. Text of
 * up to `maxCompleteBytes` is still sent in full.
 */
const maxDisplayedBytes = 256 * 1024

/**
 * The maximum size of a value that is sent in full, as an image or for editing. etcd accepts
 * requests of up to 1.5 MiB.
 */
const maxCompleteBytes = 1.5 * 1024 * 1024

export async function loadValueDetails(
  kv: KeyValueView,
  { source, isRevealed }: { source: Source; isRevealed: boolean },
): Promise<ValueDetails> {
  const { renderDecodedValue, decodeValue, kubectlEditHint } = await import(
    '../../output/decode.js'
  )
  const { key, value } = kv
  const isMasked = isSecret(key) && !isRevealed
  const metadata = {
    key: bytesToArg(key),
    size: value.length,
    createRevision: kv.createRevision,
    revision: kv.modRevision,
    version: kv.version,
    lease: await loadLease(kv, source),
    kubectlHint: kubectlEditHint({ key, value }),
    isMasked,
  }
  const kind = describeBinary(value)
  if (isMasked) {
    const noContent = { decoded: undefined, stored: '', imageUrl: undefined }
    return { ...metadata, ...noContent, kind: kind ?? 'text', isText: false, isTruncated: false }
  }
  const isTruncated = value.length > maxDisplayedBytes
  const displayedBytes = value.subarray(0, maxDisplayedBytes)
  const isCompleteText = isText(value) && value.length <= maxCompleteBytes
  const stored = isCompleteText ? value.toString() : renderDecodedValue(Buffer.from(displayedBytes))
  // A truncated value cannot be parsed as an object.
  const object = isTruncated ? undefined : decodeValue(value)
  const isObject = typeof object === 'object' && object !== null
  const imageFormat = value.length <= maxCompleteBytes ? detectImageFormat(value) : undefined
  return {
    ...metadata,
    kind: kind ?? (isObject ? 'JSON' : 'text'),
    decoded: isObject ? renderDecodedValue(value) : undefined,
    stored,
    isText: isCompleteText,
    isTruncated: isTruncated && !isCompleteText,
    imageUrl: imageFormat && `data:${imageFormat[0]};base64,${value.toString('base64')}`,
  }
}

async function loadLease({ lease }: KeyValueView, source: Source): Promise<ValueDetails['lease']> {
  if (lease === 0n) return undefined
  const seconds = await source.ttlOf(lease).catch(() => undefined)
  return { id: hexId(String(lease)), seconds }
}

/** The maximum number of changes in the history of a key. `tsctl history` shows older ones. */
const maxChanges = 200

/**
 * Returns the latest changes of `key`, newest first. `oldest` is the oldest revision that can be
 * read, and `timeOf` supplies the time of a change if the source does not record it.
 */
export async function loadKeyHistory(
  key: Buffer,
  source: Source,
  { oldest, timeOf }: { oldest: number; timeOf(revision: number): Promise<Interval | undefined> },
): Promise<KeyHistory> {
  const summarize = await createChangeSummarizer()
  const changes: Omit<KeyChange, 'from' | 'to'>[] = []
  let before: Buffer | undefined
  let count = 0
  let isCompacted = false
  for await (const batch of source.changes({ key, range_end: Buffer.alloc(0) })) {
    for (const { revision, isDeletion, pair: kv, time } of batch) {
      const after = isDeletion ? undefined : Buffer.from(kv.value)
      if (count++ === 0) isCompacted = !isDeletion && kv.version > 1
      const summary = isSecret(key) ? 'secret' : summarize({ key, before, after })
      changes.push({ revision, ...timeFields(time), isDeletion, summary })
      if (changes.length > 2 * maxChanges) changes.splice(0, maxChanges)
      before = after
    }
  }
  const latestChanges = changes.slice(-maxChanges).reverse()
  for (const change of latestChanges) {
    if (change.time === undefined) Object.assign(change, timeFields(await timeOf(change.revision)))
  }
  const newest = await source.revision()
  const changesWithBounds = latestChanges.map((change, index): KeyChange => {
    const { revision } = change
    if (revision > oldest) return { ...change, from: Math.max(1, revision - 1), to: revision }
    // The state before this change is unavailable, but its result can be read at the last revision
    // before the next change.
    const lastRevision = (latestChanges[index - 1]?.revision ?? newest + 1) - 1
    return { ...change, from: lastRevision, to: lastRevision }
  })
  return { changes: changesWithBounds, isTruncated: count > maxChanges, isCompacted }
}

const timeFields = (interval: Interval | undefined): Pick<KeyChange, 'time' | 'isApproximate'> => {
  return { time: interval?.to, ...(interval && isApproximate(interval) && { isApproximate: true }) }
}

/**
 * Returns the line diff of two values, decoding structured values first. It is empty for a secret.
 */
export async function diffValues(
  key: Buffer,
  before: Buffer | undefined,
  after: Buffer | undefined,
): Promise<ValueComparison['lines']> {
  if (isSecret(key)) return []
  const [{ diffLines }, { renderDecodedValue }] = await Promise.all([
    import('../../output/changed-lines.js'),
    import('../../output/decode.js'),
  ])
  const toText = (value: Buffer | undefined): string =>
    value === undefined ? '' : renderDecodedValue(Buffer.from(value.subarray(0, maxDisplayedBytes)))
  return [...diffLines(toText(before), toText(after))]
}

export async function compareVersions(
  key: Buffer,
  before: KeyValueView | undefined,
  after: KeyValueView | undefined,
): Promise<ValueComparison> {
  return {
    lines: await diffValues(key, before?.value, after?.value),
    from: before?.modRevision ?? 0,
    to: after?.modRevision ?? 0,
  }
}
