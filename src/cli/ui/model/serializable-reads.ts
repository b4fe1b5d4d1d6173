// local-reads.ts: the context of a command for a cluster that has no majority. Nobody can confirm
// there what is the newest, but each member still answers with what it has.

import type { Connection } from '../../../connection/connect.js'
import type { CommandContext } from '../../framework/command.js'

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
