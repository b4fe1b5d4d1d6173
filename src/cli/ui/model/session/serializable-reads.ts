// This module wraps a `CommandContext` so that its reads are serializable. A cluster without a
// quorum cannot serve linearizable reads, but each member can still respond from its local state.

import type { Connection } from '../../../../connection/connect.js'
import type { CommandContext } from '../../../command.js'

export const withSerializableReads = (ctx: CommandContext): CommandContext =>
  Object.create(ctx, {
    connect: {
      value: async (changes?: Parameters<CommandContext['connect']>[0]) =>
        serializableConnection(await ctx.connect(changes)),
    },
  })

const serializableOption = { serializable: true }

function serializableConnection(connection: Connection): Connection {
  return {
    ...connection,
    rangeRaw: (request, options) =>
      connection.rangeRaw({ ...request, ...serializableOption }, options),
    rangeStream: (request, options) =>
      connection.rangeStream({ ...request, ...serializableOption }, options),
    manyRanges: (requests, options) =>
      connection.manyRanges(
        requests.map((request) => ({ ...request, ...serializableOption })),
        options,
      ),
  }
}
