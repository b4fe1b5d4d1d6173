// Tests `reachMember`, and the commands that address members, through a tunnel, a TCP balancer and
// an HTTP/2 proxy.
import http2 from 'node:http2'
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { connect } from '../../src/connection/connect.js'
import { type MemberTarget, reachMember } from '../../src/connection/reach-member.js'
import { systemRandom } from '../../src/platform/random.js'
import { systemClock } from '../../src/platform/time/clock.js'
import type { Member } from '../../src/protocol/etcd/gen/rpc.js'
import { createTsctl } from '../support/cli/tsctl.js'
import { ignoreStalls } from '../support/clocks/stalls.js'
import { frozenClock } from '../support/clocks/timeout-clocks.js'
import { listen, startTcpBalancer } from '../support/network/balancers.js'
import { freePorts } from '../support/network/free-ports.js'
import { suiteResource } from '../support/runner/suite-resource.js'
import { eventually, waitForLeader, withMember } from '../support/servers/cluster.js'
import { createEmbeddedCluster } from '../support/servers/embedded-cluster.js'

ignoreStalls()

const cluster = suiteResource(() =>
  createEmbeddedCluster({
    programs: ['tsctl', 'tsctl', 'tsctl'],
    flags: ['--heartbeat-interval=20', '--election-timeout=200'],
  }),
)
/** The members in the order of `cluster.endpoints`. Nothing listens at their advertised URLs. */
let members: Member[]

beforeAll(async () => {
  const ports = await freePorts(3)
  const initial = `--initial-cluster=${cluster.initialCluster()}`
  await Promise.all(
    cluster.members.map((member, at) =>
      member.start([initial, `--advertise-client-urls=http://127.0.0.1:${ports[at]}`]),
    ),
  )
  const leader = await waitForLeader(cluster.members)
  members = await eventually('the URLs of all members', async () => {
    const list = await withMember(leader, (it) => it.cluster.memberList({ linearizable: true }))
    const isPublished = list.members.every(({ clientURLs }) => clientURLs.length > 0)
    return isPublished ? list.members.sort((a, b) => a.name.localeCompare(b.name)) : undefined
  })
})

const endpointOf = (at: number): string => cluster.endpoints[at % 3] ?? ''
const idOf = (at: number): string => members[at]?.ID ?? ''
const ignore = (): void => {}

/** Sends each connection to the next of the members `positions`. */
async function startBalancer(positions = [0, 1, 2], port = 0) {
  const balancer = await startTcpBalancer(positions.map(endpointOf), { port })
  onTestFinished(() => balancer[Symbol.asyncDispose]())
  return balancer
}

/** Sends each call to the next member, and records the methods. */
async function startProxy() {
  const upstreams = cluster.endpoints.map((it) => http2.connect(`http://${it}`).on('error', ignore))
  onTestFinished(() => {
    for (const upstream of upstreams) upstream.destroy()
  })
  const methods: string[] = []
  const server = http2.createServer().on('stream', (stream, headers) => {
    const index = methods.push(headers[':path']?.split('/').at(-1) ?? '')
    const call = upstreams[index % 3]?.request(headers).on('error', ignore)
    if (call === undefined) return
    let trailers = {}
    stream.on('error', ignore).on('wantTrailers', () => stream.sendTrailers(trailers))
    stream.pipe(call).on('trailers', (received) => (trailers = received))
    call.on('response', (response, flags) => {
      if (stream.destroyed) return
      const endStream = (flags & http2.constants.NGHTTP2_FLAG_END_STREAM) !== 0
      stream.respond(response, { endStream, waitForTrailers: !endStream })
      if (!endStream) call.pipe(stream)
    })
  })
  server.on('connection', (socket) => socket.setNoDelay().on('error', ignore))
  const listener = await listen(server)
  onTestFinished(() => listener[Symbol.asyncDispose]())
  return { ...listener, methods }
}

/** Makes the advertised URLs lead to their members. */
const openAdvertisedUrls = () =>
  Promise.all(
    members.map(({ clientURLs: [url = ''] }, at) => startBalancer([at], Number(new URL(url).port))),
  )

describe('reachMember', () => {
  const options = {
    dialTimeoutMs: 0,
    keepaliveTimeMs: 0,
    keepaliveTimeoutMs: 0,
    maxSendBytes: 0,
    maxReceiveBytes: 0,
    tls: { insecureSkipVerify: false, insecureTransport: true },
  }

  /** Reaches the second member, which advertises `url` if that is given. */
  async function reach({ url, ...target }: Partial<MemberTarget> & { url?: string }) {
    const member = { ID: idOf(1), clientURLs: url ? [url] : (members[1]?.clientURLs ?? []) }
    const clock = systemClock
    const reached = await reachMember(
      { member, members, endpoints: [], ...target },
      {
        open: (overrides) =>
          connect({ endpoints: [], ...options, ...overrides }, { clock, random: systemRandom }),
        clock,
        timeoutMs: 60_000,
      },
    )
    onTestFinished(() => reached.connection.close())
    const identify = async () => (await reached.connection.maintenance.status()).header?.member_id
    return { endpoint: reached.endpoint, id: await identify(), identify }
  }

  test('prefers the advertised URL', async () => {
    const { endpoint, methods } = await startProxy()
    const url = endpointOf(1)
    expect(await reach({ url, endpoints: [endpoint] })).toMatchObject({
      endpoint: url,
      id: idOf(1),
    })
    expect(methods).toEqual([])
  })

  test('finds the member behind a TCP balancer, and does not reconnect to another', async () => {
    const { endpoint, disconnect } = await startBalancer([0, 2, 0, 2, 0, 1])
    const reached = await reach({ endpoints: [endpoint] })
    expect(reached).toMatchObject({ endpoint, id: idOf(1) })
    disconnect()
    await expect(reached.identify()).rejects.toThrow('the connection to this server was lost')
  })

  test('refuses an HTTP/2 proxy, also if all members advertise it', async () => {
    const { endpoint } = await startProxy()
    const refusal = { code: 'noRoute', isBehindProxy: true }
    await expect(reach({ endpoints: [endpoint] })).rejects.toMatchObject(refusal)
    const sharing = members.map(({ ID }) => ({ ID, clientURLs: [endpoint] }))
    await expect(reach({ url: endpoint, members: sharing })).rejects.toMatchObject(refusal)
  })

  test('does not accept another member or cluster at the advertised URL', async () => {
    const refusal = /^another server responds at /
    await expect(reach({ url: endpointOf(0) })).rejects.toThrow(refusal)
    await expect(reach({ url: endpointOf(1), clusterId: '7' })).rejects.toThrow(refusal)
    expect((await reach({ url: endpointOf(0), endpoints: [endpointOf(1)] })).id).toBe(idOf(1))
  })

  test('uses the given endpoint for the only member, whose IDs another cluster may have', async () => {
    const [advertised, given] = [await startBalancer([1]), await startBalancer([1])]
    const target = { members: members.slice(1, 2), endpoints: [given.endpoint] }
    const reached = await reach({ url: advertised.endpoint, ...target })
    advertised.disconnect()
    expect([reached.endpoint, await reached.identify()]).toEqual([advertised.endpoint, idOf(1)])
  })
})

const tsctl = createTsctl()

const status = 'status --timeout=60s -w csv --columns health'

describe('through a tunnel to one member', () => {
  test('status and doctor do not take the others for down', async () => {
    const { code, stdout, stderr } = await tsctl(status, { server: endpointOf(0) })
    expect([code, stdout.match(/healthy|not checked|no answer/g)]).toEqual([
      1,
      ['healthy', 'not checked', 'not checked'],
    ])
    expect(stderr).toContain('ssh -D 1080')
    const doctor = await tsctl('doctor', { server: endpointOf(0) })
    expect(doctor.stdout + doctor.stderr).toMatch(/^warning .*m2 was not checked: .*--proxy-url/m)
    expect(doctor.stdout + doctor.stderr).not.toMatch(/member replace|restart/)
  })

  test('a timeout is not blamed on a lost quorum', async () => {
    // Only the command may time out, and not the short probes that explain its error.
    const line = 'get k --limit=1 --command-timeout=0s'
    const { stderr } = await tsctl(line, { server: endpointOf(0), clock: frozenClock })
    expect(stderr).toContain('the cluster is reachable, but did not respond in time')
    expect(stderr).toContain('context deadline exceeded')
    expect(stderr).not.toContain('quorum')
  })

  test.each(['', ' --skip-unreachable'])('defrag --cluster%s names the route', async (flag) => {
    const { code, stdout, stderr } = await tsctl(`defrag --cluster${flag}`, {
      server: endpointOf(0),
    })
    expect([code, stdout.match(/\[.*\]/g)]).toEqual([1, [`[${endpointOf(0)}]`]])
    expect(stderr.match(/^Failed .*not reachable from here.*--proxy-url/gm)).toHaveLength(2)
  })
})

test('finds every member behind a TCP balancer', async () => {
  const { endpoint } = await startBalancer()
  expect((await tsctl(status, { server: endpoint })).code).toBe(0)
  const { stdout } = await tsctl('endpoint status --cluster -w fields', { server: endpoint })
  const ids = [...stdout.matchAll(/"MemberID" : (\d+)/g)].map(([, id]) => id)
  expect(ids.sort()).toEqual(members.map(({ ID }) => ID).sort())
})

test('doctor names each member behind a TCP balancer, and what it cannot measure', async () => {
  const { endpoint } = await startBalancer()
  const { stdout } = await tsctl('doctor --all --timeout=60s', { server: endpoint })
  const named = stdout.match(/(?<=^ok +quota .*member )m\d/gm)
  expect(named?.sort()).toEqual(members.map(({ name }) => name))
  expect(stdout.match(/ clock .* is behind a load balancer$/gm)).toHaveLength(2)
  expect(stdout).toMatch(/ clock .*in sync/)
})

describe('through an HTTP/2 proxy', () => {
  test('defrag --rolling uses the advertised URLs, and refuses without them', async () => {
    const { endpoint, methods } = await startProxy()
    const refused = await tsctl('defrag --cluster --rolling', { server: endpoint })
    expect(refused.stderr).toMatch(/was not checked: .* is a proxy that chooses a member/)
    await openAdvertisedUrls()
    expect((await tsctl('defrag --cluster --rolling', { server: endpoint })).code).toBe(0)
    expect(methods).not.toContain('Defragment')
  })

  test('move-leader reaches the leader', async () => {
    const { endpoint } = await startProxy()
    await openAdvertisedUrls()
    const leader = await waitForLeader(cluster.members)
    const successor = cluster.members.find((it) => it !== leader)
    expect((await tsctl(`move-leader ${successor?.name}`, { server: endpoint })).code).toBe(0)
    expect(await waitForLeader(cluster.members)).toBe(successor)
  })
})
