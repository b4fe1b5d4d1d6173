// pair-columns.ts: the columns of stored keys and of their changes.
import { KeyValue } from '../../protocol/etcd/gen/kv.js'
import type { WatchResponse } from '../../protocol/etcd/gen/rpc.js'
import { type Change, Pair } from '../../protocol/etcd/pair.js'
import { type FieldSpan, fieldAt, rangeTag } from '../../protocol/etcd/wire.js'
import { eventName, progressRevision } from './answer-parts.js'
import { ByteText } from './byte-text.js'
import type { Column } from './column.js'
import { zeroPaddedId } from './numbers.js'
import type { RangePrinter, RowWriter } from './result.js'
import { type Decode, integer, type Value } from './value.js'

export interface PairSettings {
  decode?: Decode | undefined
  /** Values were not asked for, which is not the same as empty ones. */
  keysOnly?: boolean | undefined
}

/** What api/pair.ts reads in place from an undecoded answer, or pairOf() makes of a decoded one. */
export interface StoredPair {
  readonly key: Uint8Array
  readonly value: Uint8Array
  readonly createRevision: number | bigint
  readonly modRevision: number | bigint
  readonly version: number | bigint
  /** 0n: none. */
  readonly lease: bigint
}

export const pairOf = (kv: KeyValue): StoredPair => ({
  key: kv.key,
  value: kv.value,
  createRevision: integer(kv.create_revision),
  modRevision: integer(kv.mod_revision),
  version: integer(kv.version),
  lease: BigInt(kv.lease),
})

export const pairColumns = (settings: PairSettings = {}): readonly Column<StoredPair>[] => [
  { name: 'key', isLeft: true, value: ({ key }) => key },
  { name: 'value', isLeft: true, value: (pair) => storedValue(pair, settings) },
  { name: 'createRevision', value: ({ createRevision }) => createRevision },
  { name: 'modRevision', value: ({ modRevision }) => modRevision },
  { name: 'version', value: ({ version }) => version },
  {
    name: 'lease',
    value: ({ lease }) => (lease === 0n ? undefined : zeroPaddedId(String(lease))),
  },
]

function storedValue({ key, value }: StoredPair, { decode, keysOnly }: PairSettings): Value {
  if (keysOnly === true) return undefined
  return decode?.(value, key) ?? value
}

/** A pair inside of something else. */
export function pairObject(kv: KeyValue, settings: PairSettings): Readonly<Record<string, Value>> {
  const pair = pairOf(kv)
  return Object.fromEntries(pairColumns(settings).map(({ name, value }) => [name, value(pair)]))
}

export interface EventRow {
  /** PUT, DELETE, or PROGRESS: all changes up to this revision were told. */
  event: string
  pair: StoredPair | undefined
  previous: KeyValue | undefined
  time?: Change['time']
}

/**
 * `withPrevious` is false where nobody asked for what was there before, `withTime` true where
 * somebody may know when it was.
 */
export function eventColumns({
  withPrevious = true,
  withTime = false,
  ...settings
}: PairSettings & {
  withPrevious?: boolean | undefined
  withTime?: boolean
} = {}): readonly Column<EventRow>[] {
  const columns: Column<EventRow>[] = [
    { name: 'event', isLeft: true, value: ({ event }) => event },
    ...pairColumns(settings).map(({ name, isLeft = false, value }) => ({
      name,
      isLeft,
      value: ({ event, pair }: EventRow) =>
        pair !== undefined && hasField(event, name) ? value(pair) : undefined,
    })),
    ...(withTime ? timeColumns : []),
  ]
  return withPrevious ? [...columns, previousColumn(settings)] : columns
}

/** The one is known to a second, as a rule; after an absence of the backup to a span of time. */
const timeColumns: readonly Column<EventRow>[] = [
  { name: 'notBefore', isLeft: true, value: ({ time }) => time && isoText(time.from) },
  { name: 'time', isLeft: true, value: ({ time }) => time && isoText(time.to) },
]

const isoText = (time: number): string => new Date(time).toISOString()

const previousColumn = (settings: PairSettings): Column<EventRow> => ({
  name: 'previous',
  title: 'PREVIOUS VALUE',
  isLeft: true,
  isOptional: true,
  value: ({ previous }) => previous && pairObject(previous, settings),
  cell: ({ previous }) => previous && storedValue(pairOf(previous), settings),
})

function hasField(event: string, name: string): boolean {
  if (event === 'PROGRESS') return name === 'modRevision'
  return event !== 'DELETE' || name !== 'value'
}

export function eventRows(response: WatchResponse): readonly EventRow[] {
  const revision = progressRevision(response)
  if (revision !== undefined) {
    const pair = pairOf(KeyValue.fromPartial({ mod_revision: revision }))
    return [{ event: 'PROGRESS', pair, previous: undefined }]
  }
  return response.events.map(({ type, kv, prev_kv: previous }) => {
    return { event: eventName(type), pair: kv && pairOf(kv), previous }
  })
}

/** Large enough that the cost of a write vanishes, small enough to stay in the cache. */
const pieceBytes = 64 * 1024

/** Of undecoded answers, read in place one after the other. The writer stays open for others. */
export function pairRows(writer: RowWriter<unknown>): RangePrinter {
  const out = new ByteText({ hex: false })
  return {
    *add(message) {
      const field: FieldSpan = { tag: 0, from: 0, to: 0 }
      for (let at = 0; at < message.length; at = field.to) {
        fieldAt(message, at, message.length, field)
        if (field.tag !== rangeTag.kvs) continue
        writer.row(out, new Pair(message, field.from, field.to))
        if (out.sizeBytes >= pieceBytes) yield out.take()
      }
      if (out.sizeBytes > 0) yield out.take()
    },
    end: () => [],
  }
}
