// This module provides a connector whose reads are serializable. A cluster without a quorum cannot
// serve linearizable reads, but each member can still respond from its local state.

import type { Connector } from '../../../runtime/sources/sources.js'

const serializableOption = { serializable: true }

export const connectSerializably: Connector = async (ctx) => {
  const connection = await ctx.connect()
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
