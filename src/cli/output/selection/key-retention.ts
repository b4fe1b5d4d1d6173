// This module says how a sort holds keys and their changes. Each is copied, because a source reuses
// its buffers, and because a key that is read in place keeps its whole page in memory.
import { KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import type { ValueChange } from '../changes/value-change.js'
import {
  createRevisionOf,
  type EventRow,
  type KeyValueRow,
  modRevisionOf,
} from '../columns/key-value-columns.js'
import type { RowRetention } from './sort-rows.js'

const noBytes = Buffer.alloc(0)

/** Without `withValues`, only the size of each value is held. */
export const keyRetention = ({
  withValues,
}: {
  withValues: boolean
}): RowRetention<KeyValueRow> => ({
  detach: (row) =>
    row instanceof KeyValueView
      ? new KeyValueView(row.bytes, row.from, row.to, row.valueSize)
      : row,
  copy: (row) => ({
    key: Buffer.from(row.key),
    value: withValues ? Buffer.from(row.value) : noBytes,
    valueSize: row.valueSize,
    createRevision: createRevisionOf(row),
    modRevision: modRevisionOf(row),
    version: row.version,
    lease: row.lease,
  }),
  sizeOf: ({ key, value }) => key.length + value.length,
})

const wholeKeys = keyRetention({ withValues: true })

/** A previous value is already a copy. */
export const eventRetention = <Row extends EventRow>(): RowRetention<Row> => ({
  copy: (row) => ({ ...row, kv: row.kv && wholeKeys.copy(row.kv) }),
  sizeOf: ({ kv, previousKv }) => (kv ? wholeKeys.sizeOf(kv) : 0) + (previousKv?.value.length ?? 0),
})

export const changeRetention: RowRetention<ValueChange> = {
  copy: ({ key, before, after }) => ({
    key: Buffer.from(key),
    before: before && Buffer.from(before),
    after: after && Buffer.from(after),
  }),
  sizeOf: ({ key, before, after }) => key.length + (before?.length ?? 0) + (after?.length ?? 0),
}
