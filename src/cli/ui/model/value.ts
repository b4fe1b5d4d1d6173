// value.ts: one key, whole: what its value is, what it says, what is stored, and who may change it.

import type { Source } from '../../../data/keyspace/source.js'
import type { Pair } from '../../../protocol/etcd/pair.js'
import { argument } from '../../framework/argument.js'
import { hexId } from '../../output/numbers.js'
import { bytesKind, isSecret, isText, pictureType } from './preview.js'
import type { Change, Difference, History, Value } from './protocol.js'
import { isLoose, type Span } from './readings.js'
import { newWords } from './words.js'

/** Of a value on a screen. Further down nobody reads; `get` has it all. */
const shownBytesMax = 256 * 1024

/** As a picture, and as what can be edited: etcd takes requests of 1.5 MiB. */
const wholeBytesMax = 1.5 * 1024 * 1024

export async function shownValue(
  pair: Pair,
  { source, isUncovered }: { source: Source; isUncovered: boolean },
): Promise<Value> {
  const { decodedText, decodedValue, kubectlLine } = await import('../../output/decode.js')
  const { key, value } = pair
  const isCovered = isSecret(key) && !isUncovered
  const shown = {
    key: argument(key),
    size: value.length,
    created: pair.createRevision,
    revision: pair.modRevision,
    version: pair.version,
    lease: await leaseOf(pair, source),
    managedBy: kubectlLine({ key, value }),
    isCovered,
  }
  const kind = bytesKind(value)
  if (isCovered) {
    const nothing = { decoded: undefined, stored: '', picture: undefined }
    return { ...shown, ...nothing, kind: kind ?? 'text', isText: false, isCut: false }
  }
  const isCut = value.length > shownBytesMax
  const start = value.subarray(0, shownBytesMax)
  const isWhole = isText(value) && value.length <= wholeBytesMax
  const stored = isWhole ? value.toString() : decodedText(Buffer.from(start))
  // Only what is whole can be read as an object.
  const object = isCut ? undefined : decodedValue(value)
  const isObject = typeof object === 'object' && object !== null
  const picture = value.length <= wholeBytesMax ? pictureType(value) : undefined
  return {
    ...shown,
    kind: kind ?? (isObject ? 'JSON' : 'text'),
    decoded: isObject ? decodedText(value) : undefined,
    stored,
    isText: isWhole,
    isCut: isCut && !isWhole,
    picture: picture && `data:${picture[0]};base64,${value.toString('base64')}`,
  }
}

async function leaseOf({ lease }: Pair, source: Source): Promise<Value['lease']> {
  if (lease === 0n) return undefined
  const seconds = await source.ttlOf(lease).catch(() => undefined)
  return { id: hexId(String(lease)), seconds }
}

/** Older ones are in `tsctl history`. */
const changesMax = 200

export async function historyOf(
  key: Buffer,
  source: Source,
  { oldest, timeOf }: { oldest: number; timeOf(revision: number): Promise<Span | undefined> },
): Promise<History> {
  const words = await newWords()
  const changes: Omit<Change, 'from' | 'to'>[] = []
  let before: Buffer | undefined
  let count = 0
  let isCompacted = false
  for await (const batch of source.changes({ key, range_end: Buffer.alloc(0) })) {
    for (const { revision, isDeletion, pair, time } of batch) {
      const after = isDeletion ? undefined : Buffer.from(pair.value)
      if (count++ === 0) isCompacted = !isDeletion && pair.version > 1
      const said = isSecret(key) ? 'secret' : words({ key, before, after })
      changes.push({ revision, ...timed(time), isDeletion, words: said })
      if (changes.length > 2 * changesMax) changes.splice(0, changesMax)
      before = after
    }
  }
  const shown = changes.slice(-changesMax).reverse()
  for (const change of shown) {
    if (change.time === undefined) Object.assign(change, timed(await timeOf(change.revision)))
  }
  const newest = await source.revision()
  const readable = shown.map((change, at): Change => {
    const { revision } = change
    if (revision > oldest) return { ...change, from: Math.max(1, revision - 1), to: revision }
    // What it left is there until the next change.
    const last = (shown[at - 1]?.revision ?? newest + 1) - 1
    return { ...change, from: last, to: last }
  })
  return { changes: readable, isCut: count > changesMax, isCompacted }
}

const timed = (span: Span | undefined): Pick<Change, 'time' | 'isLoose'> => {
  return { time: span?.to, ...(span && isLoose(span) && { isLoose: true }) }
}

/** As lines, decoded where a value says more than its bytes. */
export async function linesBetween(
  key: Buffer,
  before: Buffer | undefined,
  after: Buffer | undefined,
): Promise<Difference['lines']> {
  if (isSecret(key)) return []
  const [{ changedLines }, { decodedText }] = await Promise.all([
    import('../../output/changed-lines.js'),
    import('../../output/decode.js'),
  ])
  const text = (value: Buffer | undefined): string =>
    value === undefined ? '' : decodedText(Buffer.from(value.subarray(0, shownBytesMax)))
  return [...changedLines(text(before), text(after))]
}

export async function differenceOf(
  key: Buffer,
  before: Pair | undefined,
  after: Pair | undefined,
): Promise<Difference> {
  return {
    lines: await linesBetween(key, before?.value, after?.value),
    from: before?.modRevision ?? 0,
    to: after?.modRevision ?? 0,
  }
}
