// Tests the report of `tsctl top` on running servers. scripts/check/top.ts checks a slow disk and
// a flood of writes in real time, with separate processes.
import { describe, expect, test } from 'vitest'
import { parse as parseYaml } from 'yaml'
import type { Clock } from '../../../../src/platform/time/clock.js'
import { startCluster } from '../../../../src/sdk/test-server/cluster.js'
import { startServer } from '../../../../src/sdk/test-server/library.js'
import { run } from '../../../support/cli/run.js'
import { ignoreStalls } from '../../../support/clocks/stalls.js'
import { startServerWithDisk } from '../../../support/disks/slow-disk.js'
import { startCuttingProxy } from '../../../support/network/cutting-proxy.js'
import { tlsFixture } from '../../../support/network/tls-fixture.js'
import { eventually, withMember } from '../../../support/servers/cluster.js'
import { startEmbedded } from '../../../support/servers/embedded.js'
import { describeWithEtcd, startRealEtcd } from '../../../support/servers/real-etcd.js'
import { suiteServer } from '../../../support/servers/suite-server.js'
import { knownWriters, type Writer } from '../../../support/workloads/known-load.js'
import { createSteppedClock, idle, runSteppedTop } from './stepped-top.js'

ignoreStalls()

type Server = { readonly endpoint: string }

/** Writes one second of each writer, and waits until a watch has seen all of it. */
const writeSecond = (server: Server, writers: readonly Writer[]) => (): Promise<void> =>
  withMember(server, async ({ kv, watch }) => {
    const responses = watch({ key: Buffer.of(0), range_end: Buffer.of(0) })[Symbol.asyncIterator]()
    await responses.next()
    let count = 0
    for (const { perSecond, put } of writers) {
      const pairs = Array.from({ length: perSecond }, (_, index) => put(index))
      await Promise.all(
        pairs.map(([key, value]) => kv.put({ key: Buffer.from(key), value: Buffer.from(value) })),
      )
      count += perSecond
    }
    while (count > 0) count -= (await responses.next()).value.events.length
    await responses.return?.()
  })

const topJson = async (...args: Parameters<typeof runSteppedTop>) =>
  JSON.parse(await runSteppedTop([...args[0], '-w', 'json'], args[1]))

const problemsOf = (report: { findings: { problem: string }[] }): string[] =>
  report.findings.map(({ problem }) => problem)

const endpointFlag = ({ endpoint }: Server): string => `--endpoints=${endpoint}`

/** The second, idle second lets the last events arrive. It halves the rates. */
async function expectKnownLoad(server: Server): Promise<void> {
  const load = writeSecond(server, Object.values(knownWriters))
  const report = await topJson([endpointFlag(server)], [load, idle])
  expect(report.members).toMatchObject([{ isLeader: true, writesPerSecond: 117, quota: 2 ** 31 }])
  expect(report.prefixes.slice(0, 2)).toMatchObject([
    { prefix: '/reports/daily/', writesPerSecond: 2, bytesPerSecond: 240_032, keys: 2 },
    { prefix: '/apisix/routes/', writesPerSecond: 100, keys: 40, unchangedPercent: 80 },
  ])
  // Whether the machine's disk is slow is not the subject here.
  const problems = problemsOf(report).filter((problem) => !problem.startsWith('slow'))
  expect(problems).toEqual(['unchangedWrites', 'largeValues'])
}

test('a known load on the bundled server', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  await expectKnownLoad(server)
})

describeWithEtcd('etcd', () => {
  test('a known load, and calls without the comparisons of transactions as reads', async () => {
    await using etcd = await startRealEtcd()
    await expectKnownLoad(etcd)
    await expectCalls(etcd)
  })
})

async function expectCalls(server: Server): Promise<void> {
  const key = Buffer.from('k')
  const calls = () =>
    withMember(server, async ({ kv, lease }) => {
      await kv.put({ key, value: Buffer.alloc(50_000) })
      await kv.txn({ compare: [{ key, version: '0' }] })
      await Promise.all([kv.range({ key }), kv.range({ key }), lease.leaseGrant({ TTL: '60' })])
    })
  const report = await topJson(['/other', endpointFlag(server)], [calls])
  expect(report.members[0].readsPerSecond).toBe(2)
  expect(Math.floor(report.members[0].sentBytesPerSecond / 50_000)).toBe(2)
  const rates = report.calls.map((row: Record<string, unknown>) => [row.call, row.callsPerSecond])
  expect(Object.fromEntries(rates)).toMatchObject({ Range: 2, Put: 1, Txn: 1, LeaseGrant: 1 })
}

test('the calls of the bundled server are counted by kind', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  await expectCalls(server)
})

test('a report without findings says what it covers', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const text = await runSteppedTop(['/app', endpointFlag(server)], [idle])
  expect(text).toMatch(
    /^No findings\.\n\nExamined: writes to \/app, health, alarms, calls, .*quota\.\n/m,
  )
  expect(text).toMatch(
    /^Not measured: disk latency \(no disk write to measure\), quota forecast \(.* at least 5 s/m,
  )
})

test('a slow disk is named', async () => {
  const disk = { syncMs: 0 }
  await using server = await startServerWithDisk(disk)
  disk.syncMs = 40
  // Writers take turns, so each of these puts has its own fsync.
  const load = writeSecond(server, Array(6).fill({ ...knownWriters.noise, perSecond: 1 }))
  const text = await runSteppedTop([endpointFlag(server)], [load])
  disk.syncMs = 0
  expect(text).toMatch(/^Member a has a slow disk: the [\w ]+ of its fsync times is above \d+ ms/m)
})

describe('the formats', () => {
  const server = suiteServer()

  const hostile: Writer = { perSecond: 30, put: () => ['=a|<b>\x1b/k', 'v'] }
  const other: Writer = { perSecond: 1, put: () => ['/b/k', ''] }
  const report = (...flags: string[]): Promise<string> =>
    runSteppedTop([endpointFlag(server), ...flags], [writeSecond(server, [hostile, other]), idle])

  test.each([
    [['--limit=1'], /^"=a\|<b>\\x1b\/" +15 +150 B +1 +96% +\d+ B\n\(others\) +0\.5 +2 B +1 /m],
    [['-w', 'table'], /^\| default leader \| +0 \| +16 \|/m],
    [['-w', 'markdown'], /^\| unchangedWrites \| `"=a\\\|<b>\\x1b\/" gets writes that .*` \|/m],
    [['-w', 'jsonl'], /^\{"kind":"prefix","writesPerSecond":0.5,"prefix":"\/b\/",/m],
    [['-w', 'csv', '--columns=kind,writes'], /^kind,writes\n"member",\n"prefix",30\n"prefix",1\n/],
  ])('%j', async (flags, pattern) => {
    const text = await report(...flags)
    expect(text).toMatch(pattern)
    expect(text).not.toContain('\x1b')
  })

  test('the first line names the cluster', async () => {
    expect(await report()).toMatch(/^From .* \(2 s\) on 127\.0\.0\.1:\d+\n/)
  })

  test('yaml is one document', async () => {
    expect(parseYaml(await report('-w', 'yaml'))).toMatchObject({
      seconds: 2,
      prefixes: [{ prefix: '=a|<b>\x1b/' }, { prefix: '/b/' }],
    })
  })
})

test.each([
  [['a', 'b'], 128, '1 argument too many'],
  [['--depth=0'], 128, '--depth must be at least 1'],
  [['--for=0'], 1, 'must be more than 0'],
  [['--sort-by=size', '-w=table'], 4, '--sort-by also takes bytes, writes'],
  [['--for=1s', '--since=1h'], 128, '--for is for a running cluster'],
  [['--since=1h'], 128, 'specify one with --from'],
  [['-w', 'fields'], 4, 'fields not supported'],
  [['-w', 'csv', '--columns=nope'], 4, 'unknown column "nope"'],
])('%j is rejected without connecting', async (args, code, message) => {
  const result = await run(['top', ...args])
  expect(result).toMatchObject({ code, stderr: expect.stringContaining(message), dialled: [] })
})

describe('a partial report says what is missing', () => {
  test('when the watched follower dies', async () => {
    await using cluster = await startCluster()
    const leader = await cluster.leader()
    const [follower, other = leader] = cluster.members.filter((member) => member !== leader)
    const load = writeSecond(leader, [knownWriters.noise])
    const kill = async () => follower?.kill()
    // The leader is spared the watch, which moves to the other follower.
    const untilMoved = () =>
      eventually('the watch', async () => {
        const metrics = await fetch(`${other.endpoint}/metrics`, {
          headers: { connection: 'close' },
        })
        return /^etcd_debugging_mvcc_watcher_total 1$/m.test(await metrics.text()) || undefined
      })
    const untilApplied = () => withMember(other, ({ kv }) => kv.range({ key: Buffer.of(1) }))
    const seconds = [load, kill, untilMoved, load, untilApplied, idle, idle]
    const report = await topJson([endpointFlag(leader)], seconds)
    const missing = report.findings.filter(({ kind }: { kind: string }) => kind === 'missing')
    expect(missing).toMatchObject([
      { message: expect.stringMatching(`member ${follower?.name} are missing: .*cover 1 s$`) },
    ])
    const writes = report.prefixes.map((row: { writes: number }) => row.writes)
    expect(writes).toEqual([20, 20, 20])
  })

  test('when the member restarts', async () => {
    await using server = await startServerWithDisk({ syncMs: 0 })
    const load = writeSecond(server, [knownWriters.noise])
    const report = await topJson([endpointFlag(server)], [load, () => server.restart(), idle])
    expect(report.findings).toContainEqual(
      expect.objectContaining({ message: 'member a was restarted; its rates cover 2 s' }),
    )
    expect(report.members).toMatchObject([{ writesPerSecond: 15 }])
  })

  test('when the connection of the watch stalls', async () => {
    await using server = await startEmbedded({ storage: 'memory' })
    const target = { host: '127.0.0.1', port: Number(server.endpoint.split(':').at(-1)) }
    await using proxy = await startCuttingProxy({ target })
    const stepped = createSteppedClock()
    let isStalled = false
    const clock: Clock = {
      ...stepped,
      after: (ms, callback) => stepped.after(isStalled && ms === 2000 ? 1 : ms, callback),
    }
    const argv = ['top', '--for=1s', `--endpoints=127.0.0.1:${proxy.port}`]
    const running = run(argv, { connection: 'real', clock })
    await stepped.untilWaiting()
    proxy.stall()
    isStalled = true
    await stepped.step()
    const text = `${(await running).stdout}`
    expect(text).toContain('The watch connection is not responding')
    expect(text).not.toContain('No writes')
  })

  test('when there are no metrics', async () => {
    await using server = await startEmbedded({ storage: 'memory' })
    const flags = [endpointFlag(server), '--metrics-endpoints=http://127.0.0.1:1/metrics']
    const report = await topJson(flags, [writeSecond(server, [knownWriters.noise]), idle])
    expect([problemsOf(report), report.prefixes.length]).toEqual([['noMetrics'], 3])
    expect(report.members).toEqual([{ member: 'default', id: expect.any(String) }])
  })

  test('when the user may read one prefix', async () => {
    await using server = await startServer({ auth: { rootPassword: 'pw' } })
    const asRoot = async (line: string): Promise<void> => {
      const argv = [...line.split(' '), endpointFlag(server), '--user=root:pw']
      expect((await run(argv, { connection: 'real' })).code).toBe(0)
    }
    await asRoot('user add shop:pw')
    await asRoot('role add shop')
    await asRoot('role grant-permission shop read /shop/ --prefix')
    await asRoot('role grant-permission shop read /shop/cart/ --prefix')
    await asRoot('user grant-role shop shop')
    const write = async () => [await asRoot('put /shop/cart/a 1'), await asRoot('put /hr/a 1')]
    const top = (prefix: string) =>
      topJson([prefix, endpointFlag(server), '--user=shop:pw'], [write, idle])
    const prefixes = [{ prefix: '/shop/cart/', writes: 1 }]
    expect(await top('/shop')).toMatchObject({ prefixes, findings: [] })
    expect(await top('')).toMatchObject({
      prefixes,
      members: [{ writesPerSecond: 1 }],
      findings: [{ problem: 'partlyReadable', message: expect.stringMatching(/: \/shop\/$/) }],
    })
    expect(await top('/hr')).toMatchObject({
      prefixes: [],
      findings: [
        { problem: 'noWatch', message: expect.stringMatching(/may not read these keys$/) },
      ],
    })
  })
})

test('the metrics are read with the TLS settings of the connection', async () => {
  const config = {
    listenClientUrls: ['https://127.0.0.1:0'],
    certFile: tlsFixture('server.crt'),
    keyFile: tlsFixture('server.key'),
    trustedCaFile: tlsFixture('ca.crt'),
    clientCertAuth: true,
  }
  await using server = await startEmbedded({ storage: 'memory', config })
  const files = { cacert: 'ca.crt', cert: 'client.crt', key: 'client.key' }
  const flags = Object.entries(files).map(([flag, name]) => `--${flag}=${tlsFixture(name)}`)
  expect(await topJson([endpointFlag(server), ...flags], [idle])).toMatchObject({
    members: [{ writesPerSecond: 0 }],
    findings: [],
  })
})
