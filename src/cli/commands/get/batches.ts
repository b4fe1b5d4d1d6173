// This module reads the range of `get` in batches at one revision, for a report that need not hold
// all of its keys.

import type { Connection } from '../../../connection/connection.js'
import { readWholeRange } from '../../../connection/range/whole-range.js'
import type { DeepPartial, RangeRequest } from '../../../protocol/etcd/gen/rpc.js'
import { summarizeRange } from '../../../protocol/etcd/range-summary.js'
import type { CommandContext } from '../../command.js'

/** Most ranges have fewer keys, and so take one request. */
const firstPageMaxKeys = 1000

export async function* readInBatches(
  ctx: CommandContext,
  connection: Connection,
  request: DeepPartial<RangeRequest>,
): AsyncGenerator<Buffer> {
  const { key = Buffer.alloc(0), range_end = Buffer.alloc(0) } = request
  let { revision = '0' } = request
  const pinned: Pick<Connection, 'rangeRaw' | 'rangeStream'> = {
    async rangeRaw(page, call) {
      const message = await connection.rangeRaw({ ...page, revision }, call)
      if (revision === '0') revision = summarizeRange(message).metadata.header?.revision ?? '0'
      return message
    },
    rangeStream: (rest, call) => connection.rangeStream({ ...rest, revision }, call),
  }
  const options = {
    keysOnly: request.keys_only === true,
    firstPageMaxKeys,
    clock: ctx.clock,
    callOptions: ctx.commandTimeout(),
  }
  for await (const { message } of readWholeRange(pinned, { key, range_end }, options)) yield message
}
