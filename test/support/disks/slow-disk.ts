// This module starts servers whose disk is slow.
import { realpathSync, renameSync, symlinkSync } from 'node:fs'
import path from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { freePorts } from '../network/free-ports.js'
import { findProgram } from '../programs/find-program.js'
import { needsInstalled } from '../runner/skipping.js'
import { type ProcessCluster, type Program, startProcessCluster } from '../servers/cluster.js'
import { type EmbeddedServer, startEmbedded } from '../servers/embedded.js'
import { seededRandom } from '../values/seeded-random.js'
import { FakeFiles } from './fake-files.js'
import { temporaryDir } from './temporary-dir.js'

export const needsStrace = needsInstalled(findProgram('strace') !== undefined, 'strace')

/** The files are in memory, so that the speed of the machine's disk does not matter. */
export async function startServerWithDisk(disk: { syncMs: number }): Promise<EmbeddedServer> {
  const files = new FakeFiles({ random: seededRandom(1) })
  const open = files.open.bind(files)
  files.open = async (file, mode) => {
    const handle = await open(file, mode)
    const sync = async (): Promise<void> => {
      if (disk.syncMs > 0) await delay(disk.syncMs)
      await handle.sync()
    }
    return { ...handle, sync }
  }
  return startEmbedded({ files, dataDir: '/data', config: { name: 'a' } })
}

/**
 * Runs a command with each fdatasync delayed. With -D the command stays the direct child, so that
 * stopping it also ends strace.
 */
const delaySyncs = (syncMs: number): string[] => [
  ...['strace', '-D', '-f', '--seccomp-bpf', '-o', '/dev/null', '-e', 'trace=fdatasync'],
  ...['-e', `inject=fdatasync:delay_enter=${syncMs}ms`],
]

export const slowSyncWrapper: readonly string[] = delaySyncs(80)

export interface AgingDisk extends Disposable {
  readonly dataDir: string
  /** The wrapper command for the etcd that uses `dataDir`. */
  readonly within: readonly string[]
  slowDown(): void
}

/**
 * Creates a disk that is fast until `slowDown`, so that a member starts and is filled quickly.
 * strace delays only a file under a second name, to which `slowDown` renames the data directory.
 * That file is the write-ahead log. With a slow database too, etcd would apply one write in two
 * syncs, and concurrent clients would only see it time out.
 */
export function createAgingDisk({ syncMs }: { syncMs: number }): AgingDisk {
  const tempDir = temporaryDir('slow-disk-')
  const dir = realpathSync(tempDir.dir)
  const dataDir = path.join(dir, 'fast')
  const slowDir = path.join(dir, 'slow')
  const wal = path.join(slowDir, 'member/wal/0000000000000000-0000000000000000.wal')
  return {
    dataDir,
    within: [...delaySyncs(syncMs), '-P', wal],
    slowDown() {
      renameSync(dataDir, slowDir)
      symlinkSync(slowDir, dataDir)
    },
    [Symbol.dispose]: tempDir[Symbol.dispose],
  }
}

/** Starts three processes, of which `m2` has a slow disk. */
export async function startClusterWithSlowMember(program: Program): Promise<ProcessCluster> {
  const ports = await freePorts(6)
  return startProcessCluster({
    programs: [program, program, program],
    locationOf: (at) => ({
      endpoint: `127.0.0.1:${ports[at]}`,
      clientUrl: `http://127.0.0.1:${ports[at]}`,
      peerUrl: `http://127.0.0.1:${ports[at + 3]}`,
      within: at === 1 ? slowSyncWrapper : [],
    }),
  })
}
