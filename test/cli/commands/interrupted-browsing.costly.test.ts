// Tests browsing a cluster that cannot deliver what was requested: compacted revisions, and a
// server that stops in the middle of a listing.
import { Writable } from 'node:stream'
import { expect, test } from 'vitest'
import type { Clock } from '../../../src/platform/time/clock.js'
import { lastLine, run } from '../../support/cli/run.js'
import { open } from '../../support/clients/connecting.js'
import { skippingClock } from '../../support/clocks/skipping-clock.js'
import { frozenClock } from '../../support/clocks/timeout-clocks.js'
import { type EmbeddedServer, startEmbedded } from '../../support/servers/embedded.js'

async function fillAndCompact(server: EmbeddedServer, count: number): Promise<void> {
  const connection = await open(server.endpoint)
  for (let from = 0; from < count; from += 100) {
    const success = Array.from({ length: 100 }, (_, index) => ({
      request_put: { key: Buffer.from(`/a/${from + index}`), value: Buffer.from('v') },
    }))
    await connection.kv.txn({ success })
  }
  await connection.kv.compact({ revision: '4' })
  await connection.close()
}

test('every browsing command names the compacted revision in its error', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  await fillAndCompact(server, 400)
  const env = { ETCDCTL_ENDPOINTS: server.endpoint }
  for (const args of [['ls'], ['find'], ['du'], ['history', '/a/1'], ['diff']]) {
    const result = await run([...args, '--from', '2'], { connection: 'real', env })
    const message = `Error: ${server.endpoint}: revision 2 was compacted`
    expect([args, result.code, lastLine(result)]).toEqual([args, 1, message])
  }
})

test('a listing fails if the server stops, and keeps the output printed so far', async () => {
  await using server = await startEmbedded()
  await fillAndCompact(server, 3000)
  const chunks: Buffer[] = []
  // Once the server has stopped, the command's timeout expires without a delay.
  let current = frozenClock
  const clock: Clock = {
    ...frozenClock,
    now: () => current.now(),
    after: (delayMs, callback) => current.after(delayMs, callback),
  }
  const stopServer = async (): Promise<void> => {
    await server.stop()
    current = skippingClock()
  }
  const stdout = new Writable({
    write(chunk: Buffer, _encoding, done) {
      const isFirst = chunks.push(Buffer.from(chunk)) === 1
      if (isFirst) stopServer().then(() => done(), done)
      else done()
    },
  })
  const env = { ETCDCTL_ENDPOINTS: server.endpoint }
  const result = await run(['find'], { connection: 'real', env, stdout, clock })
  expect(result.code).toBe(1)
  expect(result.stderr).toContain('context deadline exceeded')
  expect(Buffer.concat(chunks).toString().split('\n')).toHaveLength(1001)
})
