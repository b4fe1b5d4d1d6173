// Streams that are another stream with some things done otherwise.
import { expect, test } from 'vitest'
import { frameMessages } from '../../../src/protocol/grpc/message-framing.js'
import type { ServerStream } from '../../../src/protocol/grpc/server/server.js'
import { framedWriter, overrideStream } from '../../../src/server/rpc/handlers.js'

const streamOf = (ways: Pick<ServerStream, 'write' | 'writeFramed'>): ServerStream => ({
  path: '/t.S/M',
  metadata: {},
  peer: { address: '@' },
  signal: new AbortController().signal,
  async *[Symbol.asyncIterator]() {},
  ...ways,
})

test('nothing is written past a stream that writes in another way', async () => {
  const written: string[] = []
  const base = streamOf({
    write: async (...messages) => void written.push(`write ${messages.length}`),
    writeFramed: ({ count }) => void written.push(`framed ${count}`),
  })
  const framed = { bytes: Buffer.alloc(5), count: 1 }
  const reads = overrideStream(base, { async *[Symbol.asyncIterator]() {} })
  await reads.write(framed.bytes)
  await reads.writeFramed?.(framed)
  expect(written.splice(0)).toEqual(['write 1', 'framed 1'])

  const waits = overrideStream(base, { write: async () => void written.push('waited') })
  expect(waits.writeFramed).toBeUndefined()
  await overrideStream(waits, {}).write(framed.bytes)
  expect(written).toEqual(['waited'])
})

test('a stream that keeps its messages gets copies of framed ones', async () => {
  const kept: Uint8Array[] = []
  const write = framedWriter(streamOf({ write: async (...some) => void kept.push(...some) }))
  const bytes = frameMessages([Buffer.from('one'), Buffer.from('two')])
  await write({ bytes, count: 2 })
  bytes.fill(0)
  expect(kept.map(String)).toEqual(['one', 'two'])
})
