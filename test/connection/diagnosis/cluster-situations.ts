// cluster-situations.ts: all that can be wrong once a server is reached: users, the database,
// clocks. What concerns the calls of etcd is also met at a real one.

import { type Clock, systemClock } from '../../../src/platform/clock.js'
import { systemFiles } from '../../../src/platform/files.js'
import {
  AlarmResponse,
  type DeepPartial,
  MemberListResponse,
  RangeResponse,
  StatusResponse,
} from '../../../src/protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../../src/protocol/etcd/rpc-errors.js'
import { startServer } from '../../../src/sdk/test-server/library.js'
import { run } from '../../cli/framework/run.js'
import { eventually, withMember } from '../../support/cluster.js'
import { startEmbedded } from '../../support/embedded.js'
import { fillingFiles } from '../../support/filling-files.js'
import { startRealEtcd } from '../../support/real-etcd.js'
import { connected } from '../connecting.js'
import { startFakeServer, status } from '../fake-server.js'
import { at, type Scene, type Scenery, type Situation } from './scene.js'

interface Started {
  readonly endpoint: string
}

/** A server whose quota is this, in bytes. */
type Start = (scene: Scene, quotaBytes?: number) => Promise<Started>

const ours: Start = async (scene, quotaBytes) =>
  scene.own(await startServer(quotaBytes === undefined ? {} : { limits: { quotaBytes } }))

const etcds: Start = async (scene, quotaBytes) => {
  const quota = quotaBytes === undefined ? [] : [`--quota-backend-bytes=${quotaBytes}`]
  return scene.own(await startRealEtcd({ flags: ['--bcrypt-cost=4', ...quota] }))
}

/** One command after the other; the last may fail. */
async function done(endpoint: string, ...lines: readonly string[]): Promise<void> {
  for (const line of lines) {
    await run([...line.split(' '), `--endpoints=${endpoint}`], { connection: 'real' })
  }
}

const withUser = (start: Start, flags: readonly string[], more: Partial<Scenery> = {}) => {
  return async (scene: Scene): Promise<Scenery> => {
    const { endpoint } = await start(scene)
    await done(
      endpoint,
      ...['user add root:pw', 'user grant-role root root', 'user add alice:secret'],
      ...['role add app', 'user grant-role alice app', 'user add carol:secret'],
      ...['user add dave:secret', 'user grant-role dave root', 'auth enable'],
    )
    return { flags: [...at(endpoint), ...flags], ...more }
  }
}

/** What is met at ours and at a real etcd. */
const both = (situation: Omit<Situation, 'setUp'>, setUp: (start: Start) => Situation['setUp']) => [
  { ...situation, setUp: setUp(ours) },
  { ...situation, name: `${situation.name}, at etcd`, isEtcds: true as const, setUp: setUp(etcds) },
]

/** Overwrites one key until the history has filled so many bytes. */
async function overwritten(endpoint: string, bytes: number): Promise<void> {
  await using connection = await connected(endpoint)
  const value = Buffer.alloc(1_000_000, 'x')
  // The last ones may find no room any more.
  const puts = Array.from({ length: Math.ceil(bytes / value.length) }, () =>
    connection.kv.put({ key: Buffer.from('large'), value }),
  )
  await Promise.allSettled(puts)
}

const refusalOf = (call: Promise<unknown>): Promise<Error | undefined> =>
  call.then(
    () => undefined,
    (error: Error) => error,
  )

/** What a member says of itself when all is well; a situation changes some of it. */
const healthy: DeepPartial<StatusResponse> = {
  header: { member_id: '1', revision: '5' },
  version: '3.6.4',
  dbSize: '1000000',
  dbSizeInUse: '900000',
  dbSizeQuota: '2147483648',
  leader: '1',
  raftIndex: '9',
  raftTerm: '2',
}

interface Faked {
  readonly status?: DeepPartial<StatusResponse>
  readonly alarm?: 1 | 2
  readonly isLearner?: boolean
  /** Of this one it says that it may vote. */
  readonly voter?: { readonly ID: string; readonly clientURLs: string[] }
}

/** A member that says what it is told to say, for what takes a real one too long. */
async function faked(scene: Scene, { status: changes, alarm, ...rest }: Faked): Promise<string> {
  const { isLearner = false, voter } = rest
  let endpoint = ''
  const range = () => RangeResponse.encode(RangeResponse.fromPartial({ header: {} })).finish()
  const server = await startFakeServer({
    unary: {
      'Maintenance/Status': () =>
        StatusResponse.encode(StatusResponse.fromPartial({ ...healthy, ...changes })).finish(),
      'Maintenance/Alarm': () => {
        const alarms = alarm === undefined ? [] : [{ memberID: '1', alarm }]
        return AlarmResponse.encode(AlarmResponse.fromPartial({ alarms })).finish()
      },
      'Cluster/MemberList': () => {
        const member = { ID: '1', name: 'm1', clientURLs: [`http://${endpoint}`], isLearner }
        const members = [member, ...(voter === undefined ? [] : [voter])]
        return MemberListResponse.encode(MemberListResponse.fromPartial({ members })).finish()
      },
      'KV/Range': () => {
        if (isLearner) throw status('failedPrecondition', learnerText)
        return range()
      },
      'KV/Txn': () => Buffer.alloc(0),
    },
  })
  ;({ endpoint } = scene.own(server))
  return endpoint
}

const learnerText = new EtcdError('notSupportedForLearner').message

const fakedWith =
  (what: Faked, untried: string): Situation['setUp'] =>
  async (scene) => ({ flags: at(await faked(scene, what)), untried })

/** What a busy machine adds to an answer counts little where all times are so much longer. */
const slowed = (factor: number): Clock => ({
  ...systemClock,
  now: () => systemClock.now() / factor,
  after: (delayMs, callback) => systemClock.after(delayMs * factor, callback),
})

const hourLater: Clock = { ...systemClock, wall: () => systemClock.wall() + 3_600_000 }

export const clusterSituations: readonly Situation[] = [
  {
    name: 'an unknown user',
    get: 'authFailed',
    code: 2,
    doctor: 'authFailed',
    async setUp(scene) {
      const { flags } = await withUser(ours, [])(scene)
      const byHand = async () => ({ flags: [...flags, '--user=root:pw'] })
      return { flags: [...flags, '--user=bob:secret'], byHand }
    },
  },
  ...both({ name: 'a wrong password', get: 'authFailed', code: 2, doctor: 'authFailed' }, (start) =>
    withUser(start, ['--user=dave:guess'], { fill: { '--user': 'dave:pw' } }),
  ),
  ...both(
    { name: 'no user where one is asked for', get: 'userEmpty', doctor: 'userEmpty' },
    (start) => withUser(start, [], { fill: { '--user': 'root:pw' } }),
  ),
  {
    name: 'a token that is none',
    get: 'invalidAuthToken',
    doctor: 'invalidAuthToken',
    setUp: withUser(ours, ['--auth-jwt-token=guess'], {
      fill: { '--auth-jwt-token': '', '--user': 'root:pw' },
    }),
  },
  ...both(
    {
      name: 'a key that the role does not name',
      get: 'permissionDenied',
      doctor: 'permissionDenied',
    },
    (start) => withUser(start, ['--user=alice:secret']),
  ),
  {
    name: 'a user without any role',
    words: ['put', "it's", '1'],
    get: 'permissionDenied',
    doctor: 'permissionDenied',
    setUp: withUser(ours, ['--user=carol:secret']),
  },
  ...both(
    {
      name: 'what only root may do',
      words: ['user', 'list'],
      get: 'rootNeeded',
      doctor: 'permissionDenied',
    },
    (start) => withUser(start, ['--user=alice:secret'], { fill: { '--user': 'root:pw' } }),
  ),
  ...both(
    {
      name: 'a user where authentication is off',
      get: undefined,
      doctor: 'authOff',
      isWarning: true,
    },
    (start) => async (scene) => {
      const { endpoint } = await start(scene)
      return { flags: [...at(endpoint), '--user=root:pw'] }
    },
  ),
  {
    name: 'a learner alone',
    get: 'learnerOnly',
    doctor: 'learnerOnly',
    async setUp(scene) {
      const clientURLs = [await scene.home()]
      await using connection = await connected(clientURLs[0] ?? '')
      const { header } = await connection.kv.range({ key: Buffer.from('k') })
      const voter = { ID: header?.member_id ?? '', clientURLs }
      const learner = { isLearner: true, status: { isLearner: true }, voter }
      return { flags: at(await faked(scene, learner)) }
    },
  },
  {
    name: 'a cluster that takes too long',
    get: 'tooSlow',
    waits: true,
    doctor: 'slowRead',
    isWarning: true,
    async setUp(scene) {
      const { endpoint, faults } = scene.own(await startServer())
      faults.latency('KV/Range', '2200ms')
      return { flags: at(endpoint), clock: slowed(2) }
    },
  },
  {
    name: 'a slow disk',
    get: undefined,
    doctor: 'slowWrite',
    isWarning: true,
    async setUp(scene) {
      const { endpoint, faults } = scene.own(await startServer())
      faults.latency('KV/Txn', '750ms')
      const byHand = async () => {
        faults.clear()
        return undefined
      }
      return { flags: at(endpoint), clock: slowed(5), byHand }
    },
  },
  ...both(
    { name: 'a full database', words: ['put', 'k', 'v'], get: 'noSpace', doctor: 'noSpace' },
    (start) => async (scene) => {
      const { endpoint } = await start(scene, 8_000_000)
      await overwritten(endpoint, 12_000_000)
      // Etcd looks at the size that its file had a moment ago.
      await eventually('a refusal', () =>
        withMember({ endpoint }, ({ kv }) => refusalOf(kv.put({ key: Buffer.from('more') }))),
      )
      return { flags: at(endpoint) }
    },
  ),
  {
    name: 'an alarm that was left behind',
    words: ['put', 'k', 'v'],
    get: 'alarmLeft',
    doctor: 'alarmLeft',
    async setUp(scene) {
      const { endpoint } = await ours(scene, 8_000_000)
      await overwritten(endpoint, 12_000_000)
      await done(endpoint, 'compaction --keep 0 --physical', 'defrag')
      return { flags: at(endpoint) }
    },
  },
  {
    name: 'a full disk',
    words: ['put', 'k', 'v'],
    get: 'diskFull',
    doctor: 'diskFull',
    async setUp(scene) {
      const disk = fillingFiles(systemFiles)
      const { endpoint } = scene.own(await startEmbedded({ files: disk }))
      disk.isFull = true
      // The first write finds out, and waits for room.
      const put = { key: Buffer.from('first') }
      await eventually('a refusal', async () => {
        const refusal = await withMember({ endpoint }, ({ kv }) =>
          refusalOf(kv.put(put, { deadlineMs: 1000 })),
        )
        return refusal?.message.includes('no space left') || undefined
      })
      const byHand = async () => {
        disk.isFull = false
        await eventually('a write', () =>
          withMember({ endpoint }, ({ kv }) => kv.put({ key: Buffer.from('again') })),
        )
        return undefined
      }
      return { flags: at(endpoint), byHand }
    },
  },
  {
    name: 'a full memory',
    get: undefined,
    doctor: 'memoryFull',
    setUp: fakedWith(
      { alarm: 1, status: { errors: [new EtcdError('memoryFull').message] } },
      'test/server/full-memory.test.ts fills one, and does what the remedy says',
    ),
  },
  ...both(
    { name: 'an alarm of corruption', words: ['put', 'k', 'v'], get: 'corrupt', doctor: 'corrupt' },
    (start) => async (scene) => {
      const { endpoint } = await start(scene)
      await using connection = await connected(endpoint)
      const { members } = await connection.cluster.memberList({})
      const memberID = members[0]?.ID ?? '0'
      await connection.maintenance.alarm({ action: 1, memberID, alarm: 2 })
      return { flags: at(endpoint) }
    },
  ),
  {
    name: 'a database that is nearly full',
    get: undefined,
    doctor: 'quotaNearlyFull',
    isWarning: true,
    async setUp(scene) {
      const { endpoint } = await ours(scene, 9_200_000)
      await overwritten(endpoint, 7_000_000)
      // The newest thousand are kept, so the large ones must not be among them.
      await using connection = await connected(endpoint)
      const put = { key: Buffer.from('large') }
      await Promise.all(Array.from({ length: 1001 }, () => connection.kv.put(put)))
      return { flags: at(endpoint) }
    },
  },
  {
    name: 'a database full of holes',
    get: undefined,
    doctor: 'fragmented',
    isWarning: true,
    async setUp(scene) {
      const { endpoint } = await ours(scene)
      await overwritten(endpoint, 105_000_000)
      await done(endpoint, 'compaction --keep 0 --physical')
      return { flags: at(endpoint) }
    },
  },
  {
    name: 'an old server',
    get: undefined,
    doctor: 'oldServer',
    isWarning: true,
    setUp: fakedWith({ status: { version: '3.4.23' } }, 'an upgrade is another program'),
  },
  {
    name: 'a long history',
    get: undefined,
    doctor: 'longHistory',
    isWarning: true,
    setUp: fakedWith(
      { status: { header: { member_id: '1', revision: '90000000' } } },
      'a million writes take too long',
    ),
  },
  {
    name: 'a clock that is an hour fast',
    get: undefined,
    doctor: 'clockDiffers',
    isWarning: true,
    async setUp(scene) {
      const flags = at(await scene.home())
      return { flags, clock: hourLater, byHand: async () => ({ clock: systemClock }) }
    },
  },
]
