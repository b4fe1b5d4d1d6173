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

/** Starts three processes, of which strace delays each fdatasync of `m2` by 80 ms. */
export async function startClusterWithSlowMember(program: Program): Promise<ProcessCluster> {
  const ports = await freePorts(6)
  // With -D the member stays the direct child, so that stopping it also ends strace.
  const strace = ['strace', '-D', '-f', '--seccomp-bpf', '-o', '/dev/null', '-e', 'trace=fdatasync']
  return startProcessCluster({
    programs: [program, program, program],
    locationOf: (at) => ({
      endpoint: `127.0.0.1:${ports[at]}`,
      clientUrl: `http://127.0.0.1:${ports[at]}`,
      peerUrl: `http://127.0.0.1:${ports[at + 3]}`,
      within: at === 1 ? [...strace, '-e', 'inject=fdatasync:delay_enter=80ms'] : [],
    }),
  })
}
