// This module records what the caller of this process has set up for it, and a child process must
// inherit in turn: open descriptors, and an ignored SIGHUP. The runtimes pass on neither reliably.
import fs from 'node:fs'

interface Inheritance {
  /** The descriptors above 2 that the shell opened, as for `3>&1`, `200>lock` or `<(command)`. */
  readonly descriptors: readonly number[]
  /**
   * Whether the caller ignores SIGHUP, as nohup does. Only the single executable on Linux can know
   * that, because Node restores the default action at startup.
   */
  readonly ignoresHangup: boolean
}

let recorded: Inheritance = { descriptors: [], ignoresHangup: false }

export const inheritance = (): Inheritance => recorded

/** Call this before the process keeps a file or socket open, and before it listens for SIGHUP. */
export function recordInheritance(): void {
  try {
    const isLinux = process.platform === 'linux'
    const status = isLinux ? fs.readFileSync('/proc/self/status', 'latin1') : ''
    recorded = {
      descriptors: findShellDescriptors(isLinux ? '/proc/self/fd' : '/dev/fd'),
      // SIGHUP is the lowest bit of the hexadecimal mask.
      ignoresHangup: /^SigIgn:.*[13579bdf]$/m.test(status),
    }
  } catch {
    // Windows has no such folders, and a chroot may lack them.
  }
}

/**
 * The runtime's own descriptors are recognized by having no file type, or by being pipes with both
 * ends in this process.
 */
function findShellDescriptors(folder: string): number[] {
  const open = fs.readdirSync(folder).flatMap((name) => {
    try {
      return { descriptor: Number(name), stats: fs.fstatSync(Number(name)) }
    } catch {
      return [] // It was the descriptor of the folder itself.
    }
  })
  const isInherited = (stats: fs.Stats): boolean => {
    if (!stats.isFIFO()) return stats.isFile() || stats.isCharacterDevice() || stats.isSocket()
    const ends = open.filter((it) => it.stats.ino === stats.ino && it.stats.dev === stats.dev)
    return ends.length === 1 || ends.some(({ descriptor }) => descriptor < 3)
  }
  return open.filter((it) => it.descriptor > 2 && isInherited(it.stats)).map((it) => it.descriptor)
}
