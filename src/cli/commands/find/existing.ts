// This module prints the keys of `find` that exist in the source.

import type { Connection } from '../../../connection/connection.js'
import { directoryRanges } from '../../../data/keyspace/key-directory.js'
import type { ReadDetail, Source } from '../../../data/keyspace/sources/source.js'
import type { KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import type { CommandContext } from '../../command.js'
import type { KeyValueRow } from '../../output/columns/key-value-columns.js'
import type { SimpleRowWriter } from '../../output/row-list.js'
import { keyRetention } from '../../output/selection/key-retention.js'
import { humanSize } from '../../output/text/numbers.js'
import { reportNoKeys } from '../../runtime/guards/keys-below.js'
import { RemainingTtls } from '../../runtime/sources/remaining-ttls.js'
import { type Listing, orderOfWord, valueColumnNames } from './listing.js'

interface ExistingListing extends Listing {
  /** What the search and the simple format need of each key. */
  readonly detail: ReadDetail
  /** Whether the simple format prints values. */
  readonly keepsValues: boolean
  readonly currentCluster: Connection | undefined
}

export async function printKeys(
  ctx: CommandContext,
  source: Source,
  listing: ExistingListing,
): Promise<void> {
  const { directory, matches, sortWord, isLong, currentCluster, writeKey } = listing
  const ttls = new RemainingTtls()
  const columns = [...listing.columns, ttls.column]
  const selection = await ctx.out.selectRows<KeyValueRow>(columns)
  const { uses } = selection
  const needsSizes = listing.detail === 'keys' && ['size', 'lease', 'ttl'].some(uses)
  const detail = valueColumnNames.some(uses) ? 'values' : needsSizes ? 'sizes' : listing.detail
  let isEmpty = true
  const isWanted = (kv: KeyValueView): boolean => {
    isEmpty = false
    return matches(kv)
  }
  async function* foundKeys(): AsyncGenerator<Iterable<KeyValueView>> {
    for (const range of directoryRanges(directory)) {
      const options = { detail, isWanted }
      // Rows are held while their TTLs are fetched, so each must be an object of its own.
      const transient = uses('ttl') ? undefined : source.transientKeyValues?.(range, options)
      yield* transient ?? source.keyValues(range, options)
    }
  }
  const matching = ttls.select<KeyValueRow>(ctx, { selection, currentCluster }, foundKeys())
  const withValues = listing.keepsValues || valueColumnNames.some(selection.prints)
  const order =
    selection.order ??
    orderOfWord<KeyValueRow>(sortWord, ctx.out.plan, {
      size: ({ valueSize }) => valueSize,
      revision: ({ modRevision }) => modRevision,
      version: ({ version }) => version,
    })
  const showsVersion = isLong && sortWord === 'version'
  const header = isLong ? `${showsVersion ? ' VERSION ' : ''}    SIZE   REVISION  KEY` : undefined
  const writeRow: SimpleRowWriter<KeyValueRow> = (out, kv) => {
    if (showsVersion) out.text(`${String(kv.version).padStart(8)} `)
    if (isLong) out.text(formatSizeAndRevision(kv))
    writeKey(out, kv)
  }
  const list = { header, order, retention: keyRetention({ withValues }), isFiltered: true }
  await ctx.out.printRows(columns, matching, writeRow, list)
  if (isEmpty) await reportNoKeys(ctx, source, directory)
}

const formatSizeAndRevision = ({ valueSize, modRevision }: KeyValueRow): string =>
  `${humanSize(valueSize).padStart(8)} ${String(modRevision || '').padStart(10)}  `
