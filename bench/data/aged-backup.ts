// This benchmark compares the costs of an old backup with those of a new one: of the agent a week
// after its snapshot, and of every reader after a year without changes, which is 1 GB of samples.
import { once } from 'node:events'
import { cp, mkdtemp } from 'node:fs/promises'
import path from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { createFolderStore } from '../../src/data/backup/store/store.js'
import { systemFiles } from '../../src/platform/files/files.js'
import {
  type AgedBackupOptions,
  daySeconds,
  writeAgedBackup,
} from '../../test/support/backups/aged-backup.js'
import { budgets } from '../budgets.js'
import type { BenchContext } from '../core-benchmarks.js'
import { compareSamples } from '../harness/comparison.js'
import {
  clientEnv,
  cpuSeconds,
  measureRun,
  type Program,
  peakResidentBytes,
  runtimes,
  startProgram,
  tsctlOn,
} from '../harness/processes.js'
import { bundledServer, startServer } from '../harness/servers.js'

const programs = runtimes.map((runtime) => tsctlOn[runtime])
const goals = budgets.agedBackup
const toMebibytes = (bytes: number): number => Math.round(bytes / 2 ** 20)

export async function benchAgedBackup(bench: BenchContext): Promise<void> {
  await using server = await startServer(bundledServer)
  await compareAgents(bench, server.port)
  await compareReaders(bench, server.port)
}

async function createBackup(dir: string, options: AgedBackupOptions): Promise<string> {
  const folder = await mkdtemp(path.join(dir, 'aged-'))
  await writeAgedBackup(createFolderStore(folder, systemFiles), options)
  return folder
}

/**
 * The agents begin a new history, because the generated one is not their cluster's. They then check
 * its last file every minute, as they would check the file that they had been writing for a week.
 */
async function compareAgents({ dir, print }: BenchContext, port: number): Promise<void> {
  const week = { seconds: 7 * daySeconds, snapshotEverySeconds: 7 * daySeconds }
  const fresh = await createBackup(dir, { seconds: 2 })
  const quiet = await createBackup(dir, week)
  const busy = await createBackup(dir, { ...week, isBusy: true })
  async function compare(program: Program): Promise<void> {
    const measure = (folder: string) => measureAgent(program, { folder, port })
    const [young, ...aged] = await Promise.all([measure(fresh), measure(quiet), measure(busy)])
    for (const [index, old] of aged.entries()) {
      const name = index === 0 ? 'quiet week' : 'busy week'
      for (const [field, label, unit] of [
        ['memory', 'peak memory', 'MiB'],
        ['idleCost', 'idle cost', 'ms'],
      ] as const) {
        const sides = [
          { name, samples: [old[field]] },
          { name: 'new', samples: [young[field]] },
        ] as const
        const format = { digits: 0, unit, goal: goals[field] }
        print(compareSamples(`${program.name}: the agent's ${label}`, ...sides, format))
      }
    }
  }
  await Promise.all(programs.map(compare))
}

/** Returns the peak in MiB, and the processor time in milliseconds for one idle minute. */
async function measureAgent(
  program: Program,
  { folder, port }: { folder: string; port: number },
): Promise<{ memory: number; idleCost: number }> {
  const copy = await mkdtemp(`${folder}-`)
  await cp(folder, copy, { recursive: true })
  const options = { env: clientEnv(port), stdout: 'ignore' } as const
  const agent = startProgram(program, ['backup', 'follow', copy], options)
  const { pid = 0 } = agent
  await setTimeout(30_000)
  const startSeconds = cpuSeconds(pid)
  await setTimeout(60_000)
  if (agent.exitCode !== null) throw new Error(`the agent exited with ${agent.exitCode}`)
  const idleCost = (cpuSeconds(pid) - startSeconds) * 1000
  const memory = toMebibytes(peakResidentBytes(pid))
  agent.kill()
  await once(agent, 'exit')
  return { memory, idleCost }
}

/** `BACKUP` stands for the folder, and `NEW` for a path that does not exist. */
const readers: readonly string[] = [
  'backup status BACKUP',
  'snapshot restore BACKUP@1h --data-dir NEW',
  'backup verify BACKUP',
  'backup prune BACKUP --keep-for 30d --dry-run',
  'history /app/old --from BACKUP',
  'find /app --deleted --from BACKUP',
  'rollback /app --from BACKUP@1h --dry-run',
]

async function compareReaders({ dir, print }: BenchContext, port: number): Promise<void> {
  const year = await createBackup(dir, { seconds: 365 * daySeconds })
  const day = await createBackup(dir, { seconds: daySeconds })
  const env = clientEnv(port)
  print(`readers of a backup of 365 days, and of one day; goal at most ${goals.readerMib} MiB`)
  for (const program of programs) {
    for (const line of readers) {
      async function measure(folder: string): Promise<string> {
        const target = path.join(await mkdtemp(path.join(dir, 'target-')), 'new')
        const args = line
          .split(' ')
          .map((it) => it.replace('NEW', target).replace('BACKUP', folder))
        const { wallMs, peakBytes } = await measureRun(program, args, { env })
        return `${(wallMs / 1000).toFixed(1)} s, ${toMebibytes(peakBytes)} MiB`
      }
      print(`${program.name} ${line}: ${await measure(year)}; ${await measure(day)}`)
    }
  }
}
