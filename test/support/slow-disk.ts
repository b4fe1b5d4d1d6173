// This module starts servers whose disk is slow.
import { setTimeout as delay } from 'node:timers/promises'
import { type ProcessCluster, type Program, startProcessCluster } from './cluster.js'
import { type EmbeddedServer, startEmbedded } from './embedded.js'
import { FakeFiles, seededRandom } from './fake-files.js'
import { freePorts } from './free-ports.js'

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
 * Runs a command with each fdatasync delayed by 80 ms. With -D the command stays the direct child,
 * so that stopping it also ends strace.
 */
export const slowSyncWrapper: readonly string[] = [
  ...['strace', '-D', '-f', '--seccomp-bpf', '-o', '/dev/null', '-e', 'trace=fdatasync'],
  ...['-e', 'inject=fdatasync:delay_enter=80ms'],
]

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
