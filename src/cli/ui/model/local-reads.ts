// local-reads.ts: the context of a command for a cluster that has no majority. Nobody can confirm
// there what is the newest, but each member still answers with what it has.

import type { Connection } from '../../../connection/connect.js'
import type { CommandContext } from '../../framework/context.js'

export const withLocalReads = (ctx: CommandContext): CommandContext =>
  Object.create(ctx, {
    connect: {
      value: async (changes?: Parameters<CommandContext['connect']>[0]) =>
        answeredAlone(await ctx.connect(changes)),
    },
  })

const alone = { serializable: true }

function answeredAlone(connection: Connection): Connection {
  return {
    ...connection,
    rangeRaw: (request, options) => connection.rangeRaw({ ...request, ...alone }, options),
    rangeStream: (request, options) => connection.rangeStream({ ...request, ...alone }, options),
    manyRanges: (requests, options) =>
      connection.manyRanges(
        requests.map((request) => ({ ...request, ...alone })),
        options,
      ),
  }
}
