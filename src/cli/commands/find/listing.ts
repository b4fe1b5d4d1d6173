// This module declares what `find` lists and how, for existing and for deleted keys alike.
import type { FoundKey, SortOrder } from '../../../data/keyspace/search/sort-results.js'
import type { KeyDirectory } from '../../../data/keyspace/sources/source.js'
import type { KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import type { Column } from '../../output/column.js'
import type { SimpleRowWriter } from '../../output/row-list.js'

export interface Listing {
  readonly directory: KeyDirectory
  readonly matches: (kv: KeyValueView) => boolean
  readonly order: SortOrder | undefined
  readonly isLong: boolean
  readonly columns: readonly Column<FoundKey>[]
  /** Writes the end of a row in the simple format: the key and, with --decode, its value. */
  readonly writeKey: SimpleRowWriter<FoundKey>
}
