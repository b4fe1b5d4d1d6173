// This module defines the columns and rows for key-values and for watch events.
import { KeyValue } from '../../protocol/etcd/gen/kv.js'
import type { WatchResponse } from '../../protocol/etcd/gen/rpc.js'
import { type Change, KeyValueView } from '../../protocol/etcd/key-value-view.js'
import { type FieldSpan, locateField, rangeTag } from '../../protocol/etcd/wire.js'
import { previewBytes, type ValueChange, type ValueComparer } from './changes/value-change.js'
import { type Column, renderStoredValue } from './column.js'
import { maxCellLength } from './display-text.js'
import { zeroPaddedId } from './numbers.js'
import { OutputBuffer } from './output-buffer.js'
import { eventName, progressRevision } from './response-text.js'
import type { RangePrinter, RowWriter } from './result.js'
import { type Decode, parseInteger, type Value } from './value.js'

/** The options that determine how stored values are printed. */
export interface KeyValueSettings {
  decode?: Decode | undefined
  /** Whether only keys were requested. Values are then omitted instead of being shown as empty. */
  keysOnly?: boolean | undefined
}

/**
 * A key-value as a row. It is either read in place from an encoded response, or converted from a
 * decoded one by `toKeyValueRow()`.
 */
export interface KeyValueRow {
  readonly key: Uint8Array
  readonly value: Uint8Array
  readonly createRevision: number | bigint
  readonly modRevision: number | bigint
  readonly version: number | bigint
  /** The lease ID, or 0n if the key has no lease. */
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
  {
    name: 'value',
    isLeftAligned: true,
    isStoredValue: true,
    fit: { narrowing: 'end' },
    value: (row) => decodedValue(row, settings),
  },
  { name: 'createRevision', fit: { minorRank: 1 }, value: ({ createRevision }) => createRevision },
  { name: 'modRevision', fit: { minorRank: 4 }, value: ({ modRevision }) => modRevision },
  { name: 'version', fit: { minorRank: 3 }, value: ({ version }) => version },
  {
    name: 'lease',
    fit: { minorRank: 2 },
    value: ({ lease }) => (lease === 0n ? undefined : zeroPaddedId(String(lease))),
  },
]

function decodedValue(
  { key, value }: Pick<KeyValueRow, 'key' | 'value'>,
  { decode, keysOnly }: KeyValueSettings,
): Value {
  if (keysOnly === true) return undefined
  return decode?.(value, key) ?? value
}

/**
 * Converts a key-value to an object with the same fields as its row, for nesting in another value.
 */
export function toKeyValueObject(
  kv: KeyValue,
  settings: KeyValueSettings,
): Readonly<Record<string, Value>> {
  const row = toKeyValueRow(kv)
  return Object.fromEntries(keyValueColumns(settings).map(({ name, value }) => [name, value(row)]))
}

/** A watch event or progress notification as a row. */
export interface EventRow {
  /**
   * PUT, DELETE or PROGRESS. PROGRESS means that all events up to this revision have been
   * delivered.
   */
  event: string
  kv: KeyValueRow | undefined
  previousKv: KeyValue | undefined
  time?: Change['time']
}

/**
 * Returns the columns for events. `withPrevious` is false if previous values were not requested.
 * `withTime` is true if the time of an event may be known. With `comparer`, a value that must be
 * shortened shows how it differs from the previous one.
 */
export function eventColumns({
  withPrevious = true,
  withTime = false,
  comparer,
  ...settings
}: KeyValueSettings & {
  withPrevious?: boolean | undefined
  withTime?: boolean
  comparer?: ValueComparer | undefined
} = {}): readonly Column<EventRow>[] {
  const compare = (side: 'before' | 'after'): Pick<Column<EventRow>, 'comparedCell'> => ({
    comparedCell(row, renderer) {
      const change = toValueChange(row)
      const maxBytes = renderer.isNarrow ? previewBytes : maxCellLength
      const whole = (value: Uint8Array): string =>
        renderStoredValue(decodedValue({ key: change.key, value }, settings), renderer)
      return comparer?.cell(change, { side, maxBytes, renderer, whole })
    },
  })
  const columns: Column<EventRow>[] = [
    { name: 'event', isLeftAligned: true, value: ({ event }) => event },
    ...keyValueColumns(settings).map(({ name, isLeftAligned = false, fit = {}, value }) => ({
      name,
      isLeftAligned,
      ...(name === 'value' && { isStoredValue: true, ...compare('after') }),
      // The revision identifies an event, so it is not a minor column here.
      fit: name === 'modRevision' ? {} : fit,
      value: ({ event, kv: row }: EventRow) =>
        row !== undefined && eventHasField(event, name) ? value(row) : undefined,
    })),
    ...(withTime ? timeColumns : []),
  ]
  return withPrevious
    ? [...columns, { ...previousColumn(settings), ...compare('before') }]
    : columns
}

export const toValueChange = ({ event, kv, previousKv }: EventRow): ValueChange => ({
  key: kv?.key ?? new Uint8Array(),
  before: previousKv?.value,
  after: event === 'PUT' ? kv?.value : undefined,
})

/**
 * The columns for the interval in which an event from a continuous backup occurred. The interval is
 * normally about a second long, and longer if the backup was not running at the time.
 */
const timeColumns: readonly Column<EventRow>[] = [
  {
    name: 'notBefore',
    isLeftAligned: true,
    fit: { minorRank: 0 },
    value: ({ time }) => time && formatIsoTime(time.from),
  },
  { name: 'time', isLeftAligned: true, value: ({ time }) => time && formatIsoTime(time.to) },
]

const formatIsoTime = (time: number): string => new Date(time).toISOString()

const previousColumn = (settings: KeyValueSettings): Column<EventRow> => ({
  name: 'previous',
  title: 'PREVIOUS VALUE',
  isLeftAligned: true,
  isOptional: true,
  isStoredValue: true,
  fit: { narrowing: 'end' },
  value: ({ previousKv }) => previousKv && toKeyValueObject(previousKv, settings),
  cell: ({ previousKv }) => previousKv && decodedValue(toKeyValueRow(previousKv), settings),
})

function eventHasField(event: string, name: string): boolean {
  if (event === 'PROGRESS') return name === 'modRevision'
  return event !== 'DELETE' || name !== 'value'
}

/**
 * Returns one row for each event of a watch response, or a PROGRESS row for a progress
 * notification.
 */
export function eventRows(response: WatchResponse): readonly EventRow[] {
  const revision = progressRevision(response)
  if (revision !== undefined) {
    const row = toKeyValueRow(KeyValue.fromPartial({ mod_revision: revision }))
    return [{ event: 'PROGRESS', kv: row, previousKv: undefined }]
  }
  return response.events.map(({ type, kv, prev_kv: previous }) => {
    return { event: eventName(type), kv: kv && toKeyValueRow(kv), previousKv: previous }
  })
}

/**
 * The chunk size is large enough to make the overhead of a write negligible, and small enough to
 * fit in the CPU cache.
 */
const chunkBytes = 64 * 1024

/**
 * Returns a printer that writes the key-values of encoded RangeResponses as rows, reading them in
 * place. It does not call `writer.end()`, so that more rows can follow.
 */
export function createRowRangePrinter(writer: RowWriter<unknown>): RangePrinter {
  const out = new OutputBuffer({ hex: false })
  return {
    *add(message) {
      const field: FieldSpan = { tag: 0, from: 0, to: 0 }
      for (let offset = 0; offset < message.length; offset = field.to) {
        locateField(message, offset, message.length, field)
        if (field.tag !== rangeTag.kvs) continue
        writer.writeRow(out, new KeyValueView(message, field.from, field.to))
        if (out.sizeBytes >= chunkBytes) yield out.take()
      }
      if (out.sizeBytes > 0) yield out.take()
    },
    end: () => [],
  }
}
