// This module refuses a value on standard input that exceeds the size limit of a request. `put` has
// not kept such a value, so the connection cannot refuse it.

import { sendSizeError } from '../../../connection/contracts/send-limit.js'
import { formatNumber } from '../../../platform/plural.js'
import { type DeepPartial, PutRequest } from '../../../protocol/etcd/gen/rpc.js'
import { varintSize } from '../../../protocol/etcd/varint.js'
import { type CommandContext, CommandError } from '../../command.js'

/** `request` lacks its value. */
export async function createLargeValueError(
  ctx: CommandContext,
  request: DeepPartial<PutRequest>,
  { valueBytes, maxBytes }: { valueBytes: number; maxBytes: number },
): Promise<Error> {
  if (!ctx.isDropIn) {
    const limit = `the request limit of ${formatNumber(maxBytes)} bytes`
    const advice = 'to store it, raise --max-request-bytes on the client and the server'
    return new CommandError(`nothing written: standard input exceeds ${limit}; ${advice}`)
  }
  // etcdctl connects and logs in first, so a failure of those steps takes precedence.
  await ctx.connect()
  const otherBytes = PutRequest.encode(PutRequest.fromPartial(request)).finish().length
  const tagBytes = 1
  return sendSizeError(otherBytes + tagBytes + varintSize(valueBytes) + valueBytes, maxBytes)
}
