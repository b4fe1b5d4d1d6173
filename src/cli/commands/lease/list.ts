// This module prints `lease list`. The list has only IDs, so any other column costs a request for
// each lease.

import type { CallOptions } from '../../../connection/contracts/calls.js'
import { fetchEach } from '../../../connection/fetch-each.js'
import type { LeaseLeasesResponse } from '../../../protocol/etcd/gen/rpc.js'
import type { CommandContext } from '../../command.js'
import { fetchTableDetails, isTerminalTable } from '../../runtime/terminal/table-details.js'

export async function printLeases(ctx: CommandContext, response: LeaseLeasesResponse) {
  async function fetchLeases(callOptions: () => CallOptions, { keys } = { keys: true }) {
    const { lease } = await ctx.connect()
    const ids = response.leases.map(({ ID }) => ID)
    return fetchEach(ids, (ID) => lease.leaseTimeToLive({ ID, keys }, callOptions()))
  }
  const named = await ctx.out.namedColumns()
  let details = await fetchTableDetails(ctx, 'the remaining times and the keys', fetchLeases)
  const showsDetails = details !== undefined
  if ([...named].some((name) => name !== 'id'))
    details ??= await fetchLeases(ctx.commandTimeout, { keys: named.has('keys') })
  await ctx.out.print({
    kind: 'leaseList',
    response,
    details,
    showsDetails,
    isTerminalTable: isTerminalTable(ctx),
  })
}
