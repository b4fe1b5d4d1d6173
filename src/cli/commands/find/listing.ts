// This module declares what `find` lists and how, for existing and for deleted keys alike.
import type { FoundKey, SortOrder } from '../../../data/keyspace/search/sort-results.js'
import type { KeyDirectory } from '../../../data/keyspace/sources/source.js'
import type { KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import { type Column, columnOfFlag } from '../../output/columns/column.js'
import {
  encryptionColumnNames,
  encryptionColumns,
} from '../../output/columns/encryption-columns.js'
import {
  keyNameColumn,
  leaseColumn,
  sizeColumn,
  valueColumn,
} from '../../output/columns/key-value-columns.js'
import type { SimpleRowWriter } from '../../output/row-list.js'
import type { ValueDecoder } from '../../output/text/decode.js'

export interface Listing {
  readonly directory: KeyDirectory
  readonly matches: (kv: KeyValueView) => boolean
  readonly order: SortOrder | undefined
  /** The number of keys to print, or 0 for all. */
  readonly limit: number
  readonly isLong: boolean
  readonly columns: readonly Column<FoundKey>[]
  /** Writes the end of a row in the simple format: the key and, with --decode, its value. */
  readonly writeKey: SimpleRowWriter<FoundKey>
}

/** The columns that read the bytes of a value, and not only its size. */
export const valueColumnNames: readonly string[] = ['value', ...encryptionColumnNames]

export const foundColumns = ({
  isLong,
  decoder,
  separator,
}: {
  isLong: boolean
  decoder: ValueDecoder | undefined
  separator?: Buffer
}): readonly Column<FoundKey>[] => [
  { name: 'key', isLeftAligned: true, value: ({ key }) => key },
  // Keys from an export have no revisions or version.
  { name: 'createRevision', value: ({ createRevision }) => createRevision || undefined },
  { name: 'modRevision', value: ({ modRevision }) => modRevision || undefined },
  { name: 'version', value: ({ version }) => version || undefined },
  columnOfFlag(sizeColumn, isLong),
  columnOfFlag(valueColumn({ decode: decoder?.decode }), decoder !== undefined),
  ...encryptionColumns,
  { ...leaseColumn, isNamedOnly: true },
  keyNameColumn(separator),
]
