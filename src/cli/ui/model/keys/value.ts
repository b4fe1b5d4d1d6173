// This module loads what the UIs show about a single key: its decoded and stored value with
// metadata, its history, and the diff between two of its versions.

import type { Connection } from '../../../../connection/connection.js'
import type { Source } from '../../../../data/keyspace/sources/source.js'
import { isSecret } from '../../../../data/kubernetes/recognize.js'
import { classifyValue, textOf } from '../../../../data/values/value-kind.js'
import { hexId } from '../../../../protocol/etcd/ids.js'
import type { KeyValueView } from '../../../../protocol/etcd/key-value-view.js'
import { parseHex } from '../../../command.js'
import { bytesToArg } from '../../../command-line/arguments/argument.js'
import type { MarkedLine } from '../../../output/changes/changed-lines.js'
import { mapPair, type Pair } from '../../../output/changes/pair.js'
import type { ValueDecoder } from '../../../output/text/decode.js'
import { characterStart } from '../../../output/text/value-text.js'
import { escapeInvisible } from '../format.js'
import {
  createChangeSummarizer,
  unwrapUnlessSecret,
  type ValueVersions,
} from '../history/change-summary.js'
import { type Interval, isApproximate } from '../history/revision-times.js'
import type { KeyChange, KeyHistory, ValueComparison, ValueDetails } from '../protocol.js'
import { describeBinary, detectImageFormat } from './preview.js'

/**
 * The maximum number of bytes of a value that are dumped or compared as bytes. An object is always
 * decoded in full, because a part of it would look damaged.
 */
const maxDisplayedBytes = 256 * 1024

/**
 * The maximum size of a value that is sent in full, as an image or for editing. etcd accepts
 * requests of up to 1.5 MiB.
 */
const maxCompleteBytes = 1.5 * 1024 * 1024

export async function loadValueDetails(
  kv: KeyValueView,
  { decoder, isRevealed }: { decoder: ValueDecoder; isRevealed: boolean },
): Promise<ValueDetails> {
  const { hexDump, kubectlEditHint } = await import('../../../output/text/decode.js')
  const { key, value } = kv
  const plaintext = decoder.unwrap(value, key)
  const isMasked = isSecret(key, plaintext) && !isRevealed
  const metadata = {
    key: bytesToArg(key),
    size: value.length,
    createRevision: kv.createRevision,
    revision: kv.modRevision,
    version: kv.version,
    lease: kv.lease === 0n ? undefined : { id: hexId(String(kv.lease)) },
    kubectlHint: kubectlEditHint({ key, value: plaintext }),
    isMasked,
  }
  const kind = describeBinary(plaintext)
  if (isMasked) {
    const noContent = { decoded: undefined, stored: '', imageUrl: undefined }
    return { ...metadata, ...noContent, kind: kind ?? 'text', isText: false, isTruncated: false }
  }
  const text = textOf(value)
  const isCompleteText = text !== undefined && value.length <= maxCompleteBytes
  const start = value.subarray(0, characterStart(value, maxDisplayedBytes))
  const startText = (): string => (text === undefined ? hexDump(start) : start.toString())
  const stored = isCompleteText ? text : startText()
  const object = decoder.decode(value, key)
  const isObject = typeof object === 'object' && object !== null
  const imageFormat = value.length <= maxCompleteBytes ? detectImageFormat(value) : undefined
  return {
    ...metadata,
    kind: kind ?? (isObject ? 'JSON' : 'text'),
    decoded: object === undefined ? undefined : renderDecoded(decoder, { key, value }),
    stored,
    isText: isCompleteText,
    isTruncated: value.length > maxDisplayedBytes && !isCompleteText,
    imageUrl: imageFormat && `data:${imageFormat[0]};base64,${value.toString('base64')}`,
  }
}

/** Escapes in JSON are shown as their characters, which is how a search finds them. */
const renderDecoded = (decoder: ValueDecoder, { key, value }: Record<'key' | 'value', Buffer>) =>
  decoder.searchableText(value, key, () => undefined)

/** Returns the seconds that a lease has left, or undefined if the cluster does not report them. */
export async function loadRemainingTtl(
  { lease }: Connection,
  hexLeaseId: string,
): Promise<number | undefined> {
  const ID = String(BigInt.asIntN(64, parseHex(hexLeaseId)))
  const state = await lease
    .leaseTimeToLive({ ID }, { deadlineMs: leaseTimeoutMs })
    .catch(() => undefined)
  return state && Math.max(0, Number(state.TTL))
}

/** The UIs repeat the request after this time anyway. */
const leaseTimeoutMs = 2000

/** The maximum number of changes in the history of a key. `tsctl history` shows older ones. */
const maxChanges = 200

/**
 * Returns the latest changes of `key`, newest first. `oldest` is the oldest revision that can be
 * read, and `timeOf` supplies the time of a change if the source does not record it.
 */
export async function loadKeyHistory(
  key: Buffer,
  source: Source,
  {
    oldest,
    decoder,
    timeOf,
  }: {
    oldest: number
    decoder: ValueDecoder
    timeOf(revision: number): Interval | undefined
  },
): Promise<KeyHistory> {
  const summarize = await createChangeSummarizer(decoder)
  const changes: Omit<KeyChange, 'from' | 'to'>[] = []
  let before: Buffer | undefined
  let count = 0
  let isCompacted = false
  for await (const batch of source.changes({ key, range_end: Buffer.alloc(0) })) {
    for (const { revision, isDeletion, pair: kv, time } of batch) {
      const after = isDeletion ? undefined : Buffer.from(kv.value)
      if (count++ === 0) isCompacted = !isDeletion && kv.createRevision < kv.modRevision
      const summary = summarize({ key, before, after })
      changes.push({ revision, ...timeFields(time), isDeletion, summary })
      if (changes.length > 2 * maxChanges) changes.splice(0, maxChanges)
      before = after
    }
  }
  const latestChanges = changes.slice(-maxChanges).reverse()
  for (const change of latestChanges) {
    if (change.time === undefined) Object.assign(change, timeFields(timeOf(change.revision)))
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
 * Returns the line diff of two values, which is empty for a secret. Structured values are decoded
 * first, unless that hides their whole difference. With `isExact`, text is never decoded, so that
 * the diff shows every byte that changes.
 */
export async function diffValues(
  storedVersions: ValueVersions,
  decoder: ValueDecoder,
  { isExact = false } = {},
): Promise<ValueComparison['lines']> {
  const versions = unwrapUnlessSecret(storedVersions, decoder)
  if (versions === undefined) return []
  const { key, before, after } = versions
  const { markLines, withDistinctLines } = await import('../../../output/changes/changed-lines.js')
  const { firstDifference } = await import('../../../output/changes/differences.js')
  const { hexDump } = await import('../../../output/text/decode.js')
  // Long binary data is dumped from the block that has its first difference.
  const offset = before && after ? firstDifference([before, after]) : 0
  const start = offset - (offset % maxDisplayedBytes)
  const storedText = (value: Buffer | undefined): string =>
    value ? (textOf(value) ?? hexDump(value.subarray(0, start + maxDisplayedBytes), start)) : ''
  const values = [before, after] as const
  const isDecodable = (value: Buffer | undefined): value is Buffer =>
    value !== undefined && decoder.decode(value, key) !== undefined
  const isText = values.every((value) => value === undefined || textOf(value) !== undefined)
  const isJson = values.every((value) => value && classifyValue(value).kind === 'json')
  const texts = mapPair(values, (value) =>
    isDecodable(value) ? renderDecoded(decoder, { key, value }) : storedText(value),
  )
  const decodedLines = mapPair(texts, toLines)
  // The decoded form of a Kubernetes object leaves out `managedFields` on purpose.
  const hidesChange =
    before &&
    after &&
    !before.equals(after) &&
    !before.includes('"managedFields"') &&
    decodedLines[0].join('\n') === decodedLines[1].join('\n')
  const isPlainEdit = before && after && !values.some(isDecodable)
  const lines =
    isText && (isExact || hidesChange || isPlainEdit)
      ? markLines(toExactLines(mapPair(values, storedText)))
      : markLines(decodedLines, isJson ? withoutTrailingComma : undefined)
  return withDistinctLines(lines, escapeInvisible).map(revealTrailingSpace)
}

const toLines = (text: string): string[] => (text === '' ? [] : text.replace(/\n$/, '').split('\n'))

/** Splits two texts into lines. A final newline that only one of them has stays on its line. */
function toExactLines(texts: Pair<string>): Pair<string[]> {
  const bothEndInNewline = texts.every((text) => text.endsWith('\n'))
  return mapPair(texts, (text) => {
    const lines = toLines(text)
    return bothEndInNewline || !text.endsWith('\n') ? lines : lines.with(-1, `${lines.at(-1)}\n`)
  })
}

/** Escapes the white space at the end of a changed line, where it could not be seen. */
function revealTrailingSpace({ mark, text }: MarkedLine): MarkedLine {
  if (mark === ' ') return { mark, text }
  const visible = text.trimEnd()
  const escapedEnd = text
    .slice(visible.length)
    .replaceAll(' ', '\\x20')
    .replaceAll('\t', '\\t')
    .replaceAll('\n', '\\n')
  return { mark, text: visible + escapedEnd }
}

/** In JSON, a trailing comma depends only on whether another line follows. */
const withoutTrailingComma = (line: string): string => line.replace(/,$/, '')

export async function compareVersions(
  key: Buffer,
  { before, after }: Record<'before' | 'after', KeyValueView | undefined>,
  decoder: ValueDecoder,
): Promise<ValueComparison> {
  return {
    lines: await diffValues({ key, before: before?.value, after: after?.value }, decoder),
    isChanged: before && after ? !before.value.equals(after.value) : before !== after,
    from: before?.modRevision ?? 0,
    to: after?.modRevision ?? 0,
  }
}
