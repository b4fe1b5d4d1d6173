// Tests that a streaming handler may reuse the buffer of its framed messages.
import { expect, test } from 'vitest'
import { frameMessage } from '../../../../src/protocol/grpc/message-framing.js'
import type { StreamHandler } from '../../../../src/protocol/grpc/server/server.js'
import { collect, open, serve } from '../../../support/grpc/harness.js'

test('framed messages arrive intact and in order, whether they are sent at once or queued', async () => {
  // The largest message exceeds the socket's limit, so the small one after it has to wait.
  const texts = [10, 4_090, 4_091, 20_000, 10, 1_000_000, 10].map((size, i) => `${i}`.repeat(size))
  const handle: StreamHandler = async (stream) => {
    const writes = texts.map((text) => {
      const bytes = frameMessage(Buffer.from(text))
      const backpressure = stream.writeFramed?.({ bytes, count: 1 })
      bytes.fill(0)
      return backpressure
    })
    await Promise.all(writes)
  }
  const { address } = await serve({ '/t.S/Framed': { kind: 'stream', handle } })
  const call = open(address).stream('/t.S/Framed')
  call.end()
  expect(await collect(call)).toEqual(texts)
})
