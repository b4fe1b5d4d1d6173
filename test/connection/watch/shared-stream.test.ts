// Tests that the watches of a connection share a stream without disturbing each other.
import { expect, test } from 'vitest'
import type { Connection, ConnectOptions, Watch } from '../../../src/connection/connect.js'
import { WatchRequest, type WatchResponse } from '../../../src/protocol/etcd/gen/rpc.js'
import { startEmbedded } from '../../support/embedded.js'
import { connected } from '../connecting.js'

/** Opens a connection that counts its streams and records the start revision of each watch. */
async function observed(endpoint: string, options: Partial<ConnectOptions> = {}) {
  const log = { streamCount: 0, starts: [] as string[] }
  const connection = await connected(endpoint, options, {
    wrapChannel: (channel) =>
      Object.assign(Object.create(channel), {
        stream(...args: Parameters<typeof channel.stream>) {
          log.streamCount++
          const stream = channel.stream(...args)
          const write = stream.write.bind(stream)
          stream.write = (message) => {
            const create = WatchRequest.decode(message).create_request
            if (create) log.starts.push(`${create.key} ${create.start_revision}`)
            return write(message)
          }
          return stream
        },
      }),
  })
  return Object.assign(connection, { log })
}

/** Waits until the watch is created, and returns a function that returns its next response. */
async function start(watch: Watch): Promise<() => Promise<WatchResponse>> {
  const responses = watch[Symbol.asyncIterator]()
  expect((await responses.next()).value).toMatchObject({ created: true, canceled: false })
  return async () => (await responses.next()).value
}

const bytes = (text: string) => Buffer.from(text)
const watchKey = (connection: Connection, key: string) =>
  start(connection.watch({ key: bytes(key) }))
const keysOf = ({ events }: WatchResponse) => events.map(({ kv }) => String(kv?.key))

test('many watches use one stream, and each receives its own events', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  await using connection = await observed(server.endpoint)
  const keys = Array.from({ length: 120 }, (_, index) => `k${index}`)
  const watches = await Promise.all(keys.map((key) => watchKey(connection, key)))
  await connection.kv.txn({ success: keys.map((key) => ({ request_put: { key: bytes(key) } })) })
  expect((await Promise.all(watches.map((next) => next()))).flatMap(keysOf)).toEqual(keys)
  expect(connection.log.streamCount).toBe(1)
})

test('a reader that falls behind delays no other, and continues from its position', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  await using connection = await observed(server.endpoint)
  const slow = await watchKey(connection, 'k')
  const fast = await watchKey(connection, 'k')
  for (let count = 0; count < 8; count++) {
    await connection.kv.put({ key: bytes('k'), value: Buffer.alloc(1_000_000) })
    expect(keysOf(await fast())).toEqual(['k'])
  }
  const revisions: string[] = []
  while (revisions.length < 8)
    revisions.push(...(await slow()).events.map(({ kv }) => kv?.mod_revision ?? ''))
  expect(revisions.join(' ')).toBe('2 3 4 5 6 7 8 9')
  expect(connection.log).toEqual({ streamCount: 1, starts: ['k 0', 'k 0', 'k 7'] })
})

test('a watch of a future revision blocks no progress, and receives no earlier event', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  await using connection = await connected(server.endpoint)
  const key = bytes('future')
  const idle = connection.watch({ key: bytes('idle') })
  const nextOfIdle = await start(idle)
  const future = await start(connection.watch({ key, start_revision: '4' }))
  await connection.kv.put({ key })
  await idle.requestProgress()
  expect((await nextOfIdle()).header?.revision).toBe('2')
  await connection.kv.put({ key })
  await connection.kv.put({ key })
  expect((await future()).events.map(({ kv }) => kv?.mod_revision)).toEqual(['4'])
})

test('a response that is too large ends only its own watch', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  await using connection = await connected(server.endpoint, { maxReceiveBytes: 1000 })
  const large = await watchKey(connection, 'large')
  const small = await watchKey(connection, 'small')
  const results = Promise.all([large(), small()])
  await connection.kv.put({ key: bytes('large'), value: Buffer.alloc(2000) })
  await connection.kv.put({ key: bytes('small') })
  const [refusal, change] = await results
  expect(refusal.cancel_reason).toContain('ResourceExhausted')
  expect(keysOf(change)).toEqual(['small'])
})

test('after the token has become invalid, new watches get a new stream', async () => {
  await using server = await startEmbedded({ storage: 'memory', config: { bcryptCost: 4 } })
  const user = { name: 'root', password: 'secret' }
  await using setup = await connected(server.endpoint)
  await setup.auth.userAdd(user)
  await setup.auth.userGrantRole({ user: 'root', role: 'root' })
  await setup.auth.authEnable()
  await using connection = await observed(server.endpoint, { user })
  const older = await watchKey(connection, 'k')
  await connection.auth.userChangePassword(user)
  const newer = await watchKey(connection, 'k')
  await connection.kv.put({ key: bytes('k') })
  expect([await older(), await newer()].map(keysOf)).toEqual([['k'], ['k']])
  expect(connection.log.streamCount).toBe(2)
})
