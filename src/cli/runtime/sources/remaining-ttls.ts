// This module implements the column `ttl` of keys, which is the time that a key's lease has left.
import type { Connection } from '../../../connection/connection.js'
import { fetchEach } from '../../../connection/fetch-each.js'
import { type CommandContext, UsageError } from '../../command.js'
import { type Column, countKind } from '../../output/columns/column.js'
import { type Batches, filterBatches } from '../../output/row-list.js'
import type { RowSelection } from '../../output/selection/select-rows.js'

interface LeasedKey {
  readonly lease: bigint
}

interface TtlSource<Row> {
  readonly selection: RowSelection<Row>
  /** It is undefined for a past state, whose TTLs are refused. */
  readonly currentCluster: Connection | undefined
}

/** Rows are printed in batches of this size, so that output and --limit need not wait for all. */
const batchRowsMax = 1000

export class RemainingTtls {
  readonly #secondsByLease = new Map<bigint, number>()

  readonly column: Column<LeasedKey> = {
    name: 'ttl',
    kind: { ...countKind, unit: 'seconds' },
    isNamedOnly: true,
    value: ({ lease }) => this.#secondsByLease.get(lease),
  }

  /** Returns the rows that match --where. If `column` is used, their TTLs are fetched. */
  select<Row extends LeasedKey>(
    ctx: CommandContext,
    { selection, currentCluster }: TtlSource<Row>,
    batches: Batches<Row>,
  ): Batches<Row> {
    if (!selection.uses('ttl')) return filterBatches(batches, selection)
    if (currentCluster === undefined) throw pastTtlError()
    return selection.compares('ttl')
      ? filterBatches(this.#load(ctx, currentCluster, batches), selection)
      : this.#load(ctx, currentCluster, filterBatches(batches, selection))
  }

  /** Sends one request for each distinct lease. The rows must not reuse an object. */
  async *#load<Row extends LeasedKey>(
    { globals }: CommandContext,
    connection: Connection,
    batches: Batches<Row>,
  ): AsyncGenerator<readonly Row[]> {
    const call = { deadlineMs: globals.commandTimeoutMs }
    for await (const batch of batches) {
      const rows = [...batch]
      for (let start = 0; start < rows.length; start += batchRowsMax) {
        const part = rows.slice(start, start + batchRowsMax)
        const leases = new Set(part.map(({ lease }) => lease))
        const ids = [...leases].filter((id) => id !== 0n && !this.#secondsByLease.has(id))
        const fetchLease = (ID: string) =>
          connection.lease.leaseTimeToLive({ ID, keys: false }, call)
        for (const [id, { TTL }] of await fetchEach(ids.map(String), fetchLease)) {
          // The TTL is -1 if the lease has ended since its key was read.
          this.#secondsByLease.set(BigInt(id), Math.max(0, Number(TTL)))
        }
        yield part
      }
    }
  }
}

export const pastTtlError = (): Error =>
  new UsageError(
    'ttl is the time that a lease has left now, so a past state has none; use the column lease',
    'unsupportedValue',
  )
