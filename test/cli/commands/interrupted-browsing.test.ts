// Browsing a cluster that has less than what was asked for: revisions that were compacted, and a
// server that goes away in the middle of a listing.
import { Writable } from 'node:stream'
import { expect, test } from 'vitest'
import { open } from '../../data/keyspace/stores.js'
import { type Embedded, startEmbedded } from '../../support/embedded.js'
import { lastLine, run } from '../framework/run.js'

async function filled(server: Embedded, count: number): Promise<void> {
  const connection = await open(server.endpoint)
  for (let from = 0; from < count; from += 100) {
    const success = Array.from({ length: 100 }, (_, at) => ({
      request_put: { key: Buffer.from(`/a/${from + at}`), value: Buffer.from('v') },
    }))
    await connection.kv.txn({ success })
  }
  await connection.kv.compact({ revision: '4' })
  await connection.close()
}

test('a revision that was compacted is named, whatever asks for it', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  await filled(server, 400)
  const env = { ETCDCTL_ENDPOINTS: server.endpoint }
  for (const words of [['ls'], ['find'], ['du'], ['history', '/a/1'], ['diff']]) {
    const answer = await run([...words, '--from', '2'], { connection: 'real', env })
    const message = `Error: ${server.endpoint}: revision 2 was compacted`
    expect([words, answer.code, lastLine(answer)]).toEqual([words, 1, message])
  }
})

test('a listing whose server goes away fails, and keeps what it has printed', async () => {
  await using server = await startEmbedded()
  await filled(server, 3000)
  const printed: Buffer[] = []
  const stdout = new Writable({
    write(piece: Buffer, _encoding, done) {
      const isFirst = printed.push(Buffer.from(piece)) === 1
      if (isFirst) server.stop().then(() => done(), done)
      else done()
    },
  })
  const env = { ETCDCTL_ENDPOINTS: server.endpoint, ETCDCTL_COMMAND_TIMEOUT: '500ms' }
  const answer = await run(['find'], { connection: 'real', env, stdout })
  expect(answer.code).toBe(1)
  expect(answer.stderr).toContain('context deadline exceeded')
  expect(Buffer.concat(printed).toString().split('\n')).toHaveLength(1001)
})
