// Tests a watch whose create request gets no response on a new stream, while reads succeed.
import { expect, test } from 'vitest'
import {
  AuthenticateResponse,
  MemberListResponse,
  WatchResponse,
} from '../../../../src/protocol/etcd/gen/rpc.js'
import { onManualClock } from '../../../support/clients/connecting.js'
import { createManualClock } from '../../../support/clocks/manual-clock.js'
import { loopbackTurn } from '../../../support/network/loopback-turn.js'
import { startFakeServer, status, untilAborted } from '../../../support/servers/fake-server.js'

const user = { name: 'root', password: 'pw' }
const token = AuthenticateResponse.encode(AuthenticateResponse.fromPartial({ token: 'a.b.c' }))
const created = WatchResponse.encode(WatchResponse.fromPartial({ created: true })).finish()

interface Setting {
  readonly isProxy: boolean
  readonly hasLogin: boolean
  /** The number of streams that never respond. Without it, each responds after `delayMs`. */
  readonly silentCount?: number
  readonly delayMs?: number
  readonly failedLookupCount?: number
}

/** Returns the watch's first result, and the number of streams that it has opened. */
async function watchFor(setting: Setting): Promise<{ result: unknown; streamCount: number }> {
  let { failedLookupCount = 0 } = setting
  let streamCount = 0
  const list = { members: [{ name: 'a' }], ...(!setting.isProxy && { header: { revision: '1' } }) }
  await using server = await startFakeServer({
    clock: createManualClock(),
    unary: {
      'Auth/Authenticate': () => token.finish(),
      'KV/Range': () => Buffer.alloc(0),
      'Cluster/MemberList'() {
        if (failedLookupCount-- > 0) throw status('deadlineExceeded', 'context deadline exceeded')
        return MemberListResponse.encode(MemberListResponse.fromPartial(list)).finish()
      },
    },
    streams: {
      async 'Watch/Watch'(stream) {
        const { silentCount, delayMs = 0 } = setting
        streamCount++
        if (silentCount === undefined) clock.after(delayMs, () => void stream.write(created))
        else if (streamCount > silentCount) await stream.write(created)
        await untilAborted(stream)
      },
    },
  })
  // The server acknowledges pings on its clock, which stands still.
  const options = { keepaliveTimeMs: 0, ...(setting.hasLogin && { user }) }
  const opened = await onManualClock(server.endpoint, options)
  const { clock } = opened
  await using connection = opened.connection
  let result: unknown = 'no result'
  const responses = connection.watch({ key: Buffer.from('k') })[Symbol.asyncIterator]()
  responses.next().then(
    ({ value }) => (result = value?.created ? 'created' : value),
    (error) => (result = error.message),
  )
  for (let ms = 0; ms < 200_000 && result === 'no result'; ms += 100) {
    await loopbackTurn()
    clock.advance(100)
  }
  return { result, streamCount }
}

test.each([0, 1])('grpc-proxy is named, also after %i failed lookups', async (count) => {
  const setting = { isProxy: true, hasLogin: true, silentCount: Number.POSITIVE_INFINITY }
  const { result } = await watchFor({ ...setting, failedLookupCount: count })
  expect(result).toMatch(/grpc-proxy serves reads but creates no watch/)
})

test('the watch starts if grpc-proxy responds on a second stream', async () => {
  const setting = { isProxy: true, hasLogin: true, silentCount: 1 }
  expect(await watchFor(setting)).toEqual({ result: 'created', streamCount: 2 })
})

test.each([
  { isProxy: false, hasLogin: true, delayMs: 50_000 },
  { isProxy: true, hasLogin: false, delayMs: 50_000 },
  { isProxy: true, hasLogin: true, delayMs: 25_000 },
])('a slow stream is kept with %j', async (setting) => {
  expect(await watchFor(setting)).toEqual({ result: 'created', streamCount: 1 })
})
