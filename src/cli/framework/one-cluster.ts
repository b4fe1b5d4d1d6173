// one-cluster.ts: keeps changes out of a mix. --endpoints may name two clusters by mistake, and the
// parts of a change would go to whichever answers. The ids are compared before the first write.
// A single put, del or txn stays one call: it cannot fall apart.
import type { Connection, ConnectOptions } from '../../connection/connect.js'
import type { OtherCluster } from '../../data/keyspace/source-word.js'
import { type CommandContext, CommandError } from './context.js'

/** For a member on the other side of the world. A closed port takes no time. */
const limitMs = 1000

/** @throws CommandError, before anything is written, that says where each endpoint belongs */
export async function refuseMix(ctx: CommandContext, place?: OtherCluster): Promise<void> {
  const endpoints =
    place === undefined
      ? await ctx.endpoints()
      : await (await import('./other-cluster.js')).endpointsAt(ctx, place)
  if (endpoints.length < 2) return
  const { endpointView, mixOf } = await import('../../connection/diagnosis/cluster-view.js')
  const open = (changes: Partial<ConnectOptions>): Promise<Connection> =>
    place === undefined ? ctx.connect(changes) : ctx.connectTo(place, changes)
  const looker = { open, clock: ctx.clock, limitMs }
  const mix = mixOf(await Promise.all(endpoints.map((one) => endpointView(one, looker))))
  if (mix === undefined) return
  const { cause } = (await import('../../connection/diagnosis/diagnosis.js')).diagnosis(mix)
  throw new CommandError(`nothing was changed: ${cause}`, { exitCode: 1 })
}
