// Tests that the watches of a connection share a stream without disturbing each other.
import { expect, test } from 'vitest'
import type { Connection, ConnectOptions, Watch } from '../../../../src/connection/connect.js'
import { isCausedBySlowReader } from '../../../../src/connection/watch/live/slow-reader.js'
import { WatchRequest, WatchResponse } from '../../../../src/protocol/etcd/gen/rpc.js'
import { connected } from '../../../support/clients/connecting.js'
import { startEmbedded } from '../../../support/servers/embedded.js'

/** Opens a connection that counts streams and responses, and records where each watch starts. */
async function observed(endpoint: string, options: Partial<ConnectOptions> = {}) {
  const log = { streamCount: 0, responseCount: 0, starts: [] as string[] }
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
          const messages = stream[Symbol.asyncIterator]()
          stream[Symbol.asyncIterator] = () => ({
            async next() {
              const result = await messages.next()
              if (!result.done && WatchResponse.decode(result.value).watch_id !== '-1')
                log.responseCount++
              return result
            },
          })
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

const putMegabyte = ({ kv }: Connection) =>
  kv.put({ key: bytes('k'), value: Buffer.alloc(1024 * 1024) })

/** Reads until the watch has delivered the revision or was canceled, and returns the response. */
async function readUpTo(next: () => Promise<WatchResponse>, revision: number) {
  for (let expected = 2; ; ) {
    const response = await next()
    for (const { kv } of response.events) expect(kv?.mod_revision).toBe(String(expected++))
    if (response.canceled || expected > revision) return response
  }
}

test('slow readers delay no other, and are suspended only beyond the budget', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  await using connection = await observed(server.endpoint)
  const slow = await Promise.all([1, 2, 3, 4].map(() => watchKey(connection, 'k')))
  const fast = await watchKey(connection, 'k')
  for (let count = 0; count < 19; count++) {
    await putMegabyte(connection)
    expect(keysOf(await fast())).toEqual(['k'])
  }
  const [resumed = fast, compacted = fast] = slow
  expect((await readUpTo(resumed, 20)).canceled).toBe(false)
  expect(connection.log.starts.slice(5)).toEqual([expect.stringMatching(/^k 1[89]$/)])
  await connection.kv.compact({ revision: '20' })
  const last = await readUpTo(compacted, 20)
  expect([last.compact_revision, isCausedBySlowReader(last)]).toEqual(['20', true])
  expect(connection.log.streamCount).toBe(1)
})

test('the stream waits for its only reader, until another watch needs it', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  await using connection = await observed(server.endpoint)
  const watch = connection.watch({ key: bytes('k') })
  const slow = await start(watch)
  await watch.fetchServerBugs?.()
  for (let count = 0; count < 12; count++) await putMegabyte(connection)
  expect(connection.log.responseCount).toBe(5)
  await watchKey(connection, 'other')
  await connection.kv.compact({ revision: '13' })
  expect((await readUpTo(slow, 13)).canceled).toBe(false)
  expect(connection.log).toMatchObject({ streamCount: 1, starts: ['k 0', 'other 0'] })
})

test('a stream that waits for its only reader continues when that reads', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  await using connection = await observed(server.endpoint)
  const slow = await watchKey(connection, 'k')
  for (let count = 0; count < 8; count++) await putMegabyte(connection)
  await connection.kv.compact({ revision: '9' })
  expect((await readUpTo(slow, 9)).canceled).toBe(false)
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

const user = { name: 'root', password: 'secret' }

async function startWithAuth() {
  const server = await startEmbedded({ storage: 'memory', config: { bcryptCost: 4 } })
  await using setup = await connected(server.endpoint)
  await setup.auth.userAdd(user)
  await setup.auth.userGrantRole({ user: 'root', role: 'root' })
  await setup.auth.authEnable()
  return server
}

test.each(['is retired', 'rejects the replacement'])(
  'a watch of a future revision leaves a stream that %s',
  async (state) => {
    await using server = await startWithAuth()
    await using connection = await connected(server.endpoint, { user })
    const key = bytes('future')
    const idle = connection.watch({ key: bytes('idle') })
    const nextOfIdle = await start(idle)
    const future = (await start(connection.watch({ key, start_revision: '3' })))()
    await connection.auth.userChangePassword(user)
    if (state === 'is retired') await watchKey(connection, 'other')
    await connection.kv.put({ key })
    await idle.requestProgress()
    expect((await nextOfIdle()).header?.revision).toBe('2')
    await connection.kv.put({ key })
    expect((await future).events.map(({ kv }) => kv?.mod_revision)).toEqual(['3'])
  },
)

test('after the token has become invalid, new watches get a new stream', async () => {
  await using server = await startWithAuth()
  await using connection = await observed(server.endpoint, { user })
  const older = await watchKey(connection, 'k')
  await connection.auth.userChangePassword(user)
  const newer = await watchKey(connection, 'k')
  await connection.kv.put({ key: bytes('k') })
  expect([await older(), await newer()].map(keysOf)).toEqual([['k'], ['k']])
  expect(connection.log.streamCount).toBe(2)
})
