// Tests server streams that wrap another stream and override some of its methods.
import { expect, test } from 'vitest'
import { frameMessages } from '../../../src/protocol/grpc/message-framing.js'
import type { ServerStream } from '../../../src/protocol/grpc/server/server.js'
import { framedWriter, overrideStream } from '../../../src/server/rpc/handlers.js'

const streamOf = (writers: Pick<ServerStream, 'write' | 'writeFramed'>): ServerStream => ({
  path: '/t.S/M',
  metadata: {},
  peer: { address: '@' },
  signal: new AbortController().signal,
  async *[Symbol.asyncIterator]() {},
  ...writers,
})

test('a wrapper that overrides write cannot be bypassed through writeFramed', async () => {
  const written: string[] = []
  const base = streamOf({
    write: async (...messages) => void written.push(`write ${messages.length}`),
    writeFramed: ({ count }) => void written.push(`framed ${count}`),
  })
  const framed = { bytes: Buffer.alloc(5), count: 1 }
  const reads = overrideStream(base, { async *read() {} })
  await reads.write(framed.bytes)
  await reads.writeFramed?.(framed)
  expect(written.splice(0)).toEqual(['write 1', 'framed 1'])

  const waits = overrideStream(base, { write: async () => void written.push('waited') })
  expect(waits.writeFramed).toBeUndefined()
  await overrideStream(waits, {}).write(framed.bytes)
  expect(written).toEqual(['waited'])
})

test('a stream that retains its messages receives copies of framed ones', async () => {
  const retained: Uint8Array[] = []
  const write = framedWriter(
    streamOf({ write: async (...messages) => void retained.push(...messages) }),
  )
  const bytes = frameMessages([Buffer.from('one'), Buffer.from('two')])
  await write({ bytes, count: 2 })
  bytes.fill(0)
  expect(retained.map(String)).toEqual(['one', 'two'])
})
