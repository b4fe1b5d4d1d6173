// This module has the situations in which clients do not end what they start: snapshots, watches
// and leases. It also has those in which one request stalls all others.
import { randomBytes } from 'node:crypto'
import type { Connection } from '../../../src/connection/connection.js'
import { prefixRange } from '../../../src/protocol/etcd/key-range.js'
import { stalledSnapshotClient, watchClient } from './raw-clients.js'
import { repeat } from './repeat.js'
import type { CreatedSituation, Situation, SituationResources } from './situation.js'

const top = ['top', '--for=6s']
const doctor = ['doctor', '--timeout=10s']

const inBoth = (situation: Omit<Situation, 'args'>): Situation[] =>
  [top, doctor].map((args) => ({ ...situation, args }))

async function startMember(resources: SituationResources, quotaBytes = 2e9) {
  const flags = [`--quota-backend-bytes=${quotaBytes}`, '--unsafe-no-fsync']
  const { endpoints } = await resources.startCluster(1, { flags })
  return { endpoints, endpoint: endpoints[0] ?? '', connection: await resources.connect(endpoints) }
}

const put = ({ kv }: Connection, key: string, sizeBytes: number) =>
  kv.put({ key: Buffer.from(key), value: randomBytes(sizeBytes) })

const stop = (client: AsyncDisposable) => async (): Promise<undefined> =>
  void (await client[Symbol.asyncDispose]())

/** Rewrites five keys, and compacts all but `keptCount` revisions after every tenth write. */
async function rewrite(connection: Connection, n: number, keptCount = 0): Promise<void> {
  const { header } = await put(connection, `/app/${n % 5}`, 50_000)
  const revision = Number(header?.revision) - keptCount
  if (n % 10 === 9) await connection.kv.compact({ revision: String(revision) })
}

async function startStalledSnapshot(resources: SituationResources, quotaBytes: number) {
  const member = await startMember(resources, quotaBytes)
  for (let n = 0; n < 100; n++) await put(member.connection, `/data/${n}`, 100_000)
  const client = resources.own(await stalledSnapshotClient(member.endpoint))
  return { ...member, followAdvice: stop(client) }
}

const etcdOnly = { tsctl: 'its snapshots hold no pages' }

const snapshotSituations: readonly Situation[] = [
  ...inBoth({
    name: 'a client stops reading a snapshot',
    finding: { problem: 'stalledSnapshot', message: /snapshot of member m1 / },
    skipReasons: etcdOnly,
    create: (resources) => startStalledSnapshot(resources, 2e9),
  }),
  {
    name: 'a stalled snapshot keeps compactions from freeing space',
    args: top,
    finding: {
      problem: 'quotaForecast',
      message: /^old revisions .* in \/app\/ .* despite compactions/,
    },
    alsoAllowed: ['stalledSnapshot'],
    skipReasons: etcdOnly,
    async create(resources) {
      const member = await startStalledSnapshot(resources, 200e6)
      resources.own(repeat(20, (n) => rewrite(member.connection, n)))
      return member
    },
  },
  ...inBoth({
    name: 'a stalled snapshot has filled a database',
    finding: { problem: 'noSpace', message: /snapshot|^the database is full, and/ },
    alsoAllowed: ['stalledSnapshot', 'quotaNearlyFull', 'manyMaintenanceCalls'],
    skipReasons: etcdOnly,
    async create(resources) {
      const { connection, endpoints, followAdvice } = await startStalledSnapshot(resources, 30e6)
      const isWritten = (n: number) =>
        rewrite(connection, n).then(
          () => true,
          () => false,
        )
      for (let n = 0; await isWritten(n); n++);
      return {
        endpoints,
        async followAdvice({ remedy = '' }) {
          if (!remedy.startsWith('first stop the snapshot download'))
            throw new Error(`unsafe: ${remedy}`)
          return followAdvice()
        },
        verifyRecovery: () => put(connection, '/app/next', 1),
      }
    },
  }),
  ...inBoth({
    name: 'a client reads snapshots slowly',
    finding: 'none',
    async create(resources) {
      const { connection, endpoint, endpoints } = await startMember(resources)
      for (let n = 0; n < 200; n++) await put(connection, `/data/${n}`, 100_000)
      const client = resources.own(await stalledSnapshotClient(endpoint))
      resources.own(repeat(30, async () => client.readChunk()))
      return { endpoints }
    },
  }),
  ...[top, [...doctor, '--for=6s']].map(
    (args): Situation => ({
      name: 'compactions keep too many revisions',
      args,
      finding:
        args === top
          ? { problem: 'quotaForecast', message: /^old revisions .* despite compactions/ }
          : { problem: 'growthNotFreed' },
      async create(resources) {
        const { connection, endpoints } = await startMember(resources, 200e6)
        const keptCount = 500
        for (let n = 0; n < keptCount; n++) await put(connection, '/app/0', 1)
        const client = resources.own(repeat(20, (n) => rewrite(connection, n, keptCount)))
        const followAdvice = async (): Promise<undefined> => {
          await stop(client)()
          resources.own(repeat(20, (n) => rewrite(connection, n)))
        }
        return { endpoints, followAdvice }
      },
    }),
  ),
]

/** Creates a member on which a client has opened many watches, and opens more at a given rate. */
const withWatches =
  (perSecond: number) =>
  async (resources: SituationResources): Promise<CreatedSituation> => {
    const { endpoint, endpoints } = await startMember(resources)
    const client = resources.own(watchClient(endpoint))
    await client.addWatches(15_000)
    if (perSecond > 0) resources.own(repeat(10, () => client.addWatches(perSecond / 10)))
    return { endpoints, followAdvice: stop(client) }
  }

/**
 * Grants leases until there are `count`, or until the database is full. Their IDs ascend, like
 * those that etcd assigns. With the connection's random IDs, each commit would copy most pages of
 * a small database, and these copies would fill half of it.
 */
async function grantLeases({ lease }: Connection, count: number): Promise<void> {
  let id = 2n ** 62n
  const grant = () => lease.leaseGrant({ ID: String(id++), TTL: '86400' })
  for (let n = 0; n < count; n += 100) {
    const results = await Promise.allSettled(Array.from({ length: 100 }, grant))
    if (results.some(({ status }) => status === 'rejected')) return
  }
}

async function revokeLeases({ lease }: Connection): Promise<undefined> {
  const { leases } = await lease.leaseLeases()
  while (leases.length > 0) {
    await Promise.all(leases.splice(0, 100).map(({ ID }) => lease.leaseRevoke({ ID })))
  }
}

const leakingSituations: readonly Situation[] = [
  ...inBoth({
    name: 'a client never cancels its watches',
    finding: { problem: 'watcherLeak' },
    create: withWatches(300),
  }),
  ...inBoth({
    name: 'a client has opened many watches at its start',
    finding: 'none',
    create: withWatches(0),
  }),
  ...inBoth({
    name: 'a client never revokes its leases',
    finding: { problem: 'leaseLeak' },
    alsoAllowed: ['manyLeaseGrants'],
    async create(resources) {
      const { connection, endpoints } = await startMember(resources)
      await grantLeases(connection, 10_000)
      const client = resources.own(repeat(30, () => connection.lease.leaseGrant({ TTL: '86400' })))
      return { endpoints, followAdvice: stop(client) }
    },
  }),
  ...inBoth({
    name: 'leases have filled a database',
    finding: { problem: 'noSpace', message: /full of leases \((at least )?[\d,]+ exist/ },
    alsoAllowed: ['quotaNearlyFull'],
    skipReasons: { tsctl: 'leases do not count towards its quota' },
    async create(resources) {
      const { connection, endpoints } = await startMember(resources, 1e6)
      await grantLeases(connection, 100_000)
      return {
        endpoints,
        followAdvice: () => revokeLeases(connection),
        verifyRecovery: () => put(connection, '/app/next', 1),
      }
    },
  }),
]

/** Creates a member whose many keys are deleted in one revision once the command is measuring. */
const withMassDeletion =
  (cause: 'lease' | 'range', keyCount: number) =>
  async (resources: SituationResources): Promise<CreatedSituation> => {
    const { connection, endpoint, endpoints } = await startMember(resources)
    const { kv, lease } = connection
    const { ID } = await lease.leaseGrant({ TTL: '3600' })
    for (let n = 0; n < keyCount; n += 100) {
      const success = Array.from({ length: 100 }, (_, index) => ({
        request_put: { key: Buffer.from(`/events/${n + index}`), lease: ID },
      }))
      await kv.txn({ success })
    }
    // Both commands call Status or Txn repeatedly while they measure.
    const countCalls = async (): Promise<number> => {
      const text = await (await fetch(`http://${endpoint}/metrics`)).text()
      const counts = text.matchAll(/^grpc_server_started_total.*"(?:Status|Txn)".* (\d+)$/gm)
      return [...counts].reduce((sum, [, count]) => sum + Number(count), 0)
    }
    let triggerCount = (await countCalls()) + 6
    const client = repeat(4, async () => {
      const count = await countCalls()
      if (count < triggerCount) return
      triggerCount = Number.POSITIVE_INFINITY
      if (cause === 'lease') await lease.leaseRevoke({ ID })
      else await kv.deleteRange(prefixRange(Buffer.from('/events/')))
    })
    return { endpoints, followAdvice: stop(resources.own(client)) }
  }

const stallEffects = ['longApply', 'slowCommit', 'behind', 'metricsInterrupted', 'failedProposals']

const deletionSubjects = { lease: 'an expired or revoked lease', range: 'a range deletion' }

const stallSituations: readonly Situation[] = [
  ...(['lease', 'range'] as const).map(
    (cause): Situation => ({
      name: `a ${cause} with many keys is removed`,
      args: ['top', '--for=10s'],
      finding: {
        problem: 'massDeletion',
        message: new RegExp(`^${deletionSubjects[cause]} removed 30,000 .* /events/ in`),
      },
      alsoAllowed: stallEffects,
      create: withMassDeletion(cause, 30_000),
    }),
  ),
  {
    name: 'the end of a lease with many keys stalls writes',
    args: [...doctor, '--for=4s'],
    finding: { problem: 'writeStalled' },
    alsoAllowed: [...stallEffects, 'tooSlow'],
    // The bundled server can delete 100,000 keys in less than the threshold of the finding.
    create: withMassDeletion('lease', 250_000),
  },
]

export const leakSituations: readonly Situation[] = [
  ...snapshotSituations,
  ...leakingSituations,
  ...stallSituations,
]
