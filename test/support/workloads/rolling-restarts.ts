// This module restarts the members of a cluster one after another with SIGTERM, while clients write
// through all of them. It counts the writes that fail, and checks that every acknowledged write was
// applied exactly once and that no other write was applied twice.
import assert from 'node:assert/strict'
import { PutRequest, RangeRequest } from '../../../src/protocol/etcd/gen/rpc.js'
import { connected } from '../clients/connecting.js'
import {
  type ClusterMember,
  eventually,
  type ProcessCluster,
  waitForLeader,
  withMember,
} from '../servers/cluster.js'

export interface RollingRestartOptions {
  /** The number of rolling restarts. Each restarts every member once. */
  rounds: number
  /** The number of clients. Each sends one write at a time. */
  writerCount: number
  /** The number of writes that each client completes between two restarts. */
  writesBetween: number
  signal?: NodeJS.Signals
}

export interface RollingRestartResult {
  restarts: number
  leaderRestarts: number
  writes: number
  /** The number of failed writes, by error message. */
  failures: Record<string, number>
  longestWaitMs: number
}

const prefix = 'rolling/'
/** The deadline is above the server's request timeout, so that the server reports a lost write. */
const callOptions = { deadlineMs: 20_000 }

class WriteLoad {
  readonly acknowledged: string[] = []
  readonly failures: Record<string, number> = {}
  longestWaitMs = 0
  #keyCount = 0

  /**
   * Starts a client that writes through all running members in turn, as etcd's client does. Each
   * write has a key of its own, whose version shows how often it was applied.
   */
  async startWriter(endpoints: readonly string[]) {
    const connection = await connected(endpoints, { isSpread: true })
    let isStopping = false
    let completed = 0
    const running = (async () => {
      for (; !isStopping; completed++) {
        const key = `${prefix}${this.#keyCount++}`
        const startedMs = performance.now()
        try {
          await connection.kv.put(PutRequest.fromPartial({ key: Buffer.from(key) }), callOptions)
          this.acknowledged.push(key)
        } catch (error) {
          const { message } = error as Error
          this.failures[message] = (this.failures[message] ?? 0) + 1
        }
        this.longestWaitMs = Math.max(this.longestWaitMs, performance.now() - startedMs)
      }
    })()
    return {
      async complete(count: number): Promise<void> {
        const target = completed + count
        await eventually('writes', async () => completed >= target || undefined)
      },
      async stop(): Promise<void> {
        isStopping = true
        await running
        await connection.close()
      },
    }
  }
}

export async function runRollingRestarts(
  cluster: ProcessCluster,
  { rounds, writerCount, writesBetween, signal }: RollingRestartOptions,
): Promise<RollingRestartResult> {
  const { members } = cluster
  const load = new WriteLoad()
  let leaderRestarts = 0
  for (let restart = 0; restart < rounds * members.length; restart++) {
    const member = members[restart % members.length] as ClusterMember
    // The clients are new for each restart, so that none still avoids the previous member.
    const writers = await Promise.all(
      Array.from({ length: writerCount }, () => load.startWriter(cluster.endpoints)),
    )
    try {
      await Promise.all(writers.map((writer) => writer.complete(writesBetween)))
      if ((await waitForLeader(members)) === member) leaderRestarts++
      await member.stop(signal)
      await member.start()
      await Promise.all(writers.map((writer) => writer.complete(1)))
    } finally {
      await Promise.all(writers.map((writer) => writer.stop()))
    }
  }
  await checkAppliedOnce(members[0] as ClusterMember, load.acknowledged)
  const { acknowledged, failures, longestWaitMs } = load
  return {
    restarts: rounds * members.length,
    leaderRestarts,
    writes: acknowledged.length,
    failures,
    longestWaitMs: Math.round(longestWaitMs),
  }
}

async function checkAppliedOnce(member: ClusterMember, keys: readonly string[]): Promise<void> {
  const range = { key: Buffer.from(prefix), range_end: Buffer.from('rolling0'), keys_only: true }
  const { kvs } = await withMember(member, ({ kv }) =>
    kv.range(RangeRequest.fromPartial(range), callOptions),
  )
  const repeated = kvs.filter(({ version }) => version !== '1').map(({ key }) => String(key))
  assert.deepEqual(repeated, [], 'writes were applied twice')
  const stored = new Set(kvs.map(({ key }) => String(key)))
  const missing = keys.filter((key) => !stored.has(key))
  assert.deepEqual(missing, [], 'acknowledged writes are missing')
}
