// Tests the checks of `doctor` that read the members' metrics.
import http from 'node:http'
import { expect, test } from 'vitest'
import { type Clock, systemClock } from '../../../../src/platform/time/clock.js'
import { startCluster } from '../../../../src/sdk/test-server/cluster.js'
import { startServer } from '../../../../src/sdk/test-server/library.js'
import { histogramText } from '../../../health/metrics/sample-metrics.js'
import { run } from '../../../support/cli/run.js'
import { withContexts } from '../../../support/cli/with-contexts.js'
import { ignoreStalls } from '../../../support/clocks/stalls.js'
import { startServerWithDisk } from '../../../support/disks/slow-disk.js'
import { startEmbedded } from '../../../support/servers/embedded.js'
import { describeWithEtcd, startRealEtcd } from '../../../support/servers/real-etcd.js'
import { ScenarioResources } from '../../../support/situations/scenario-resources.js'

ignoreStalls()

interface Row {
  step: string
  problem?: string
  seen: string
  remedy?: string
}

/** Durations seem ten times shorter, so that a busy machine causes no slow read or write. */
const slowClock: Clock = { ...systemClock, now: () => systemClock.now() / 10 }

async function doctor(args: readonly string[], clock = systemClock) {
  const argv = ['doctor', '-w', 'json', '--timeout=30s', ...args]
  const { code, stdout } = await run(argv, { connection: 'real', clock })
  const rows: Row[] = JSON.parse(`${stdout}`)
  return { code, rows, step: (name: string) => rows.find(({ step }) => step === name) }
}

test('a disk is named while it is slow, even if nothing else is written', async () => {
  const disk = { syncMs: 0 }
  await using server = await startServerWithDisk(disk)
  const flags = [`--endpoints=${server.endpoint}`]
  disk.syncMs = 40
  expect((await doctor(flags)).step('disk')).toMatchObject({
    problem: 'slowDisk',
    seen: expect.stringMatching(
      /^member a has a slow disk: .* above \d+ ms \(warning threshold: \d+ ms; /,
    ),
    remedy: expect.stringContaining('SSD'),
  })
  disk.syncMs = 0
  expect((await doctor([...flags, '--all'])).step('disk')).toMatchObject({ result: 'ok' })
})

test('a disk is not measured if the context forbids the test write', async () => {
  await using server = await startServerWithDisk({ syncMs: 0 })
  using contexts = await withContexts(
    `contexts: { ro: { endpoints: ['${server.endpoint}'], readOnly: true } }`,
  )
  const args = ['doctor', '--context=ro', '--timeout=30s', '--for=1ms', '--strict']
  const clock = { ...systemClock, now: () => systemClock.now() / 100 }
  const options = { connection: 'real', clock, terminal: { columns: 200 } } as const
  const { code, stdout } = await contexts.run([...args, '--color=never'], options)
  expect(`${stdout}`).toMatch(/^unknown +disk +a: not measured .* allows no test write/m)
  expect(`${stdout}`).toMatch(/^Not measured: write, disk/m)
  expect(code).toBe(0)
  const piped = await contexts.run(args.slice(0, 3), { connection: 'real' })
  expect(piped.stderr).toMatch(/^not measured: disk .* allows no test write/)
})

test('a member that never syncs is shown as not measured, without a warning', async () => {
  await using server = await startEmbedded({ config: { unsafeNoFsync: true } })
  const args = ['doctor', `--endpoints=${server.endpoint}`, '--timeout=30s', '--color=never']
  const { stdout } = await run(args, { connection: 'real', terminal: { columns: 200 } })
  expect(`${stdout}`).toMatch(/^unknown +disk .*no disk write.*^Not measured: disk$/ms)
  const piped = await run(args, { connection: 'real' })
  expect([piped.stderr, `${piped.stdout}`]).toEqual(['', expect.not.stringMatching(/^ok +disk/m)])
})

test('a pipe gets the checks that passed only on request', async () => {
  await using server = await startServer()
  const flags = [`--endpoints=${server.endpoint}`]
  expect((await doctor(flags)).step('watchers')).toBeUndefined()
  expect((await doctor([...flags, '--all'])).step('watchers')).toBeDefined()
  const { code, step } = await doctor([...flags, '--metrics-endpoints=127.0.0.1:1'])
  expect([code, step('disk')?.seen]).toEqual([0, expect.stringContaining('no metrics (nothing')])
})

test('--strict with --for fails if a disk could not be measured', async () => {
  await using server = await startServer()
  const flags = [`--endpoints=${server.endpoint}`, '--metrics-endpoints=127.0.0.1:1', '--strict']
  const clock = { ...systemClock, now: () => systemClock.now() / 200 }
  const codes = [await doctor(flags, clock), await doctor([...flags, '--for=1ms'], clock)]
  expect(codes.map(({ code }) => code)).toEqual([0, 1])
})

test('the uptime of a member does not depend on the local clock', async () => {
  await using server = await startServer()
  const clock = { ...systemClock, wall: () => systemClock.wall() + 30 * 86_400_000 }
  const { step } = await doctor([`--endpoints=${server.endpoint}`, '--all'], clock)
  expect(step('elections')?.seen).toMatch(/ in \d+ (seconds?|minutes)$/)
})

test('elections, peers and watchers are warnings, which --strict counts with --for', async () => {
  await using resources = new ScenarioResources()
  const cluster = resources.own(await startCluster())
  const [first, second] = cluster.members
  await cluster.leader()
  const metricsOf = async (endpoint = ''): Promise<string> =>
    (await fetch(`${endpoint}/metrics`, { headers: { connection: 'close' } })).text()
  const [, peerId] = /server_id="(\w+)"/.exec(await metricsOf(second?.endpoint)) ?? []
  const [idLine] = /^etcd_server_id.*/m.exec(await metricsOf(first?.endpoint)) ?? []
  const text = [
    idLine,
    `process_start_time_seconds ${Date.now() / 1000 - 600}`,
    'etcd_server_leader_changes_seen_total 12',
    'etcd_debugging_mvcc_slow_watcher_total 3',
    histogramText('etcd_network_peer_round_trip_time_seconds', { 512: 20 }, `To="${peerId}",`),
  ].join('\n')
  const metrics = await resources.listening(http.createServer((_, response) => response.end(text)))
  const flags = [`--endpoints=${first?.endpoint}`, `--metrics-endpoints=${metrics}`, '--strict']
  const measured = await doctor([...flags, '--for=1ms'], slowClock)
  expect(measured.rows.filter(({ problem }) => problem !== undefined)).toMatchObject([
    { problem: 'slowPeer', seen: expect.stringMatching(`to ${second?.name}: .* above 256 ms`) },
    { problem: 'frequentElections', seen: expect.stringMatching(/12 leader changes in 1\d min/) },
    { problem: 'slowWatchers', seen: expect.stringContaining('the writes: 3') },
  ])
  expect(measured.code).toBe(1)
  // Without slow watchers, no time is spent on confirming them.
  const calmText = text.replace('watcher_total 3', 'watcher_total 0')
  const calm = await resources.listening(http.createServer((_, response) => response.end(calmText)))
  const unmeasured = await doctor([...flags, `--metrics-endpoints=${calm}`], slowClock)
  expect([unmeasured.code, unmeasured.step('peers')?.problem]).toEqual([0, 'slowPeer'])
})

test.each([-3, 1.8e19])('a count of %d slow watchers is no finding', async (count) => {
  await using resources = new ScenarioResources()
  const endpoint = await resources.startHealthyServer()
  const response = await fetch(`${endpoint}/metrics`, { headers: { connection: 'close' } })
  const text = (await response.text()).replace(/^(\w+slow_watcher_total) 0/m, `$1 ${count}`)
  const metrics = await resources.listening(http.createServer((_, reply) => reply.end(text)))
  const { step } = await doctor([`--endpoints=${endpoint}`, `--metrics-endpoints=${metrics}`])
  expect(step('watchers')).toMatchObject({
    result: 'ok',
    seen: expect.stringMatching(/missing or invalid/),
  })
})

describeWithEtcd('etcd', () => {
  test('has its quota checked, although its status may not report one', async () => {
    await using etcd = await startRealEtcd({ flags: ['--quota-backend-bytes=50000000'] })
    const { step } = await doctor([`--endpoints=${etcd.endpoint}`])
    expect(step('quota')?.seen).toMatch(/ of 50 MB, 0%$/)
  })
})
