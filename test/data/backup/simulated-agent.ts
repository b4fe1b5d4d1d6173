// A test helper that runs backup agents against the simulation's model cluster, on simulated time.
import {
  type BackupAgentDeps,
  runBackupAgent,
} from '../../../src/data/backup/agent/backup-agent.js'
import { readChain } from '../../../src/data/backup/chain/chain.js'
import type { BackupConnection } from '../../../src/data/backup/cluster/cluster-queries.js'
import { newestMoment } from '../../../src/data/backup/read/moment.js'
import { lockStore } from '../../../src/data/backup/store/lock.js'
import { openStore } from '../../../src/data/backup/store/open-store.js'
import type { MomentSuffix } from '../../../src/data/keyspace/sources/source-spec.js'
import { BackupCluster } from '../../simulation/backup/cluster.js'
import { connectAgent } from '../../simulation/backup/connection.js'
import { SimulatedProcess } from '../../simulation/backup/process.js'
import { restoreMember } from '../../simulation/backup/restores.js'
import { copyContents, createFolder, type Storage } from '../../simulation/backup/storage.js'
import { VirtualTime } from '../../simulation/virtual-time.js'
import { captureLog } from '../../support/capture-log.js'
import { seededRandom } from '../../support/values/seeded-random.js'

interface AgentOptions extends Partial<BackupAgentDeps> {
  intervalMs?: number
  /** Changes the connection before the agent uses it. */
  alter?(connection: BackupConnection): void
}

export function simulateAgent(storage: Storage) {
  const [time, random] = [new VirtualTime(), seededRandom(1)]
  const machine = { time, random, wall: () => 1_800_000_000_000 + time.now }
  const cluster = new BackupCluster(time, random)
  const logLines: string[] = []
  const log = captureLog((line) => void logLines.push(line))
  const { signal } = new AbortController()
  let historyCount = 0
  async function follow(process: SimulatedProcess, options: AgentOptions): Promise<void> {
    const { intervalMs = 1000, alter } = options
    const deps = { clock: process.clock, signal, log }
    const access = storage.access(process)
    const { store } = await lockStore(storage.path, access, { ...deps, intervalMs })
    // A connection creates a service client on each access, so only a copy can be altered.
    const connection = { ...(await connectAgent(cluster, process)) }
    alter?.(connection)
    await runBackupAgent({
      ...deps,
      store,
      connection,
      random: { below: random, bytes: () => Buffer.of(cluster.position.history, historyCount++) },
      snapshotEveryMs: 86_400_000,
      ...options,
    })
  }
  async function advance(seconds: number, { isWriting }: { isWriting: boolean }): Promise<void> {
    for (let tick = 0; tick < seconds * 50; tick++) {
      time.after(20, () => isWriting && tick % 50 === 0 && cluster.write())
      await time.runUntil(time.now + 20)
    }
  }
  const readBackup = async () => readChain(await openStore(storage.path, storage.access()))
  return {
    cluster,
    logLines,
    wall: machine.wall,
    /** Starts an agent, and returns a function that kills it. */
    start(options: AgentOptions = {}): () => void {
      const process = new SimulatedProcess(machine)
      follow(process, options).catch((error) => logLines.push(`ends: ${error.message}`))
      return () => process.lifetime.end()
    },
    /** Writes one change a second. */
    run: (seconds: number) => advance(seconds, { isWriting: true }),
    idle: (seconds: number) => advance(seconds, { isWriting: false }),
    readBackup,
    readNewest: async () => newestMoment(await readBackup()),
    /** Throws unless the restore is refused or has keys that the cluster had. */
    async restore(moment: MomentSuffix = {}) {
      const copy = await createFolder(await copyContents(storage))
      const reader = { ...copy.access(), cluster, clock: new SimulatedProcess(machine).clock }
      return restoreMember(reader, { ...moment, path: copy.path })
    },
    lastFile: async (kind: string) =>
      (await storage.names()).findLast((name) => name.endsWith(kind)) ?? '',
  }
}
