// This module defines the columns and rows for key-values and for watch events.
import { type Event, KeyValue } from '../../../protocol/etcd/gen/kv.js'
import type { WatchResponse } from '../../../protocol/etcd/gen/rpc.js'
import { nameOfKey } from '../../../protocol/etcd/key-name.js'
import { type Change, isEncodedEvent, KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import { previewBytes, type ValueChange, type ValueComparer } from '../changes/value-change.js'
import { eventName, progressRevision } from '../formats/response-text.js'
import type { ResultOf } from '../result.js'
import { maxCellLength } from '../text/display-text.js'
import { humanSize, zeroPaddedId } from '../text/numbers.js'
import {
  bytesKind,
  type Column,
  columnOfPart,
  countKind,
  idKind,
  renderStoredValue,
  requestedColumn,
  toRowObject,
} from './column.js'
import { encryptionColumnNames, encryptionColumns } from './encryption-columns.js'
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
  readonly valueSize: number
  readonly createRevision: number | bigint
  readonly modRevision: number | bigint
  readonly version: number | bigint
  /** The lease ID, or 0n if the key has no lease. */
  readonly lease: bigint
}

export const toKeyValueRow = (kv: KeyValue): KeyValueRow => ({
  key: kv.key,
  value: kv.value,
  valueSize: kv.value.length,
  createRevision: parseInteger(kv.create_revision),
  modRevision: parseInteger(kv.mod_revision),
  version: parseInteger(kv.version),
  lease: BigInt(kv.lease),
})

export const createRevisionOf = (row: KeyValueRow): number | bigint =>
  row instanceof KeyValueView ? row.exactCreateRevision : row.createRevision

export const modRevisionOf = (row: KeyValueRow): number | bigint =>
  row instanceof KeyValueView ? row.exactModRevision : row.modRevision

export const keyValueColumns = (
  settings: KeyValueSettings = {},
): readonly Column<KeyValueRow>[] => [
  { name: 'key', isLeftAligned: true, value: ({ key }) => key },
  valueColumn(settings),
  {
    name: 'createRevision',
    kind: countKind,
    fit: { minorRank: 1 },
    value: createRevisionOf,
    isRecorded: ({ createRevision }) => createRevision > 0,
  },
  {
    name: 'modRevision',
    kind: countKind,
    fit: { minorRank: 4 },
    value: modRevisionOf,
    isRecorded: ({ modRevision }) => modRevision > 0,
  },
  {
    name: 'version',
    kind: countKind,
    fit: { minorRank: 3 },
    value: ({ version }) => version,
    isRecorded: ({ version }) => version > 0,
  },
  leaseColumn,
  sizeColumn,
  ...encryptionColumns,
]

export const valueColumn = (settings: KeyValueSettings): Column<KeyValueRow> => ({
  name: 'value',
  isLeftAligned: true,
  isStoredValue: true,
  fit: { narrowing: 'end' },
  value: (row) => decodedValue(row, settings),
  fieldSource: (row) => row,
})

export const leaseColumn: Column<KeyValueRow> = {
  name: 'lease',
  kind: idKind,
  fit: { minorRank: 2 },
  value: ({ lease }) => (lease === 0n ? undefined : zeroPaddedId(String(lease))),
}

/** The size of the stored value. */
export const sizeColumn: Column<KeyValueRow> = {
  name: 'size',
  kind: bytesKind,
  isNamedOnly: true,
  value: ({ valueSize }) => valueSize,
  cell: ({ valueSize }) => humanSize(valueSize),
}

/**
 * Returns the column for the last path segment of the key. It is not among `keyValueColumns`, so
 * that `del --where name!=x` is refused, which could have been meant for `value.name`.
 */
export const keyNameColumn = (separator: Uint8Array = Buffer.from('/')): Column<KeyValueRow> => ({
  name: 'name',
  isLeftAligned: true,
  isNamedOnly: true,
  fit: { narrowing: 'middle' },
  value: ({ key }) => nameOfKey(key, separator),
})

function decodedValue(
  row: Pick<KeyValueRow, 'key' | 'value'>,
  { decode, keysOnly }: KeyValueSettings,
): Value {
  if (keysOnly === true) return undefined
  // Each read of a view's key or value creates a buffer.
  const { value } = row
  return decode?.(value, row.key) ?? value
}

/**
 * Converts a key-value to an object with the same fields as its row, for nesting in another value.
 */
export function toKeyValueObject(
  kv: KeyValue,
  settings: KeyValueSettings,
): Readonly<Record<string, Value>> {
  return toRowObject(keyValueColumns(settings), toKeyValueRow(kv))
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
  /** For `watch --time`: when the event was received. */
  received?: ResultOf<'watch'>['time']
}

interface EventColumnOptions extends KeyValueSettings {
  withPrevious?: boolean | undefined
  withTime?: boolean | undefined
  comparer?: ValueComparer | undefined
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
}: EventColumnOptions = {}): readonly Column<EventRow>[] {
  const compare = (side: 'before' | 'after'): Pick<Column<EventRow>, 'comparedCell'> => ({
    comparedCell(row, renderer) {
      if (comparer === undefined || row.previousKv === undefined) return undefined
      const change = toValueChange(row)
      const maxBytes = renderer.isNarrow ? previewBytes : maxCellLength
      const whole = (value: Uint8Array): string =>
        renderStoredValue(decodedValue({ key: change.key, value }, settings), renderer)
      return comparer.cell(change, { side, maxBytes, renderer, whole })
    },
  })
  const columns: Column<EventRow>[] = [
    {
      name: 'event',
      kind: { words: ['PUT', 'DELETE', 'PROGRESS'] },
      isLeftAligned: true,
      value: ({ event }) => event,
    },
    ...keyValueColumns(settings).map(({ name, ...column }) => ({
      ...columnOfPart({ name, ...column }, ({ event, kv }: EventRow) =>
        eventHasField(event, name) ? kv : undefined,
      ),
      // A deletion has neither a version nor a create revision in any source.
      isRecorded: ({ event, kv }: EventRow) =>
        event !== 'PUT' || kv === undefined || column.isRecorded?.(kv) !== false,
      ...(name === 'value' && compare('after')),
      // The revision identifies an event, so it is not a minor column here.
      ...(name === 'modRevision' && { fit: {} }),
    })),
    ...(withTime ? timeColumns : []),
  ]
  return withPrevious
    ? [...columns, requestedColumn({ ...previousColumn(settings), ...compare('before') })]
    : columns
}

/** Returns the columns of `watch`, whose time is that at which an event was received. */
export const watchColumns = ({
  withTime,
  ...options
}: EventColumnOptions): readonly Column<EventRow>[] => [
  ...(withTime ? [requestedColumn(receivedColumn)] : []),
  ...eventColumns(options),
  columnOfPart(keyNameColumn(), ({ event, kv }) => (eventHasField(event, 'name') ? kv : undefined)),
]

const receivedColumn: Column<EventRow> = {
  name: 'time',
  isLeftAligned: true,
  value: ({ received }) => received && formatIsoTime(received.at),
  // The cell omits the date, which is the same for most rows.
  cell: ({ received }) => received?.text.replace(/^.* /, ''),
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
    onlyFrom: 'BACKUP',
    isLeftAligned: true,
    fit: { minorRank: 0 },
    value: ({ time }) => time && formatIsoTime(time.from),
  },
  {
    name: 'time',
    onlyFrom: 'BACKUP',
    isLeftAligned: true,
    value: ({ time }) => time && formatIsoTime(time.to),
  },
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

/** The fields that describe a value, which a deletion does not have. */
const valueFieldNames: ReadonlySet<string> = new Set(['value', 'size', ...encryptionColumnNames])

function eventHasField(event: string, name: string): boolean {
  if (event === 'PROGRESS') return name === 'modRevision'
  return event !== 'DELETE' || !valueFieldNames.has(name)
}

/**
 * Returns one row for each event of a watch response, or a PROGRESS row for a progress
 * notification.
 */
export function eventRows(
  response: WatchResponse,
  received?: EventRow['received'],
): readonly EventRow[] {
  const revision = progressRevision(response)
  if (revision !== undefined) {
    const row = toKeyValueRow(KeyValue.fromPartial({ mod_revision: revision }))
    return [{ event: 'PROGRESS', kv: row, previousKv: undefined, received }]
  }
  return response.events.map((event) => toEventRow(event, received))
}

export function toEventRow(event: Event, received?: EventRow['received']): EventRow {
  const { type, kv, prev_kv: previous } = isEncodedEvent(event) ? event.view() : event
  return {
    event: eventName(type),
    kv: kv instanceof KeyValueView ? kv : kv && toKeyValueRow(kv),
    previousKv: previous && event.prev_kv,
    received,
  }
}
