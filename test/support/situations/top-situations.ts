// This module has the situations of `top`, some of which `doctor` must find too.
import { randomBytes } from 'node:crypto'
import type { Connection } from '../../../src/connection/connection.js'
import { systemClock as clock } from '../../../src/platform/time/clock.js'
import { pause } from '../../../src/platform/time/pause.js'
import { AlarmRequest_AlarmAction, AlarmType } from '../../../src/protocol/etcd/gen/rpc.js'
import { prefixRange } from '../../../src/protocol/etcd/key-range.js'
import { waitForLeader } from '../servers/cluster.js'
import { knownWriters, startLoad } from '../workloads/known-load.js'
import { repeat } from './repeat.js'
import type { CreatedSituation, Situation, SituationResources } from './situation.js'

const args = ['top', '--for=6s']

/** A state needs no rates, so one short period shows it. */
const briefArgs = ['top', '--for=50ms']

type Client = (connection: Connection, index: number) => Promise<unknown>

interface Load {
  readonly quotaBytes?: number
  prepare?(connection: Connection): Promise<unknown>
  readonly perSecond: number
  readonly client: Client
  /** The client after it was changed as the remedy advises. By default, it is stopped. */
  readonly corrected?: Client
}

/** Creates a member on which one client runs. */
const withClient =
  ({ quotaBytes, prepare, perSecond, client, corrected }: Load) =>
  async (resources: SituationResources): Promise<CreatedSituation> => {
    const flags = quotaBytes === undefined ? [] : [`--quota-backend-bytes=${quotaBytes}`]
    const { endpoints } = await resources.startCluster(1, { flags })
    const connection = await resources.connect(endpoints)
    await prepare?.(connection)
    const start = (call: Client) => resources.own(repeat(perSecond, (n) => call(connection, n)))
    const running = start(client)
    return {
      endpoints,
      async followAdvice() {
        await running[Symbol.asyncDispose]()
        if (corrected !== undefined) start(corrected)
        return undefined
      },
    }
  }

const put = ({ kv }: Connection, key: string, value: Buffer | string, lease = '0') =>
  kv.put({ key: Buffer.from(key), value: Buffer.from(value), lease })

async function compact({ kv }: Connection): Promise<void> {
  const { header } = await kv.range({ key: Buffer.of(0) })
  await kv.compact({ revision: header?.revision ?? '0' })
}

async function putMany(connection: Connection, count: number, sizeBytes: number): Promise<void> {
  for (let n = 0; n < count; n++) await put(connection, `/files/${n}`, randomBytes(sizeBytes))
}

const createReport: Client = async (connection, n) => {
  await put(connection, `/reports/r${n}`, randomBytes(20_000))
  if (n % 100 === 10) await compact(connection)
}

const rotateReport: Client = async (connection, n) => {
  await createReport(connection, n)
  await connection.kv.deleteRange({ key: Buffer.from(`/reports/r${n - 5}`) })
}

const configMap = (name: string, manager: string, text: string): string =>
  JSON.stringify({
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: {
      name,
      namespace: 'shop',
      managedFields: [{ manager, operation: 'Update', time: '2026-01-01T00:00:00Z' }],
    },
    data: { text },
  })

const putConfigMap = (connection: Connection, name: string, text: string) =>
  put(connection, `/registry/configmaps/shop/${name}`, configMap(name, `${name}-operator`, text))

const healthySituations: readonly Situation[] = [
  {
    name: 'an idle cluster',
    args,
    finding: 'none',
    create: (resources) => resources.startCluster(3),
  },
  {
    name: 'a busy cluster',
    args,
    finding: 'none',
    async create(resources) {
      const { endpoints } = await resources.startCluster(3)
      const connection = await resources.connect(endpoints)
      const range = prefixRange(Buffer.from('/app/cart/'))
      resources.own(startLoad(connection, [{ ...knownWriters.noise, perSecond: 200 }]))
      resources.own(repeat(200, () => connection.kv.range(range)))
      resources.own(repeat(5, () => connection.lease.leaseGrant({ TTL: '5' })))
      return { endpoints }
    },
  },
  {
    name: 'a queue whose keys are deleted and compacted',
    args,
    finding: 'none',
    create: withClient({ quotaBytes: 100e6, perSecond: 30, client: rotateReport }),
  },
]

const spaceSituations: readonly Situation[] = [
  {
    name: 'new keys fill a regularly compacted database',
    args,
    finding: { problem: 'quotaForecast', message: /^current keys in \/reports\/ grow/ },
    create: withClient({
      quotaBytes: 100e6,
      perSecond: 30,
      client: createReport,
      corrected: rotateReport,
    }),
  },
  {
    name: 'history fills a database',
    args,
    finding: { problem: 'quotaForecast', message: /^the history of the keys in \/state\/ grows/ },
    create: withClient({
      quotaBytes: 100e6,
      perSecond: 30,
      client: (connection, n) => put(connection, `/state/${n % 5}`, randomBytes(20_000)),
      corrected: (connection, n) => put(connection, `/state/${n % 5}`, `${n}`),
    }),
  },
  {
    name: 'an alarm is left although the database has space',
    args: briefArgs,
    finding: { problem: 'alarmLeft' },
    isQuick: true,
    async create(resources) {
      const { endpoints } = await resources.startCluster(1)
      const connection = await resources.connect(endpoints)
      const { header } = await connection.maintenance.status()
      await connection.maintenance.alarm({
        action: AlarmRequest_AlarmAction.ACTIVATE,
        alarm: AlarmType.NOSPACE,
        memberID: header?.member_id ?? '0',
      })
      return { endpoints, verifyRecovery: () => put(connection, 'k', 'v') }
    },
  },
  {
    name: 'history has filled a database',
    args: briefArgs,
    finding: { problem: 'noSpace' },
    async create(resources) {
      const flags = ['--quota-backend-bytes=4000000']
      const { endpoints } = await resources.startCluster(1, { flags })
      const connection = await resources.connect(endpoints)
      const write = () => put(connection, 'k', randomBytes(50_000))
      while (await write().catch(() => undefined));
      return { endpoints, verifyRecovery: write }
    },
  },
  {
    name: 'current keys have nearly filled a compacted database',
    args: briefArgs,
    finding: { problem: 'quotaNearlyFull' },
    async create(resources) {
      const flags = ['--quota-backend-bytes=20000000']
      const { endpoints } = await resources.startCluster(1, { flags })
      const connection = await resources.connect(endpoints)
      await putMany(connection, 170, 98_000)
      await compact(connection)
      await connection.maintenance.defragment()
      return {
        endpoints,
        async followAdvice({ remedy = '' }) {
          if (!remedy.includes('delete')) return undefined
          await connection.kv.deleteRange(prefixRange(Buffer.from('/files/1')))
          return undefined
        },
      }
    },
  },
]

const keySituations: readonly Situation[] = [
  {
    name: 'one large object among small ones',
    args,
    finding: {
      problem: 'largeValues',
      message: /\/dashboards \(ConfigMap shop\/dashboards, field manager dashboards-operator\)/,
    },
    alsoAllowed: ['quotaForecast'],
    create: withClient({
      perSecond: 25,
      client: (connection, n) =>
        n % 20 === 0
          ? putConfigMap(connection, 'dashboards', `${n}`.padEnd(900_000))
          : putConfigMap(connection, `small-${n % 20}`, `${n}`),
      corrected: (connection, n) => putConfigMap(connection, `small-${n % 20}`, `${n}`),
    }),
  },
  {
    name: 'a controller rewrites an object in a loop',
    args,
    finding: { problem: 'hotObject', message: /field manager flags-operator/ },
    create: withClient({
      perSecond: 20,
      client: (connection, n) => putConfigMap(connection, 'flags', `${n}`),
    }),
  },
]

const files = prefixRange(Buffer.from('/files/'))

const loadSituations: readonly Situation[] = [
  {
    name: 'a lease for every write',
    args,
    finding: { problem: 'manyLeaseGrants' },
    create: withClient({
      prepare: ({ lease }) => lease.leaseGrant({ ID: '7', TTL: '600' }),
      perSecond: 150,
      async client(connection, n) {
        const { ID } = await connection.lease.leaseGrant({ TTL: '600' })
        await put(connection, `/nodes/${n % 50}`, `${n}`, ID)
      },
      corrected: (connection, n) => put(connection, `/nodes/${n % 50}`, `${n}`, '7'),
    }),
  },
  {
    name: 'a login for every request',
    args,
    finding: { problem: 'manyLogins' },
    async create(resources) {
      const created = await withClient({
        async prepare({ auth }) {
          await auth.userAdd({ name: 'root', password: 'pw' })
          await auth.userGrantRole({ user: 'root', role: 'root' })
          await auth.authEnable()
        },
        perSecond: 8,
        client: ({ auth }) => auth.authenticate({ name: 'root', password: 'pw' }),
      })(resources)
      const flags = ['--user=root', '--dial-timeout=20s', '--command-timeout=20s']
      return { ...created, flags, env: { ETCDCTL_PASSWORD: 'pw' } }
    },
  },
  {
    name: 'a client reads a large prefix again and again',
    args,
    finding: { problem: 'largeReads' },
    alsoAllowed: ['slowRequests'],
    create: withClient({
      prepare: (connection) => putMany(connection, 100, 20_000),
      perSecond: 4,
      client: ({ kv }) => kv.range(files),
      corrected: ({ kv }) => kv.range({ ...files, limit: '5' }),
    }),
  },
  {
    name: 'a client asks for the TTL of a lease in a loop',
    args,
    finding: { problem: 'manyCalls', message: /LeaseTimeToLive/ },
    create: withClient({
      perSecond: 500,
      client: ({ lease }) => lease.leaseTimeToLive({ ID: '7' }),
    }),
  },
  {
    name: 'many clients watch large writes',
    args,
    finding: { problem: 'watchFanOut' },
    async create(resources) {
      const { endpoints } = await resources.startCluster(1)
      const connection = await resources.connect(endpoints)
      const watching = new AbortController()
      const watchers = Array.from({ length: 60 }, async () => {
        for await (const _ of connection.watch(files, { signal: watching.signal }));
      })
      const ended = Promise.allSettled(watchers)
      resources.own(repeat(5, (n) => put(connection, `/files/${n % 5}`, randomBytes(60_000))))
      return {
        endpoints,
        async followAdvice() {
          watching.abort()
          await ended
          return undefined
        },
      }
    },
  },
  {
    name: 'a leader that is short of processor time',
    args: ['top', '--for=8s'],
    finding: { problem: 'lateHeartbeats' },
    alsoAllowed: [
      ...['slowDisk', 'slowCommit', 'slowPeer', 'slowRequests', 'behind'],
      ...['writeStalled', 'slowRead', 'slowWrite'],
    ],
    async create(resources) {
      const { members } = await resources.startCluster(3, { flags: ['--election-timeout=3000'] })
      const leader = await waitForLeader(members)
      // The member goes on stalling, so that only the printed command removes the finding.
      resources.own(
        repeat(1.5, async () => {
          leader.suspend()
          await pause({ clock }, 450)
          leader.resume()
        }),
      )
      const followers = members.filter((member) => member !== leader)
      return { endpoints: followers.slice(0, 1).map(({ endpoint }) => endpoint) }
    },
  },
]

/** `doctor` has these findings too. */
const sharedProblems = ['manyLeaseGrants', 'manyLogins', 'largeReads', 'lateHeartbeats']

export const sharedDoctorSituations: readonly Situation[] = loadSituations
  .filter(({ finding }) => finding !== 'none' && sharedProblems.includes(finding.problem))
  .map((situation) => ({ ...situation, args: ['doctor', '--timeout=10s', '--for=3s'] }))

export const topSituations: readonly Situation[] = [
  ...healthySituations,
  ...spaceSituations,
  ...keySituations,
  ...loadSituations,
]
