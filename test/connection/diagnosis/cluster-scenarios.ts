// This module defines the failure scenarios that arise after a server is reached: users, the
// database and clocks. Scenarios that depend on etcd's responses also run against a real etcd.

import { systemFiles } from '../../../src/platform/files/files.js'
import { type Clock, systemClock } from '../../../src/platform/time/clock.js'
import {
  AlarmResponse,
  type DeepPartial,
  MemberListResponse,
  RangeResponse,
  StatusResponse,
} from '../../../src/protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../../src/protocol/etcd/rpc-errors.js'
import { startServer } from '../../../src/sdk/test-server/library.js'
import { run } from '../../support/cli/run.js'
import { connected } from '../../support/clients/connecting.js'
import { fillingFiles } from '../../support/disks/filling-files.js'
import { eventually, startProcessCluster, withMember } from '../../support/servers/cluster.js'
import { startEmbedded } from '../../support/servers/embedded.js'
import { startFakeServer } from '../../support/servers/fake-server.js'
import { needsEtcd, startRealEtcd } from '../../support/servers/real-etcd.js'
import type { ScenarioResources } from '../../support/situations/scenario-resources.js'
import { endpointFlags, type Scenario, type ScenarioSetup } from './scenario.js'

interface RunningServer {
  readonly endpoint: string
}

/** Starts a server, optionally with a backend quota in bytes. */
type StartServer = (resources: ScenarioResources, quotaBytes?: number) => Promise<RunningServer>

const startBundled: StartServer = async (resources, quotaBytes) =>
  resources.own(await startServer(quotaBytes === undefined ? {} : { limits: { quotaBytes } }))

const startEtcd: StartServer = async (resources, quotaBytes) => {
  const quota = quotaBytes === undefined ? [] : [`--quota-backend-bytes=${quotaBytes}`]
  return resources.own(await startRealEtcd({ flags: ['--bcrypt-cost=4', ...quota] }))
}

/** Runs the command lines in order and ignores their exit codes, because the last one may fail. */
async function runCommands(endpoint: string, ...lines: readonly string[]): Promise<void> {
  for (const line of lines) {
    await run([...line.split(' '), `--endpoints=${endpoint}`], { connection: 'real' })
  }
}

const withUser = (
  start: StartServer,
  flags: readonly string[],
  more: Partial<ScenarioSetup> = {},
) => {
  return async (resources: ScenarioResources): Promise<ScenarioSetup> => {
    const { endpoint } = await start(resources)
    await runCommands(
      endpoint,
      ...['user add root:pw', 'user grant-role root root', 'user add alice:secret'],
      ...['role add app', 'user grant-role alice app', 'user add carol:secret'],
      ...['user add dave:secret', 'user grant-role dave root', 'auth enable'],
    )
    return { flags: [...endpointFlags(endpoint), ...flags], ...more }
  }
}

/** Returns two copies of a scenario: one for the bundled server and one for a real etcd. */
const onBothServers = (
  scenario: Omit<Scenario, 'setUp'>,
  setUp: (start: StartServer) => Scenario['setUp'],
) => [
  { ...scenario, setUp: setUp(startBundled) },
  {
    ...scenario,
    name: `${scenario.name}, at etcd`,
    needs: needsEtcd,
    setUp: setUp(startEtcd),
  },
]

/** Overwrites one key until its history takes `bytes` bytes. */
async function fillHistory(endpoint: string, bytes: number): Promise<void> {
  await using connection = await connected(endpoint)
  const value = Buffer.alloc(1_000_000, 'x')
  // The last puts may fail because the quota is exceeded.
  const puts = Array.from({ length: Math.ceil(bytes / value.length) }, () =>
    connection.kv.put({ key: Buffer.from('large'), value }),
  )
  await Promise.allSettled(puts)
}

const errorOf = (call: Promise<unknown>): Promise<Error | undefined> =>
  call.then(
    () => undefined,
    (error: Error) => error,
  )

/** The status of a healthy member. Each scenario overrides some fields. */
const healthyStatus: DeepPartial<StatusResponse> = {
  header: { member_id: '1', revision: '5' },
  version: '3.6.4',
  dbSize: '1000000',
  dbSizeInUse: '900000',
  dbSizeQuota: '2147483648',
  leader: '1',
  raftIndex: '9',
  raftTerm: '2',
}

interface FakeMemberOptions {
  readonly status?: DeepPartial<StatusResponse>
  readonly alarm?: 1 | 2
}

/**
 * Starts a fake member with the given status, for states that take too long to produce on a real
 * one.
 */
async function startFakeMember(
  resources: ScenarioResources,
  { status: changes, alarm }: FakeMemberOptions,
): Promise<string> {
  let endpoint = ''
  const range = () => RangeResponse.encode(RangeResponse.fromPartial({ header: {} })).finish()
  const server = await startFakeServer({
    unary: {
      'Maintenance/Status': () =>
        StatusResponse.encode(
          StatusResponse.fromPartial({ ...healthyStatus, ...changes }),
        ).finish(),
      'Maintenance/Alarm': () => {
        const alarms = alarm === undefined ? [] : [{ memberID: '1', alarm }]
        return AlarmResponse.encode(AlarmResponse.fromPartial({ alarms })).finish()
      },
      'Cluster/MemberList': () => {
        const members = [{ ID: '1', name: 'm1', clientURLs: [`http://${endpoint}`] }]
        return MemberListResponse.encode(MemberListResponse.fromPartial({ members })).finish()
      },
      'KV/Range': range,
      'KV/Txn': () => Buffer.alloc(0),
    },
  })
  ;({ endpoint } = resources.own(server))
  return endpoint
}

const withFakeMember =
  (what: FakeMemberOptions, untried: string): Scenario['setUp'] =>
  async (resources) => ({
    flags: endpointFlags(await startFakeMember(resources, what)),
    skipRemedyReason: untried,
  })

/**
 * Returns a clock that is slower by `factor`, so that the extra latency of a busy machine matters
 * little.
 */
const slowClock = (factor: number): Clock => ({
  ...systemClock,
  now: () => systemClock.now() / factor,
  after: (delayMs, callback) => systemClock.after(delayMs * factor, callback),
})

const hourLater: Clock = { ...systemClock, wall: () => systemClock.wall() + 3_600_000 }

export const clusterScenarios: readonly Scenario[] = [
  {
    name: 'an unknown user',
    get: 'authFailed',
    code: 2,
    doctor: 'authFailed',
    async setUp(resources) {
      const { flags } = await withUser(startBundled, [])(resources)
      const byHand = async () => ({ flags: [...flags, '--user=root:pw'] })
      return { flags: [...flags, '--user=bob:secret'], fixManually: byHand }
    },
  },
  ...onBothServers(
    { name: 'a wrong password', get: 'authFailed', code: 2, doctor: 'authFailed' },
    (start) => withUser(start, ['--user=dave:guess'], { fill: { '--user': 'dave:pw' } }),
  ),
  ...onBothServers(
    { name: 'no user although authentication is enabled', get: 'userEmpty', doctor: 'userEmpty' },
    (start) => withUser(start, [], { fill: { '--user': 'root:pw' } }),
  ),
  {
    name: 'a user with an empty password',
    get: 'passwordMissing',
    doctor: 'passwordMissing',
    setUp: withUser(startBundled, ['--user=root:'], { fill: { '--user': 'root:pw' } }),
  },
  {
    name: 'a password in --user and another in --password',
    get: 'twoPasswords',
    code: 2,
    doctor: 'authFailed',
    setUp: withUser(startBundled, ['--user=root:pw', '--password=other'], {
      fill: { '--password': '' },
    }),
  },
  {
    name: 'an invalid token',
    get: 'invalidAuthToken',
    doctor: 'invalidAuthToken',
    setUp: withUser(startBundled, ['--auth-jwt-token=guess'], {
      fill: { '--auth-jwt-token': '', '--user': 'root:pw' },
    }),
  },
  ...onBothServers(
    {
      name: 'a key that the role does not permit',
      get: 'permissionDenied',
      doctor: 'permissionDenied',
    },
    (start) => withUser(start, ['--user=alice:secret']),
  ),
  {
    name: 'a lock that the role does not permit',
    args: ['lock', 'deploy', '--', 'true'],
    get: 'permissionDenied',
    doctor: 'permissionDenied',
    setUp: withUser(startBundled, ['--user=alice:secret']),
  },
  {
    name: 'a user without any role',
    args: ['put', "it's", '1'],
    get: 'noRole',
    doctor: 'permissionDenied',
    setUp: withUser(startBundled, ['--user=carol:secret']),
  },
  ...onBothServers(
    {
      name: 'an operation that requires root',
      args: ['user', 'list'],
      get: 'rootNeeded',
      doctor: 'permissionDenied',
    },
    (start) => withUser(start, ['--user=alice:secret'], { fill: { '--user': 'root:pw' } }),
  ),
  ...onBothServers(
    {
      name: 'a user where authentication is off',
      get: undefined,
      doctor: 'authOff',
      isWarning: true,
    },
    (start) => async (resources) => {
      const { endpoint } = await start(resources)
      return { flags: [...endpointFlags(endpoint), '--user=root:pw'] }
    },
  ),
  {
    name: 'a learner alone',
    isScheduled: true,
    get: 'learnerOnly',
    doctor: 'learnerOnly',
    async setUp(resources) {
      const cluster = resources.own(await startProcessCluster({ programs: ['tsctl'] }))
      const learner = await cluster.newMember('tsctl')
      const [voter = ''] = cluster.endpoints
      await runCommands(voter, `member add m2 --learner --peer-urls=${learner.peerUrl}`)
      const initialCluster = `--initial-cluster=${cluster.initialCluster()}`
      await learner.start([initialCluster, '--initial-cluster-state=existing'])
      // A learner does not list the members, so the remedy cannot name a voter.
      return { flags: endpointFlags(learner.endpoint), fill: { '--endpoints': voter } }
    },
  },
  {
    name: 'a cluster that takes too long',
    isScheduled: true,
    get: 'tooSlow',
    waits: true,
    doctor: 'slowRead',
    isWarning: true,
    async setUp(resources) {
      const { endpoint, faults } = resources.own(await startServer())
      faults.latency('KV/Range', '2200ms')
      return { flags: endpointFlags(endpoint), clock: slowClock(2) }
    },
  },
  {
    name: 'a slow disk',
    get: undefined,
    doctor: 'slowWrite',
    isWarning: true,
    async setUp(resources) {
      const { endpoint, faults } = resources.own(await startServer())
      faults.latency('KV/Txn', '750ms')
      const byHand = async () => {
        faults.clear()
        return undefined
      }
      return { flags: endpointFlags(endpoint), clock: slowClock(5), fixManually: byHand }
    },
  },
  ...onBothServers(
    { name: 'a full database', args: ['put', 'k', 'v'], get: 'fullOfHistory', doctor: 'noSpace' },
    (start) => async (resources) => {
      const { endpoint } = await start(resources, 8_000_000)
      await fillHistory(endpoint, 12_000_000)
      // etcd checks the quota against a slightly outdated file size.
      await eventually('a refusal', () =>
        withMember({ endpoint }, ({ kv }) => errorOf(kv.put({ key: Buffer.from('more') }))),
      )
      return { flags: endpointFlags(endpoint) }
    },
  ),
  {
    name: 'an alarm that was left behind',
    args: ['put', 'k', 'v'],
    get: 'alarmLeft',
    doctor: 'alarmLeft',
    async setUp(resources) {
      const { endpoint } = await startBundled(resources, 8_000_000)
      await fillHistory(endpoint, 12_000_000)
      await runCommands(endpoint, 'compaction --keep 0 --physical', 'defrag')
      return { flags: endpointFlags(endpoint) }
    },
  },
  {
    name: 'a full disk',
    args: ['put', 'k', 'v'],
    get: 'diskFull',
    doctor: 'diskFull',
    async setUp(resources) {
      const disk = fillingFiles(systemFiles)
      const { endpoint } = resources.own(await startEmbedded({ files: disk }))
      disk.isFull = true
      // The first write detects the full disk and waits for free space.
      const put = { key: Buffer.from('first') }
      await eventually('a refusal', async () => {
        const rejection = await withMember({ endpoint }, ({ kv }) =>
          errorOf(kv.put(put, { deadlineMs: 1000 })),
        )
        return rejection?.message.includes('no space left') || undefined
      })
      const byHand = async () => {
        disk.isFull = false
        await eventually('a write', () =>
          withMember({ endpoint }, ({ kv }) => kv.put({ key: Buffer.from('again') })),
        )
        // The database file is written after the log, and the disk counts as full until then.
        await eventually('a status without errors', async () => {
          const { errors } = await withMember({ endpoint }, (it) => it.maintenance.status())
          return errors.length === 0 || undefined
        })
        return undefined
      }
      return { flags: endpointFlags(endpoint), fixManually: byHand }
    },
  },
  {
    name: 'a full memory',
    get: undefined,
    doctor: 'memoryFull',
    setUp: withFakeMember(
      { alarm: 1, status: { errors: [new EtcdError('memoryFull').message] } },
      'test/server/full-memory.scheduled.test.ts fills one, and does what the remedy says',
    ),
  },
  ...onBothServers(
    { name: 'an alarm of corruption', args: ['put', 'k', 'v'], get: 'corrupt', doctor: 'corrupt' },
    (start) => async (resources) => {
      const { endpoint } = await start(resources)
      await using connection = await connected(endpoint)
      const { members } = await connection.cluster.memberList({})
      const memberID = members[0]?.ID ?? '0'
      await connection.maintenance.alarm({ action: 1, memberID, alarm: 2 })
      return { flags: endpointFlags(endpoint) }
    },
  ),
  {
    name: 'a database that is nearly full',
    get: undefined,
    doctor: 'quotaNearlyFull',
    isWarning: true,
    async setUp(resources) {
      const { endpoint } = await startBundled(resources, 9_200_000)
      await fillHistory(endpoint, 7_000_000)
      return { flags: endpointFlags(endpoint) }
    },
  },
  {
    name: 'a fragmented database',
    isScheduled: true,
    get: undefined,
    doctor: 'fragmented',
    isWarning: true,
    async setUp(resources) {
      const { endpoint } = await startBundled(resources)
      await fillHistory(endpoint, 105_000_000)
      await runCommands(endpoint, 'compaction --keep 0 --physical')
      return { flags: endpointFlags(endpoint) }
    },
  },
  {
    name: 'an old server',
    get: undefined,
    doctor: 'oldServer',
    isWarning: true,
    setUp: withFakeMember({ status: { version: '3.4.23' } }, 'an upgrade is another program'),
  },
  {
    name: 'a long history',
    get: undefined,
    doctor: 'longHistory',
    isWarning: true,
    setUp: withFakeMember(
      { status: { header: { member_id: '1', revision: '90000000' } } },
      'a million writes take too long',
    ),
  },
  {
    name: 'a clock that is an hour fast',
    get: undefined,
    doctor: 'clockDiffers',
    isWarning: true,
    async setUp(resources) {
      const flags = endpointFlags(await resources.startHealthyServer())
      return { flags, clock: hourLater, fixManually: async () => ({ clock: systemClock }) }
    },
  },
]
