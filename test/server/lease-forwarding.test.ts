// Tests the connections over which a follower forwards single lease requests. The leader is a plain
// HTTP server that counts those connections and requests, and refuses batches as etcd does.
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import http from 'node:http'
import https from 'node:https'
import type { AddressInfo, Socket } from 'node:net'
import path from 'node:path'
import type { TLSSocket } from 'node:tls'
import { expect, onTestFinished, test } from 'vitest'
import { systemClock } from '../../src/platform/time/clock.js'
import { LeaseKeepAliveResponse } from '../../src/protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../src/protocol/etcd/rpc-errors.js'
import { LeaderLeases } from '../../src/server/leader-leases.js'
import type { PeerTls, PeerTlsSource } from '../../src/server/peer/peer-url.js'
import { renewalBatchPath } from '../../src/server/peer/renewal-batch.js'
import { connectionsMax, newConnectionsMax } from '../../src/server/peer/request-queue.js'
import { Lessor } from '../../src/storage/lease/lessor.js'
import { createManualClock } from '../support/clocks/manual-clock.js'
import { eventually } from '../support/servers/cluster.js'

const ttlSeconds = 60
const caller = new AbortController()

const pem = (name: string): string =>
  readFileSync(path.join(import.meta.dirname, '../../fixtures/tls/members', name), 'latin1')
const tlsOf = (name: string) => ({
  ca: pem('ca.crt'),
  cert: pem(`${name}.crt`),
  key: pem('key.pem'),
})

type Respond = (response: http.ServerResponse) => void

const sendTtl: Respond = (response) => {
  const message = LeaseKeepAliveResponse.fromPartial({ TTL: String(ttlSeconds) })
  response.end(LeaseKeepAliveResponse.encode(message).finish())
}
const hang: Respond = () => {}
const reset: Respond = (response) => response.destroy()

async function startLeader(respond: Respond, { isTls = false } = {}) {
  const server = isTls
    ? https.createServer({ ...tlsOf('two'), requestCert: true })
    : http.createServer()
  const leader = { url: '', respond, requestCount: 0, sockets: [] as Socket[] }
  server.keepAliveTimeout = 0
  server.on('request', (request, response) => {
    if (request.url === renewalBatchPath) return void response.writeHead(404).end()
    if (!leader.sockets.includes(request.socket)) leader.sockets.push(request.socket)
    leader.requestCount++
    request.resume().on('end', () => leader.respond(response))
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => {
    server.close()
    server.closeAllConnections()
  })
  leader.url = `${isTls ? 'https' : 'http'}://127.0.0.1:${(server.address() as AddressInfo).port}`
  return leader
}

type Leader = Awaited<ReturnType<typeof startLeader>>

/** The members have the IDs 1, 2, ..., and the first one is the leader. */
function createFollower(urlsOfMembers: string[][], tls: PeerTlsSource = {}) {
  const node = { leader: 1n, linearizable: async () => {} }
  const leases = new LeaderLeases({
    memberId: 9n,
    lessor: new Lessor({ clock: createManualClock(), minTtlSeconds: 1, deleteKeys: () => {} }),
    store: { revision: 1 },
    writeCheckpoint: undefined,
    membership: {
      member(id) {
        const peerUrls = urlsOfMembers[Number(id) - 1] ?? []
        return { id, peerUrls, isLearner: false, name: '', clientUrls: [] }
      },
    },
    node,
    clock: systemClock,
    requestTimeoutMs: 600_000,
    electionTimeoutMs: 600_000,
    peerRequestOptions: { tls },
  })
  onTestFinished(() => leases.close())
  const renew = (count = 1, client = caller) =>
    Promise.all(Array.from({ length: count }, () => leases.renew(7n, client)))
  return { leases, node, renew }
}

const waitForRequests = (leader: Leader, count: number) =>
  eventually(`${count} requests`, async () => leader.requestCount >= count || undefined)

const waitForDisconnection = ({ sockets }: Leader) =>
  eventually('no connections', async () => sockets.every(({ destroyed }) => destroyed) || undefined)

test('renewals and TTL queries share a connection, for which the TLS files are read once', async () => {
  const leader = await startLeader(sendTtl, { isTls: true })
  let readCount = 0
  const { leases, renew } = createFollower([[leader.url]], () => {
    readCount++
    return tlsOf('one')
  })
  for (let i = 0; i < 3; i++) expect(await renew()).toEqual([ttlSeconds])
  leader.respond = (response) => response.writeHead(404).end('lease not found\n')
  for (let i = 0; i < 3; i++) expect(await leases.timeToLive(7n, false, caller)).toBeUndefined()
  expect(leader.sockets).toHaveLength(1)
  // The other connection is that of the refused batch.
  expect(readCount).toBe(2)
})

test('a burst opens a bounded number of connections', async () => {
  // Responding only when no further request can be sent makes the pool grow as far as it may.
  const held: http.ServerResponse[] = []
  let expectedCount = newConnectionsMax
  const leader = await startLeader((response) => {
    if (held.push(response) < expectedCount) return
    if (expectedCount === connectionsMax) leader.respond = sendTtl
    expectedCount += newConnectionsMax
    for (const response of held.splice(0)) sendTtl(response)
  })
  const count = (connectionsMax * connectionsMax) / newConnectionsMax / 2 + 3 * connectionsMax
  expect(await createFollower([[leader.url]]).renew(count)).toEqual(Array(count).fill(ttlSeconds))
  expect(leader.sockets).toHaveLength(connectionsMax)
})

test('one failure on a stale connection discards all idle connections', async () => {
  const leader = await startLeader(sendTtl)
  const { renew } = createFollower([[leader.url]])
  await renew(newConnectionsMax)
  const stale = new Set<Socket | null>(leader.sockets)
  expect(stale.size).toBe(newConnectionsMax)
  leader.requestCount = 0
  leader.respond = (response) => (stale.has(response.socket) ? reset : sendTtl)(response)
  expect(await renew()).toEqual([ttlSeconds])
  expect(leader.requestCount).toBe(2)
})

test('a URL of the leader that has failed is not tried first again', async () => {
  const broken = await startLeader(reset)
  const working = await startLeader(sendTtl)
  const { renew } = createFollower([[broken.url, working.url]])
  for (let i = 0; i < 3; i++) expect(await renew()).toEqual([ttlSeconds])
  expect(broken.requestCount).toBe(1)
})

test('the requests to a leader that hangs move to its successor', async () => {
  const previous = await startLeader(hang)
  const next = await startLeader(sendTtl)
  const { node, renew } = createFollower([[previous.url], [next.url]])
  const renewals = renew(10)
  await waitForRequests(previous, newConnectionsMax)
  node.leader = 2n
  expect(await renew()).toEqual([ttlSeconds])
  expect(await renewals).toEqual(Array(10).fill(ttlSeconds))
  await waitForDisconnection(previous)
  expect(previous.sockets).toHaveLength(newConnectionsMax)
})

test('a request that is canceled while it waits for a connection is not sent', async () => {
  const leader = await startLeader(sendTtl)
  const client = new AbortController()
  const { renew } = createFollower([[leader.url]])
  await renew()
  const renewals = renew(10, client)
  client.abort()
  await renewals
  // The first renewal has left an idle connection.
  expect(leader.requestCount).toBe(1 + 1 + newConnectionsMax)
})

test('closing fails the requests to a leader that hangs, and leaves no connection', async () => {
  const leader = await startLeader(hang)
  const { leases, renew } = createFollower([[leader.url]])
  const failures = Array.from({ length: 10 }, () =>
    expect(renew()).rejects.toEqual(new EtcdError('stopped')),
  )
  await waitForRequests(leader, newConnectionsMax)
  leases.close()
  await Promise.all(failures)
  await waitForDisconnection(leader)
  expect(leader.sockets).toHaveLength(newConnectionsMax)
})

test('each new connection presents the current certificate and checks that of the leader', async () => {
  const presentedNames: unknown[] = []
  const respondAndClose: Respond = (response) => {
    presentedNames.push((response.socket as TLSSocket).getPeerCertificate().subject.CN)
    sendTtl(response.setHeader('Connection', 'close'))
  }
  const leader = await startLeader(respondAndClose, { isTls: true })
  let tls: PeerTls = tlsOf('one')
  const { renew } = createFollower([[leader.url]], () => tls)
  await renew()
  tls = tlsOf('stranger')
  await renew()
  const client = new AbortController()
  const problem = () => {
    client.abort()
    return 'revoked'
  }
  tls = { ...tls, problem }
  expect(await renew(1, client)).toEqual([undefined])
  expect(presentedNames).toEqual(['one', 'stranger'])
})
