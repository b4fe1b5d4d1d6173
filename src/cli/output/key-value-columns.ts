// pair-columns.ts: the columns of stored keys and of their changes.
import { KeyValue } from '../../protocol/etcd/gen/kv.js'
import type { WatchResponse } from '../../protocol/etcd/gen/rpc.js'
import { type Change, KeyValueView } from '../../protocol/etcd/key-value-view.js'
import { type FieldSpan, locateField, rangeTag } from '../../protocol/etcd/wire.js'
import type { Column } from './column.js'
import { zeroPaddedId } from './numbers.js'
import { OutputBuffer } from './output-buffer.js'
import { eventName, progressRevision } from './response-text.js'
import type { RangePrinter, RowWriter } from './result.js'
import { type Decode, parseInteger, type Value } from './value.js'

export interface KeyValueSettings {
  decode?: Decode | undefined
  /** Values were not asked for, which is not the same as empty ones. */
  keysOnly?: boolean | undefined
}

/** What api/pair.ts reads in place from an undecoded answer, or pairOf() makes of a decoded one. */
export interface KeyValueRow {
  readonly key: Uint8Array
  readonly value: Uint8Array
  readonly createRevision: number | bigint
  readonly modRevision: number | bigint
  readonly version: number | bigint
  /** 0n: none. */
  readonly lease: bigint
}

export const toKeyValueRow = (kv: KeyValue): KeyValueRow => ({
  key: kv.key,
  value: kv.value,
  createRevision: parseInteger(kv.create_revision),
  modRevision: parseInteger(kv.mod_revision),
  version: parseInteger(kv.version),
  lease: BigInt(kv.lease),
})

export const keyValueColumns = (
  settings: KeyValueSettings = {},
): readonly Column<KeyValueRow>[] => [
  { name: 'key', isLeftAligned: true, value: ({ key }) => key },
  { name: 'value', isLeftAligned: true, value: (row) => displayValue(row, settings) },
  { name: 'createRevision', value: ({ createRevision }) => createRevision },
  { name: 'modRevision', value: ({ modRevision }) => modRevision },
  { name: 'version', value: ({ version }) => version },
  {
    name: 'lease',
    value: ({ lease }) => (lease === 0n ? undefined : zeroPaddedId(String(lease))),
  },
]

function displayValue({ key, value }: KeyValueRow, { decode, keysOnly }: KeyValueSettings): Value {
  if (keysOnly === true) return undefined
  return decode?.(value, key) ?? value
}

/** A pair inside of something else. */
export function keyValueObject(
  kv: KeyValue,
  settings: KeyValueSettings,
): Readonly<Record<string, Value>> {
  const row = toKeyValueRow(kv)
  return Object.fromEntries(keyValueColumns(settings).map(({ name, value }) => [name, value(row)]))
}

export interface EventRow {
  /** PUT, DELETE, or PROGRESS: all changes up to this revision were told. */
  event: string
  kv: KeyValueRow | undefined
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
}: KeyValueSettings & {
  withPrevious?: boolean | undefined
  withTime?: boolean
} = {}): readonly Column<EventRow>[] {
  const columns: Column<EventRow>[] = [
    { name: 'event', isLeftAligned: true, value: ({ event }) => event },
    ...keyValueColumns(settings).map(({ name, isLeftAligned = false, value }) => ({
      name,
      isLeftAligned,
      value: ({ event, kv: row }: EventRow) =>
        row !== undefined && eventHasField(event, name) ? value(row) : undefined,
    })),
    ...(withTime ? timeColumns : []),
  ]
  return withPrevious ? [...columns, previousColumn(settings)] : columns
}

/** The one is known to a second, as a rule; after an absence of the backup to a span of time. */
const timeColumns: readonly Column<EventRow>[] = [
  { name: 'notBefore', isLeftAligned: true, value: ({ time }) => time && formatIsoTime(time.from) },
  { name: 'time', isLeftAligned: true, value: ({ time }) => time && formatIsoTime(time.to) },
]

const formatIsoTime = (time: number): string => new Date(time).toISOString()

const previousColumn = (settings: KeyValueSettings): Column<EventRow> => ({
  name: 'previous',
  title: 'PREVIOUS VALUE',
  isLeftAligned: true,
  isOptional: true,
  value: ({ previous }) => previous && keyValueObject(previous, settings),
  cell: ({ previous }) => previous && displayValue(toKeyValueRow(previous), settings),
})

function eventHasField(event: string, name: string): boolean {
  if (event === 'PROGRESS') return name === 'modRevision'
  return event !== 'DELETE' || name !== 'value'
}

export function eventRows(response: WatchResponse): readonly EventRow[] {
  const revision = progressRevision(response)
  if (revision !== undefined) {
    const row = toKeyValueRow(KeyValue.fromPartial({ mod_revision: revision }))
    return [{ event: 'PROGRESS', kv: row, previous: undefined }]
  }
  return response.events.map(({ type, kv, prev_kv: previous }) => {
    return { event: eventName(type), kv: kv && toKeyValueRow(kv), previous }
  })
}

/** Large enough that the cost of a write vanishes, small enough to stay in the cache. */
const chunkBytes = 64 * 1024

/** Of undecoded answers, read in place one after the other. The writer stays open for others. */
export function newRowRangePrinter(writer: RowWriter<unknown>): RangePrinter {
  const out = new OutputBuffer({ hex: false })
  return {
    *add(message) {
      const field: FieldSpan = { tag: 0, from: 0, to: 0 }
      for (let offset = 0; offset < message.length; offset = field.to) {
        locateField(message, offset, message.length, field)
        if (field.tag !== rangeTag.kvs) continue
        writer.row(out, new KeyValueView(message, field.from, field.to))
        if (out.sizeBytes >= chunkBytes) yield out.take()
      }
      if (out.sizeBytes > 0) yield out.take()
    },
    end: () => [],
  }
}
