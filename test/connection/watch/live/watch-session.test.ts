// Tests how a watch handles a server that disconnects, rejects it, fragments its responses or
// compacts its history.
import { expect, test } from 'vitest'
import type { Watch } from '../../../../src/connection/connect.js'
import {
  AuthenticateResponse,
  type DeepPartial,
  RangeRequest,
  RangeResponse,
  StatusResponse,
  WatchRequest,
  WatchResponse,
} from '../../../../src/protocol/etcd/gen/rpc.js'
import type { ServerStream } from '../../../../src/protocol/grpc/server/server.js'
import { connected, onManualClock } from '../../../support/clients/connecting.js'
import { loopbackTurn } from '../../../support/network/loopback-turn.js'
import {
  respondInOrder,
  startFakeServer,
  status,
  untilAborted,
} from '../../../support/servers/fake-server.js'

const key = Buffer.from('k')
const created = (revision: string) => ({ header: { revision }, created: true })
const events = (...revisions: string[]) =>
  revisions.map((mod_revision) => ({ kv: { key, mod_revision } }))

type PartialResponse = DeepPartial<WatchResponse>
type Script = (
  send: (response: PartialResponse) => Promise<void>,
  stream: ServerStream,
  /** Returns the next request that the client sends after its create request. */
  nextRequest: () => Promise<WatchRequest>,
) => Promise<void>

/**
 * Starts a server that runs the next script for each new stream. `creates` records the create
 * request of each stream.
 */
const startWatchServer = (...scripts: readonly Script[]) => startVersion('3.7.0', ...scripts)

async function startVersion(version: string, ...scripts: readonly Script[]) {
  const creates: WatchRequest['create_request'][] = []
  let turn = 0
  const token = AuthenticateResponse.encode(AuthenticateResponse.fromPartial({ token: 't' }))
  const server = await startFakeServer({
    unary: {
      'Auth/Authenticate': respondInOrder(token.finish()),
      // The cluster is at revision 4. Its history is unreadable, which is inconclusive.
      'KV/Range': (request) => {
        if (RangeRequest.decode(request).revision !== '0') throw status('unimplemented', 'history')
        return RangeResponse.encode(
          RangeResponse.fromPartial({ header: { revision: '4' } }),
        ).finish()
      },
      'Maintenance/Status': respondInOrder(
        StatusResponse.encode(StatusResponse.fromPartial({ version })).finish(),
      ),
    },
    streams: {
      'Watch/Watch': async (stream) => {
        const script = scripts[turn++]
        const messages = stream[Symbol.asyncIterator]()
        const nextRequest = async (): Promise<WatchRequest> => {
          const { value, done } = await messages.next()
          return done ? {} : WatchRequest.decode(value)
        }
        creates.push((await nextRequest()).create_request)
        const send = (response: PartialResponse) =>
          stream.write(WatchResponse.encode(WatchResponse.fromPartial(response)).finish())
        await script?.(send, stream, nextRequest)
      },
    },
  })
  return Object.assign(server, { creates })
}

/** Returns summaries of the next `count` responses of `watch`. */
async function take(watch: Watch, count: number): Promise<string[]> {
  const responses: string[] = []
  for await (const response of watch) {
    responses.push(summary(response))
    if (responses.length === count) break
  }
  return responses
}

function summary({ created, canceled, cancel_reason, events, header }: WatchResponse): string {
  if (canceled) return `canceled ${cancel_reason}`
  if (created) return 'created'
  if (events.length === 0) return `progress ${header?.revision}`
  return events.map(({ kv }) => kv?.mod_revision).join(' ')
}

const lost = status('unavailable', 'connection lost')
const failStream = () => Promise.reject(lost)

test('resumes after the last event, not after the revision in the header', async () => {
  await using server = await startWatchServer(
    async (send) => {
      await send(created('5000'))
      await send({ header: { revision: '5000' }, events: events('3', '7') })
      await failStream()
    },
    async (send, stream) => {
      await send(created('5000'))
      await send({ header: { revision: '5000' }, events: events('9') })
      await untilAborted(stream)
    },
  )
  await using connection = await connected(server.endpoint)
  const watch = connection.watch({ key, start_revision: '2' })
  expect(await take(watch, 3)).toEqual(['created', '3 7', '9'])
  expect(server.creates.map((create) => create?.start_revision)).toEqual(['2', '8'])
})

test('a watch without a start revision resumes after the revision at which it was created', async () => {
  await using server = await startWatchServer(
    async (send) => {
      await send(created('41'))
      await failStream()
    },
    async (send, stream) => {
      await send(created('60'))
      await send({ header: { revision: '60' }, events: events('42') })
      await untilAborted(stream)
    },
  )
  await using connection = await connected(server.endpoint)
  expect(await take(connection.watch({ key }), 2)).toEqual(['created', '42'])
  expect(server.creates.map((create) => create?.start_revision)).toEqual(['0', '42'])
})

test('a progress notification for the watcher advances the resume revision, but one for the stream does not', async () => {
  await using server = await startWatchServer(
    async (send) => {
      await send(created('10'))
      await send({ header: { revision: '20' }, watch_id: '0' })
      await send({ header: { revision: '90' }, watch_id: '-1' })
      await failStream()
    },
    async (send, stream) => {
      await send(created('90'))
      await send({ header: { revision: '90' }, events: events('21') })
      await untilAborted(stream)
    },
  )
  await using connection = await connected(server.endpoint)
  const watch = connection.watch({ key, start_revision: '5', progress_notify: true })
  expect(await take(watch, 3)).toEqual(['created', 'progress 20', '21'])
  expect(server.creates.map((create) => create?.start_revision)).toEqual(['5', '21'])
})

test('an idle watch requests progress and resumes after the reported revision', async () => {
  let revision = ''
  await using server = await startWatchServer(
    async (send, _stream, nextRequest) => {
      await send(created('10'))
      while ((await nextRequest()).progress_request !== undefined && revision !== '40') {
        await send({ header: { revision }, watch_id: '-1' })
      }
      await failStream()
    },
    (_send, stream) => untilAborted(stream),
  )
  const { connection, clock } = await onManualClock(server.endpoint, { keepaliveTimeMs: 0 })
  await using _closing = connection
  const watch = connection.watch({ key })
  const responses = watch[Symbol.asyncIterator]()
  const next = async () => summary((await responses.next()).value)
  expect(await next()).toBe('created')
  for (revision of ['20', '30']) {
    // The watch sends its own progress request here. It precedes the explicit one, so it has been
    // served once that one has.
    clock.advance(1000)
    do await watch.requestProgress()
    while ((await next()) !== `progress ${revision}`)
  }
  revision = '40'
  const finished = responses.next()
  clock.advance(60_000)
  while (server.creates.length < 2) {
    clock.advance(10)
    await loopbackTurn()
  }
  expect(server.creates.map((create) => create?.start_revision)).toEqual(['0', '31'])
  await connection.close()
  await finished
})

test('a progress notification never lowers a start revision that is in the future', async () => {
  await using server = await startWatchServer(
    async (send) => {
      await send(created('10'))
      await send({ header: { revision: '12' } })
      await failStream()
    },
    async (send, stream) => {
      await send(created('12'))
      await send({ header: { revision: '100' }, events: events('100') })
      await untilAborted(stream)
    },
  )
  await using connection = await connected(server.endpoint)
  const watch = connection.watch({ key, start_revision: '100', progress_notify: true })
  expect(await take(watch, 2)).toEqual(['created', '100'])
  expect(server.creates.map((create) => create?.start_revision)).toEqual(['100', '100'])
})

test('an old server’s progress does not move the position, however late it is repeated', async () => {
  let isCut = false
  await using server = await startVersion(
    '3.4.23',
    async (send, _stream, nextRequest) => {
      await send(created('10'))
      while ((await nextRequest()).progress_request !== undefined && !isCut)
        await send({ header: { revision: '90' }, watch_id: '-1' })
      await failStream()
    },
    (_send, stream) => untilAborted(stream),
  )
  const { connection, clock } = await onManualClock(server.endpoint, { keepaliveTimeMs: 0 })
  await using _closing = connection
  const watch = connection.watch({ key })
  const responses = watch[Symbol.asyncIterator]()
  await responses.next()
  for (let count = 0; count < 5; count++) {
    clock.advance(1000)
    await watch.requestProgress()
    await responses.next()
  }
  isCut = true
  const finished = responses.next()
  await watch.requestProgress()
  while (server.creates.length < 2) {
    clock.advance(10)
    await loopbackTurn()
  }
  expect(server.creates.map((create) => create?.start_revision)).toEqual(['0', '11'])
  await connection.close()
  await finished
})

test('the start revision in a proxy’s header is not taken for the cluster’s', async () => {
  await using server = await startWatchServer(
    async (send) => {
      await send(created('5'))
      await failStream()
    },
    async (send, stream) => {
      await send(created('4'))
      await send({ events: events('5') })
      await untilAborted(stream)
    },
  )
  await using connection = await connected(server.endpoint)
  const watch = connection.watch({ key, start_revision: '5' }, { baseline: { revision: 4n } })
  expect(await take(watch, 2)).toEqual(['created', '5'])
})

test('drops events that are repeated or precede the start revision', async () => {
  await using server = await startWatchServer(async (send, stream) => {
    await send(created('2'))
    for (const revisions of [['3'], ['4', '5', '6'], ['5', '6'], ['6', '7']])
      await send({ events: events(...revisions) })
    await untilAborted(stream)
  })
  await using connection = await connected(server.endpoint)
  const watch = connection.watch({ key, start_revision: '5' })
  expect(await take(watch, 3)).toEqual(['created', '5 6', '7'])
})

test('joins fragments, and requests an incomplete response again', async () => {
  await using server = await startWatchServer(
    async (send) => {
      await send(created('10'))
      await send({ fragment: true, events: events('3', '4') })
      await send({ fragment: true, events: events('4') })
      await send({ events: events('5') })
      await send({ fragment: true, events: events('6') })
      await failStream()
    },
    async (send, stream) => {
      await send(created('10'))
      await send({ events: events('6', '7') })
      await untilAborted(stream)
    },
  )
  await using connection = await connected(server.endpoint)
  const watch = connection.watch({ key, start_revision: '1', fragment: true })
  expect(await take(watch, 3)).toEqual(['created', '3 4 4 5', '6 7'])
  expect(server.creates.map((create) => create?.start_revision)).toEqual(['1', '6'])
})

test('a compaction response ends the watch', async () => {
  await using server = await startWatchServer(async (send, stream) => {
    await send(created('10'))
    await send({ canceled: true, compact_revision: '8' })
    await untilAborted(stream)
  })
  await using connection = await connected(server.endpoint)
  const responses: WatchResponse[] = []
  for await (const response of connection.watch({ key, start_revision: '1' }))
    responses.push(response)
  expect(responses.map(({ compact_revision }) => compact_revision)).toEqual(['0', '8'])
})

test('a rejected watch yields a single response', async () => {
  const cancel_reason = 'mvcc: watcher range is empty'
  await using server = await startWatchServer(async (send, stream) => {
    await send({ watch_id: '-1', created: true, canceled: true, cancel_reason })
    await untilAborted(stream)
  })
  await using connection = await connected(server.endpoint)
  expect(await take(connection.watch({ key }), 9)).toEqual([`canceled ${cancel_reason}`])
})

test.each([
  ['unavailable', 'etcdserver: no leader', 'etcdserver: no leader'],
  [
    'unimplemented',
    'unknown service etcdserverpb.Watch',
    'rpc error: code = Unimplemented desc = unknown service etcdserverpb.Watch',
  ],
] as const)('%s %s ends the watch with a canceled response', async (code, text, reason) => {
  await using server = await startWatchServer(() => Promise.reject(status(code, text)))
  await using connection = await connected(server.endpoint)
  expect(await take(connection.watch({ key }), 9)).toEqual([`canceled ${reason}`])
})

test('renews a rejected token and continues', async () => {
  const cancel_reason = 'rpc error: code = Unauthenticated desc = etcdserver: invalid auth token'
  await using server = await startWatchServer(
    (send) => send({ watch_id: '-1', created: true, canceled: true, cancel_reason }),
    async (send, stream) => {
      await send(created('10'))
      await untilAborted(stream)
    },
  )
  const user = { name: 'root', password: 'secret' }
  await using connection = await connected(server.endpoint, { user })
  expect(await take(connection.watch({ key }), 1)).toEqual(['created'])
})

test('with waitsForLeader, continues once there is a leader', async () => {
  const noLeader = status('unavailable', 'etcdserver: no leader')
  await using server = await startWatchServer(
    () => Promise.reject(noLeader),
    async (send, stream) => {
      await send(created('10'))
      await untilAborted(stream)
    },
  )
  await using connection = await connected(server.endpoint)
  expect(await take(connection.watch({ key }, { waitsForLeader: true }), 1)).toEqual(['created'])
})

test('sends the metadata that makes the server end the stream when it has no leader', async () => {
  await using server = await startWatchServer(async (send, stream) => {
    await send(created('10'))
    await untilAborted(stream)
  })
  await using connection = await connected(server.endpoint)
  await take(connection.watch({ key }), 1)
  expect(server.calls[0]?.metadata).toMatchObject({
    hasleader: 'true',
    'client-api-version': '3.7',
  })
})

test('an early progress request is sent as soon as the watcher exists', async () => {
  await using server = await startWatchServer(async (send, stream, nextRequest) => {
    await send(created('10'))
    const { progress_request } = await nextRequest()
    if (progress_request) await send({ header: { revision: '11' }, watch_id: '-1' })
    await untilAborted(stream)
  })
  await using connection = await connected(server.endpoint)
  const watch = connection.watch({ key })
  await watch.requestProgress()
  expect(await take(watch, 2)).toEqual(['created', 'progress 11'])
})

test('a progress request is sent on the current stream after a reconnect', async () => {
  await using server = await startWatchServer(
    async (send) => {
      await send(created('10'))
      await send({ events: events('11') })
      await failStream()
    },
    async (send, stream, nextRequest) => {
      await send(created('10'))
      await send({ events: events('12') })
      const { progress_request } = await nextRequest()
      if (progress_request) await send({ header: { revision: '12' }, watch_id: '-1' })
      await untilAborted(stream)
    },
  )
  await using connection = await connected(server.endpoint)
  const watch = connection.watch({ key })
  const responses: string[] = []
  for await (const response of watch) {
    responses.push(summary(response))
    if (responses.at(-1) === '12') await watch.requestProgress()
    if (responses.at(-1) === 'progress 12') break
  }
  expect(responses).toEqual(['created', '11', '12', 'progress 12'])
})

test('an abort ends the watch without an error, even while no server is reachable', async () => {
  const server = await startFakeServer({})
  await server[Symbol.asyncDispose]()
  await using connection = await connected(server.endpoint)
  const controller = new AbortController()
  const responses = take(connection.watch({ key }, { signal: controller.signal }), 1)
  controller.abort()
  expect(await responses).toEqual([])
})

test('breaking out of the loop ends the stream on the server', async () => {
  let onClientGone = (): void => {}
  const finished = new Promise<void>((resolve) => {
    onClientGone = resolve
  })
  await using server = await startWatchServer(async (send, stream) => {
    await send(created('10'))
    await untilAborted(stream)
    onClientGone()
  })
  await using connection = await connected(server.endpoint)
  await take(connection.watch({ key }), 1)
  await finished
})

test('takes received events without waiting, and leaves the end to the iterator', async () => {
  let onSent = (): void => {}
  const sent = new Promise<void>((resolve) => {
    onSent = resolve
  })
  await using server = await startWatchServer(async (send, stream) => {
    await send(created('1'))
    for (const revision of ['2', '3', '4'])
      await send({ header: { revision }, events: events(revision) })
    await send({ canceled: true, cancel_reason: 'the end' })
    onSent()
    await untilAborted(stream.signal)
  })
  await using connection = await connected(server.endpoint)
  const watch = connection.watch({ key })
  const steps: string[][] = []
  for await (const response of watch) {
    await sent
    // Its response follows those of the watch on the same connection.
    await connection.kv.range({ key })
    const step = [summary(response)]
    for (let next = watch.takeEvents?.(); next; next = watch.takeEvents?.())
      step.push(summary(next))
    steps.push(step)
  }
  expect(steps).toEqual([['created', '2', '3', '4'], ['canceled the end']])
})
