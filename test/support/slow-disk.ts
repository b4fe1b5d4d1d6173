// This module starts servers whose disk is slow.
import { setTimeout as delay } from 'node:timers/promises'
import { type Files, systemFiles } from '../../src/platform/files.js'
import { type ProcessCluster, type Program, startProcessCluster } from './cluster.js'
import { type EmbeddedServer, startEmbedded } from './embedded.js'
import { freePorts } from './free-ports.js'

/** The real sync is left out, so that the speed of the machine's disk does not matter. */
export async function startServerWithDisk(disk: { syncMs: number }): Promise<EmbeddedServer> {
  const files: Files = {
    ...systemFiles,
    async open(file, mode) {
      const sync = async (): Promise<void> => (disk.syncMs > 0 ? delay(disk.syncMs) : undefined)
      return { ...(await systemFiles.open(file, mode)), sync }
    },
  }
  return startEmbedded({ files, config: { name: 'a' } })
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
