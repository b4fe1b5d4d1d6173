// Compares the responses of our peer port with those of a real etcd: status, headers and body.
// Where etcd drops the connection or panics, our server returns an error.
import http from 'node:http'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { MessageType } from '../../../src/protocol/etcd/gen/raft.js'
import { LeaseKeepAliveRequest } from '../../../src/protocol/etcd/gen/rpc.js'
import { hexId } from '../../../src/protocol/etcd/ids.js'
import { EtcdError } from '../../../src/protocol/etcd/rpc-errors.js'
import { fetchPeerHashKv, getMembers, renewLease } from '../../../src/server/peer/client.js'
import { encodeFramed, encodeMessage } from '../../../src/server/peer/message-stream.js'
import type { PeerHandlers } from '../../../src/server/peer/transport.js'
import {
  installedClusterVersion,
  installedVersion,
  isEtcdSince,
} from '../../support/servers/etcd-version.js'
import {
  describeWithEtcd,
  freePorts,
  type RealEtcd,
  startRealEtcd,
} from '../../support/servers/real-etcd.js'
import { clusterId, raftMessage, startTestMember, type TestMember, until } from './test-members.js'

interface PeerRequest {
  method: string
  path: string
  headers?: Record<string, string>
  body?: Uint8Array | string
}

interface PeerResponse {
  status: number
  headers: Record<string, string>
  body: string
}

/**
 * Sends a request and returns the response, or undefined if the connection breaks. Does not wait
 * for the endless body of a stream.
 */
function send(
  port: number,
  { method, path, headers = {}, body }: PeerRequest,
): Promise<PeerResponse | undefined> {
  return new Promise((resolve) => {
    const length = body === undefined ? {} : { 'Content-Length': String(Buffer.byteLength(body)) }
    const all = { ...headers, ...length }
    const to = { host: '127.0.0.1', port, method, path, headers: all, agent: keepAlive }
    const request = http.request(to)
    request.on('error', () => resolve(undefined))
    request.on('response', (response) => {
      const isEndless = response.statusCode === 200 && path.startsWith('/raft/stream/')
      let text = ''
      const done = () => {
        resolve({
          status: response.statusCode ?? 0,
          headers: headersByName(response.rawHeaders),
          body: text,
        })
      }
      if (isEndless) {
        done()
        response.on('error', () => {})
        request.destroy()
        return
      }
      response.on('data', (chunk: Buffer) => {
        text += chunk.toString('latin1')
      })
      response.on('end', done)
      response.on('error', () => resolve(undefined))
    })
    request.end(body)
  })
}

const keepAlive = new http.Agent({ keepAlive: true })
afterAll(() => keepAlive.destroy())

/** Converts raw headers to an object, keeping the case of the names and omitting `Date`. */
function headersByName(raw: readonly string[]): Record<string, string> {
  const headers: Record<string, string> = {}
  for (let i = 0; i + 1 < raw.length; i += 2) headers[raw[i] ?? ''] = raw[i + 1] ?? ''
  const { Date: _, ...rest } = headers
  return rest
}

const versions = { 'X-Server-Version': '3.4.23', 'X-Min-Cluster-Version': '3.0.0' }

const reportedVersions = { etcdserver: installedVersion, etcdcluster: installedClusterVersion }
const storageVersion = isEtcdSince('3.6') ? installedClusterVersion : ''

describeWithEtcd('the peer port, compared with a real etcd,', () => {
  const state = {
    etcd: undefined as RealEtcd | undefined,
    end: undefined as TestMember | undefined,
  }
  let peerPort = 0
  let own = { id: 0n, clusterId: 0n, learner: 0n, removed: 0n }
  let leaseId = ''

  beforeAll(async () => {
    const [port = 0] = await freePorts(1)
    peerPort = port
    const url = `http://127.0.0.1:${port}`
    const flags = [
      `--listen-peer-urls=${url}`,
      `--initial-advertise-peer-urls=${url}`,
      `--initial-cluster=default=${url}`,
    ]
    const etcd = await startRealEtcd({ flags })
    state.etcd = etcd
    const add = (peer: string) => [
      'member',
      'add',
      'x',
      '--learner',
      `--peer-urls=http://127.0.0.1:${peer}`,
    ]
    const changeMembers = async (args: string[]) => {
      // Without a linearizable read between two changes, etcd 3.4 can drop the second.
      await etcd.etcdctl(['get', 'k'])
      await etcd.etcdctl(args)
    }
    await changeMembers(add('1'))
    const first = await getMembers([url], { timeoutMs: 60_000 })
    const removed = first.members.find(({ isLearner }) => isLearner)?.id ?? 0n
    await changeMembers(['member', 'remove', hexId(removed)])
    await changeMembers(add('2'))
    await etcd.etcdctl(['put', 'k', 'v'])
    leaseId = /lease (\w+)/.exec(await etcd.etcdctl(['lease', 'grant', '600']))?.[1] ?? ''
    const { clusterId, members } = await getMembers([url], { timeoutMs: 60_000 })
    const id = members.find(({ isLearner }) => !isLearner)?.id ?? 0n
    const learner = members.find(({ isLearner }) => isLearner)?.id ?? 0n
    own = { id, clusterId, learner, removed }
    const hash = await fetchPeerHashKv(url, 0)
    const handlers: Partial<PeerHandlers> = {
      isRemoved: (other) => other === removed,
      members: () => members,
      version: () => ({ ...reportedVersions, storage: storageVersion }),
      async promote(other) {
        throw new EtcdError(
          other === learner
            ? 'learnerNotReady'
            : other === id
              ? 'memberNotLearner'
              : 'memberNotFound',
        )
      },
      renewLease: async (lease) => (lease === BigInt(`0x${leaseId}`) ? 600 : undefined),
      leaseTimeToLive: async () => undefined,
      async hashKv(revision) {
        if (revision > hash.revision) throw new EtcdError('futureRevision')
        return hash
      },
    }
    state.end = await startTestMember({ id, handlers, parts: { clusterId } })
    state.end.transport.addPeer(learner, ['http://127.0.0.1:2'])
  })

  afterAll(async () => {
    await state.end?.transport.close()
    await state.etcd?.[Symbol.asyncDispose]()
  })

  async function expectSame(request: PeerRequest): Promise<PeerResponse> {
    const real = await send(peerPort, request)
    const ours = await send(state.end?.port ?? 0, request)
    // Our server closes the connection when it rejects a snapshot, because the rest of the body may
    // be long.
    const closesConnection = request.method === 'POST' && request.path === '/raft/snapshot'
    const headers = { ...real?.headers, ...(closesConnection ? { Connection: 'close' } : {}) }
    expect(ours).toEqual({ ...real, headers })
    if (real === undefined) throw new Error('etcd did not answer')
    return real
  }

  test.each([
    '/raft',
    '/raft/snapshot',
    '/raft/stream/message/1',
    '/members',
    '/members/promote/1',
    '/members/hashkv',
    '/version',
    '/leases',
    '/leases/internal',
  ])('rejects DELETE %s with 405', async (path) => {
    expect((await expectSame({ method: 'DELETE', path })).status).toBe(405)
  })

  test.each(['/', '/members/', '/raft/xx', '/version/', '/health'])(
    'returns 404 for %s',
    async (path) => {
      expect((await expectSame({ method: 'GET', path })).status).toBe(404)
    },
  )

  test.each([
    [{}, 412],
    [{ 'X-Server-Version': '3.4.23' }, 404],
    [{ 'X-Min-Cluster-Version': '3.0.0' }, 412],
    [{ 'X-Server-Version': '2.3.0', 'X-Min-Cluster-Version': '2.3.0' }, 412],
    [
      { 'X-Server-Version': '3.7.1', 'X-Min-Cluster-Version': '3.5.0' },
      isEtcdSince('3.5') ? 404 : 412,
    ],
    [{ 'X-Server-Version': '4.0.0', 'X-Min-Cluster-Version': '3.9.0' }, 412],
    [{ 'X-Server-Version': '4.0.0', 'X-Min-Cluster-Version': '3.0.0' }, 404],
    [{ 'X-Server-Version': '3.7.1', 'X-Min-Cluster-Version': '3.0.0' }, 404],
  ])('checks version compatibility: %j', async (headers, status) => {
    const all = { ...headers, 'X-Etcd-Cluster-ID': hexId(own.clusterId) }
    const path = '/raft/stream/message/77'
    expect((await expectSame({ method: 'GET', path, headers: all })).status).toBe(status)
  })

  test('rejects requests from another cluster', async () => {
    const headers = { ...versions, 'X-Etcd-Cluster-ID': '1' }
    for (const [method, path] of [
      ['GET', '/raft/stream/message/77'],
      ['POST', '/raft'],
      ['POST', '/raft/snapshot'],
    ] as const) {
      const { status, body } = await expectSame({ method, path, headers })
      expect([status, body]).toEqual([412, 'cluster ID mismatch\n'])
    }
  })

  test.each([
    ['GET', '/raft/stream/msgappv2/77', 404, 'invalid path\n'],
    ['GET', '/raft/stream/message', 404, 'invalid path\n'],
    ['GET', '/raft/stream/message/x', 404, 'invalid from\n'],
    ['GET', '/raft/stream/message/77', 404, 'error sender not found\n'],
    ['GET', '/raft/stream/message/REMOVED', 410, 'removed member\n'],
    ['GET', '/raft/stream/message/LEARNER', 412, 'to field mismatch\n'],
  ])('rejects the stream request %s %s', async (method, pathTemplate, status, text) => {
    const path = pathTemplate
      .replace('REMOVED', hexId(own.removed))
      .replace('LEARNER', hexId(own.learner))
    const headers = {
      ...versions,
      'X-Etcd-Cluster-ID': hexId(own.clusterId),
      'X-Raft-To': '1',
    }
    const { status: actualStatus, body } = await expectSame({ method, path, headers })
    expect([actualStatus, body]).toEqual([status, text])
  })

  test.each(['message', 'msgapp'])('opens a %s stream for a member', async (kind) => {
    const path = `/raft/stream/${kind}/${hexId(own.learner)}`
    const ids = {
      'X-Etcd-Cluster-ID': hexId(own.clusterId),
      'X-Raft-To': hexId(own.id),
    }
    const { status } = await expectSame({ method: 'GET', path, headers: { ...versions, ...ids } })
    expect(status).toBe(200)
  })

  test('accepts a valid message and rejects a malformed one', async () => {
    const headers = { ...versions, 'X-Etcd-Cluster-ID': hexId(own.clusterId) }
    const to = { method: 'POST', path: '/raft', headers }
    const message = raftMessage({
      type: MessageType.MsgHeartbeatResp,
      from: own.learner,
      to: own.id,
    })
    expect((await expectSame({ ...to, body: encodeMessage(message) })).status).toBe(204)
    expect((await expectSame({ ...to, body: Buffer.from('ffff', 'hex') })).status).toBe(400)
  })

  test('rejects a snapshot with the wrong message type', async () => {
    const headers = { ...versions, 'X-Etcd-Cluster-ID': hexId(own.clusterId) }
    const body = Buffer.concat(encodeFramed(raftMessage({ from: own.learner, to: own.id })))
    const { status, body: text } = await expectSame({
      method: 'POST',
      path: '/raft/snapshot',
      headers,
      body,
    })
    expect([status, text]).toEqual([400, 'wrong raft message type\n'])
  })

  test('reports its members and its version', async () => {
    expect((await expectSame({ method: 'GET', path: '/members' })).body).toMatch(
      /^\[\{"id":\d+,.*\}\]\n$/,
    )
    const real = await send(peerPort, { method: 'GET', path: '/version' })
    const ours = await send(state.end?.port ?? 0, { method: 'GET', path: '/version' })
    expect(ours?.body).toBe(JSON.stringify({ ...reportedVersions, storage: storageVersion }))
    // Since etcd 3.6 the response also includes the storage version.
    expect(real?.body).toBe(isEtcdSince('3.6') ? ours?.body : JSON.stringify(reportedVersions))
    expect(ours?.headers['Content-Type']).toBe(real?.headers['Content-Type'])
  })

  test('responds to a liveness probe', async () => {
    const [real, ours] = await Promise.all(
      [peerPort, state.end?.port ?? 0].map((port) =>
        send(port, { method: 'GET', path: '/raft/probing' }),
      ),
    )
    const { 'Content-Length': realLength, ...realHeaders } = real?.headers ?? {}
    const { 'Content-Length': ourLength, ...ourHeaders } = ours?.headers ?? {}
    expect(ourHeaders).toEqual(realHeaders)
    const form = /^\{"OK":true,"Now":"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d+Z"\}\n$/
    expect(real?.body).toMatch(form)
    expect(ours?.body).toMatch(form)
    expect([realLength, ourLength]).toEqual([String(real?.body.length), String(ours?.body.length)])
  })

  test.each([
    ['abc', 404],
    ['99999999999999999999', 404],
    ['77', 404],
    ['OWN', 412],
    ['LEARNER', 412],
  ])('does not promote %s', async (text, status) => {
    const id = text.replace('OWN', String(own.id)).replace('LEARNER', String(own.learner))
    const path = `/members/promote/${id}`
    expect((await expectSame({ method: 'POST', path })).status).toBe(status)
  })

  test('renews an existing lease and rejects other renewals', async () => {
    const renew = (id: bigint) => LeaseKeepAliveRequest.encode({ ID: String(id) }).finish()
    const to = { method: 'POST', path: '/leases' }
    expect((await expectSame({ ...to, body: renew(BigInt(`0x${leaseId}`)) })).status).toBe(200)
    expect((await expectSame({ ...to, body: renew(77n) })).status).toBe(404)
    expect((await expectSame({ ...to, body: Buffer.from('ff', 'hex') })).status).toBe(400)
    expect(await renewLease(`http://127.0.0.1:${peerPort}`, BigInt(`0x${leaseId}`))).toBe(600)
  })

  test('returns the hash at an existing revision and rejects other hash requests', async () => {
    const to = { method: 'GET', path: '/members/hashkv' }
    expect((await expectSame({ ...to, body: '{"revision":2}' })).body).toMatch(/"hash":\d+/)
    expect((await expectSame({ ...to, body: '{}' })).status).toBe(200)
    expect((await expectSame({ ...to, body: '{"revision":99}' })).status).toBe(400)
    expect((await expectSame({ ...to, body: 'nonsense' })).status).toBe(400)
  })
})

describe('our peer port', () => {
  const headers = { ...versions, 'X-Etcd-Cluster-ID': hexId(clusterId) }

  test.each(['3.4', 'new', '3.4.23.1', '', '9'.repeat(400)])(
    'rejects the malformed version %s',
    async (version) => {
      await using member = await startTestMember({ id: 1n })
      const all = { ...headers, 'X-Server-Version': version }
      const request = { method: 'POST', path: '/raft', headers: all }
      expect((await send(member.port, request))?.status).toBe(412)
    },
  )

  test('rejects a snapshot for another member without storing it', async () => {
    const receiveSnapshot = () => Promise.reject(new Error('it was stored'))
    await using member = await startTestMember({ id: 1n, handlers: { receiveSnapshot } })
    const message = encodeMessage(raftMessage({ type: MessageType.MsgSnap, from: 2n, to: 9n }))
    const length = Buffer.alloc(8)
    length.writeBigUInt64BE(BigInt(message.length))
    const body = Buffer.concat([length, message])
    expect(
      await send(member.port, { method: 'POST', path: '/raft/snapshot', headers, body }),
    ).toMatchObject({ status: 500, body: 'error processing raft message\n' })
  })

  test('returns 403 only to a removed member', async () => {
    await using member = await startTestMember({
      id: 1n,
      handlers: { isRemoved: (id) => id === 3n },
    })
    const post = (message: { from: bigint; to: bigint }) =>
      send(member.port, {
        method: 'POST',
        path: '/raft',
        headers,
        body: encodeMessage(raftMessage(message)),
      })
    expect(await post({ from: 3n, to: 1n })).toMatchObject({
      status: 403,
      body: '{"message":"cannot process message from removed member"}',
    })
    expect(await post({ from: 2n, to: 9n })).toMatchObject({ status: 500 })
    expect(await post({ from: 2n, to: 1n })).toMatchObject({ status: 204 })
    expect(member.received.map(({ from }) => from)).toEqual([2n])
  })

  test('limits the number of unknown peers that it remembers', async () => {
    await using member = await startTestMember({ id: 1n })
    for (let id = 2; id < 80; id++) {
      const unknownPeer = { 'X-Server-From': id.toString(16), 'X-PeerURLs': 'http://127.0.0.1:1' }
      const path = `/raft/stream/message/${id.toString(16)}`
      await send(member.port, { method: 'GET', path, headers: { ...headers, ...unknownPeer } })
    }
    // Sending to a remembered peer is attempted, so it is reported as unreachable.
    member.transport.send([raftMessage({ from: 1n, to: 2n }), raftMessage({ from: 1n, to: 79n })])
    member.transport.send([raftMessage({ from: 1n, to: 65n })])
    await until(() => [2n, 65n].every((id) => member.unreachable.includes(id)))
    expect(member.unreachable).not.toContain(79n)
  })

  test('reports that no downgrade is enabled', async () => {
    await using member = await startTestMember({ id: 1n })
    expect(await send(member.port, { method: 'GET', path: '/downgrade/enabled' })).toMatchObject({
      status: 200,
      body: 'false',
    })
  })
})
