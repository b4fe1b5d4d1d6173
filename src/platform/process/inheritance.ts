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
      descriptors: selectInherited(
        listDescriptors(isLinux ? '/proc/self/fd' : '/dev/fd'),
        performance.timeOrigin,
      ),
      // SIGHUP is the lowest bit of the hexadecimal mask.
      ignoresHangup: /^SigIgn:.*[13579bdf]$/m.test(status),
    }
  } catch {
    // Windows has no such folders, and a chroot may lack them.
  }
}

interface OpenDescriptor {
  readonly descriptor: number
  readonly stats: Pick<fs.Stats, 'mode' | 'dev' | 'ino' | 'atimeMs' | 'mtimeMs'>
}

const listDescriptors = (folder: string): OpenDescriptor[] =>
  fs.readdirSync(folder).flatMap((name) => {
    try {
      return { descriptor: Number(name), stats: fs.fstatSync(Number(name)) }
    } catch {
      return [] // It was the descriptor of the folder itself.
    }
  })

/** File times can lag behind the clock. Loading the runtime takes longer than this. */
const fileTimeLagMs = 2

/**
 * Returns the descriptors above 2 that are not the runtime's own event queues and pipes. Node sets
 * close-on-exec on the inherited ones too, so only `fstat` distinguishes them.
 */
export function selectInherited(open: readonly OpenDescriptor[], processStartMs: number): number[] {
  const { S_IFMT, S_IFIFO, S_IFREG, S_IFCHR, S_IFSOCK } = fs.constants
  const isInherited = ({ mode, dev, ino, atimeMs, mtimeMs }: OpenDescriptor['stats']): boolean => {
    // An event queue has no file type on Linux, and is a FIFO without an inode on macOS.
    if ((mode & S_IFMT) !== S_IFIFO) return [S_IFREG, S_IFCHR, S_IFSOCK].includes(mode & S_IFMT)
    if (ino === 0) return false
    const ends = open.filter(({ stats }) => stats.ino === ino && stats.dev === dev)
    if (ends.some(({ descriptor }) => descriptor < 3)) return true
    // The runtime has both ends of its pipes, so an inherited pair is dropped too, such as the
    // jobserver of `make -j`. On macOS, where a pipe has no device, each end has its own inode, but
    // the times show whether it existed before this process.
    if (dev !== 0) return ends.length === 1
    return Math.min(atimeMs, mtimeMs) < processStartMs - fileTimeLagMs
  }
  return open.filter((it) => it.descriptor > 2 && isInherited(it.stats)).map((it) => it.descriptor)
}
