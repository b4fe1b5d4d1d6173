// This module fits the remedies for the database to the cluster, so that they work when they are
// pasted. It finds out what fills the database, who may repair it, and how its members are reached.

import type { Observation } from '../../connection/diagnosis/diagnosis.js'
import { measureDirectory } from '../../data/keyspace/listing/directory-usage.js'
import { createClusterSource } from '../../data/keyspace/sources/cluster-source.js'
import type { Source } from '../../data/keyspace/sources/source.js'
import {
  type DatabaseSpace,
  estimateRecord,
  findSpaceCause,
  historyDepthMin,
  type KeySpace,
} from '../../health/database-space.js'
import { defragPrecaution, holdsSnapshot } from '../../health/metrics/assess-retention.js'
import type { MemberReading } from '../../health/metrics/metrics-reader.js'
import { formatNumber } from '../../platform/plural.js'
import { isEtcdError } from '../../protocol/etcd/rpc-errors.js'
import { displayText } from '../output/text/display-text.js'
import { humanSize } from '../output/text/numbers.js'
import { maintenanceCommands, type RemedyDeps } from './maintenance-commands.js'

/** Refines the remedies of one cluster. It reads the keys and the leases at most once. */
export class DatabaseRemedies {
  readonly #deps: RemedyDeps
  readonly #readings: readonly MemberReading[]
  #currentKeys: Promise<CurrentKeys | 'denied' | undefined> | undefined
  #leaseCount: Promise<number | undefined> | undefined
  #commandFacts: Promise<Observation['facts']> | undefined

  constructor(deps: RemedyDeps, readings: readonly MemberReading[]) {
    this.#readings = readings
    this.#deps = deps
  }

  /**
   * Replaces `noSpace` or `quotaNearlyFull` with the variant that names what fills the database.
   * If that cannot be determined, the observation stays, and its remedy covers every case.
   */
  async withCause(
    observation: Observation,
    space: DatabaseSpace | undefined,
  ): Promise<Observation> {
    if (space?.quotaBytes === undefined) return observation
    const variants = observation.symptom === 'noSpace' ? fullVariants : nearlyFullVariants
    const evidentCause = findSpaceCause(space)
    if (evidentCause !== undefined) return { ...observation, symptom: variants[evidentCause] }
    this.#currentKeys ??= measureCurrentKeys(this.#deps).catch((error) =>
      isEtcdError(error, 'permissionDenied') ? 'denied' : undefined,
    )
    const keys = await this.#currentKeys
    if (keys === 'denied') {
      const keysHint = 'the etcd user root can see their size with `du`'
      return { ...observation, facts: { ...observation.facts, keysHint } }
    }
    this.#leaseCount ??= countLeases(this.#deps)
    const leaseCount = await this.#leaseCount
    const hasHistory = keys && (await retainsRevisions(this.#deps, historyDepthMin(space, keys)))
    const hasOpenSnapshot = this.#readings.some(holdsSnapshot)
    const cause = findSpaceCause(space, { keys, leaseCount, hasHistory, hasOpenSnapshot })
    if (cause === undefined || (cause === 'unexplained' && leaseCount === undefined)) {
      return observation
    }
    const facts = {
      ...observation.facts,
      ...(keys && { usage: describeUsage(keys, space.quotaBytes) }),
      ...(leaseCount !== undefined && { leases: formatNumber(leaseCount) }),
    }
    return { ...observation, symptom: variants[cause], facts }
  }

  /** Adds the facts {tsctl} and {defrag} for a user who may maintain the database. */
  async withCommands(observation: Observation): Promise<Observation> {
    this.#commandFacts ??= maintenanceCommands(this.#deps)
    const facts = { ...(await this.#commandFacts), ...defragPrecaution(this.#readings) }
    return { ...observation, facts: { ...observation.facts, ...facts } }
  }
}

const fullVariants = {
  freePages: 'fullOfFreePages',
  history: 'fullOfHistory',
  keys: 'fullOfKeys',
  leases: 'fullOfLeases',
  snapshot: 'fullWithSnapshot',
  unexplained: 'fullUnexplained',
} as const

const nearlyFullVariants = {
  freePages: 'nearlyFullOfFreePages',
  history: 'nearlyFullOfHistory',
  keys: 'nearlyFullOfKeys',
  leases: 'nearlyFullOfLeases',
  snapshot: 'nearlyFullWithSnapshot',
  unexplained: 'nearlyFullUnexplained',
} as const

/** Returns undefined if the leases cannot be listed, for example for lack of permission. */
const countLeases = ({ connection, timeoutMs }: RemedyDeps): Promise<number | undefined> =>
  connection.lease.leaseLeases({ deadlineMs: timeoutMs }).then(
    ({ leases }) => leases.length,
    () => undefined,
  )

/** Returns whether `count` old revisions can be read, or undefined if the read fails otherwise. */
async function retainsRevisions(
  { connection, members, timeoutMs }: RemedyDeps,
  count: number,
): Promise<boolean | undefined> {
  const revisions = members.map(({ result }) => Number(result?.status.header?.revision ?? 0))
  const revision = Math.max(0, ...revisions) - count
  if (revision < 1) return false
  const request = { key: Buffer.of(0), revision: String(revision) }
  return connection.kv.range(request, { deadlineMs: timeoutMs }).then(
    () => true,
    (error) => (isEtcdError(error, 'compacted') ? false : undefined),
  )
}

interface CurrentKeys extends KeySpace {
  /** The longest path that has more than half of the bytes, if there is one. */
  readonly mainPath: Buffer | undefined
}

/** Four segments reach a namespace of Kubernetes, as in `/registry/events/shop/`. */
const pathDepthMax = 4

async function measureCurrentKeys(deps: RemedyDeps): Promise<CurrentKeys> {
  const { ctx, connection, timeoutMs } = deps
  const { clock } = ctx
  const sourceDeps = { connection, clock, call: { deadlineMs: timeoutMs } }
  const source = createClusterSource(sourceDeps, { name: 'the cluster' })
  const endMs = clock.now() + timeoutMs
  const space = { recordBytes: 0, pageBytes: 0, isComplete: false }
  const limitedSource: Pick<Source, 'usage'> = {
    async *usage(range) {
      for await (const keys of source.usage(range)) {
        for (const { sizeBytes } of keys) {
          const { recordBytes, pageBytes } = estimateRecord(sizeBytes)
          space.recordBytes += recordBytes
          space.pageBytes += pageBytes
        }
        yield keys
        if (clock.now() > endMs) return
      }
      space.isComplete = true
    },
  }
  const root = { prefix: Buffer.alloc(0), separator: Buffer.from('/') }
  const limits = { depthMax: pathDepthMax, entriesMax: 100 }
  const { entries, total } = await measureDirectory(limitedSource, root, limits)
  const [main] = entries
    .filter(({ bytes, path }) => 2 * bytes > total.bytes && !path.equals(root.separator))
    .sort((a, b) => b.path.length - a.path.length)
  return { ...space, mainPath: main?.path }
}

function describeUsage({ recordBytes, isComplete, mainPath }: CurrentKeys, quotaBytes: number) {
  const sizes = `${humanSize(recordBytes)} of ${humanSize(quotaBytes)}`
  if (!isComplete) return `at least ${sizes}`
  return mainPath === undefined ? sizes : `${sizes}, mostly ${displayText(mainPath)}`
}
