// This module mounts a small file system, so that a test can really fill a disk.
import { execFileSync } from 'node:child_process'

/** Mounts a file system of this size on the existing directory `dir`, until it is disposed of. */
export function mountSmallDisk(dir: string, sizeBytes: number): Disposable {
  const options = `size=${sizeBytes},mode=700`
  execFileSync('mount', ['-t', 'tmpfs', '-o', options, 'tmpfs', dir], { stdio: 'ignore' })
  return { [Symbol.dispose]: () => void execFileSync('umount', [dir]) }
}

/** Returns whether this process may mount, which needs Linux and root. */
export function canMountSmallDisk(): boolean {
  if (process.platform !== 'linux' || process.getuid?.() !== 0) return false
  try {
    // Mount in a separate namespace, so that nothing is left behind.
    execFileSync('unshare', ['-m', 'mount', '-t', 'tmpfs', 'tmpfs', '/mnt'], { stdio: 'ignore' })
    return true
  } catch {
    return false
  }
}
