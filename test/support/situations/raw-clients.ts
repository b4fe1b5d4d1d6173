// This module has faulty clients. They use HTTP/2 directly, because a `Connection` reads ahead and
// gives each watch a stream of its own.
import { once } from 'node:events'
import http2 from 'node:http2'
import { WatchRequest } from '../../../src/protocol/etcd/gen/rpc.js'
import { eventually } from '../servers/cluster.js'

function openCall(endpoint: string, method: string) {
  const session = http2.connect(`http://${endpoint}`).on('error', () => {})
  const headers = { ':method': 'POST', 'content-type': 'application/grpc', te: 'trailers' }
  const stream = session.request({ ...headers, ':path': `/etcdserverpb.${method}` })
  stream.on('error', () => {})
  return { stream, close: async (): Promise<void> => session.destroy() }
}

function toFrame(message: Uint8Array): Buffer {
  const header = Buffer.alloc(5)
  header.writeUInt32BE(message.length, 1)
  return Buffer.concat([header, message])
}

/** Opens a snapshot, and reads it only when `readChunk` is called. */
export async function stalledSnapshotClient(endpoint: string) {
  const { stream, close } = openCall(endpoint, 'Maintenance/Snapshot')
  stream.end(toFrame(Buffer.alloc(0)))
  await once(stream, 'readable')
  return { readChunk: (): void => void stream.read(), [Symbol.asyncDispose]: close }
}

/** Opens one stream, to which `addWatches` adds watches that are never cancelled. */
export function watchClient(endpoint: string) {
  const { stream, close } = openCall(endpoint, 'Watch/Watch')
  const request = WatchRequest.fromPartial({ create_request: { key: Buffer.from('/routes') } })
  const frame = toFrame(WatchRequest.encode(request).finish())
  let pending = Buffer.alloc(0)
  let requestCount = 0
  let responseCount = 0
  stream.on('data', (chunk: Buffer) => {
    pending = Buffer.concat([pending, chunk])
    while (pending.length >= 5 && pending.length >= 5 + pending.readUInt32BE(1)) {
      pending = pending.subarray(5 + pending.readUInt32BE(1))
      responseCount++
    }
  })
  return {
    async addWatches(count: number): Promise<void> {
      requestCount += count
      const target = requestCount
      stream.write(Buffer.concat(Array.from({ length: count }, () => frame)))
      await eventually(
        'watches',
        async () => responseCount >= target || stream.destroyed || undefined,
      )
    },
    [Symbol.asyncDispose]: close,
  }
}
