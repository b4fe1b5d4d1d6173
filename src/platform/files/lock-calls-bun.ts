// This module replaces lock-calls.ts in the single executable, which can call the C library. The
// constants and `struct flock` are the same on x64 and arm64, with glibc and with musl.
import type { LockCalls, LockState } from './file-locks.js'

interface Libc {
  flock(descriptor: number, operation: number): number
  fcntl(descriptor: number, command: number, lock: Buffer): number
  __errno_location(): number
}

declare const process: {
  getBuiltinModule(id: 'bun:ffi'): {
    dlopen(name: string, signatures: object): { symbols: Libc }
    toArrayBuffer(address: number, offset: number, length: number): ArrayBuffer
  }
}

/** LOCK_SH and LOCK_EX, each with LOCK_NB. */
const flockOperations = { shared: 1 | 4, exclusive: 2 | 4 }
/** F_OFD_SETLK */
const setLockCommand = 37
/** F_WRLCK */
const writeLockType = 1
const eagain = 11

export const lockCalls: LockCalls = {
  startsProcess: false,
  flock: async (descriptor, kind) => call((libc) => libc.flock(descriptor, flockOperations[kind])),
  async lockByte(descriptor, offset) {
    const lock = Buffer.alloc(32)
    lock.writeInt16LE(writeLockType, 0) // l_type
    lock.writeBigInt64LE(BigInt(offset), 8) // l_start
    lock.writeBigInt64LE(1n, 16) // l_len
    return call((libc) => libc.fcntl(descriptor, setLockCommand, lock))
  },
}

let library: ReturnType<typeof loadLibrary> | undefined

function call(lock: (libc: Libc) => number): LockState {
  library ??= loadLibrary()
  const { libc, errno } = library
  if (lock(libc) === 0) return 'held'
  return errno[0] === eagain ? 'busy' : 'unsupported'
}

function loadLibrary(): { libc: Libc; errno: Int32Array } {
  const { dlopen, toArrayBuffer } = process.getBuiltinModule('bun:ffi')
  // musl has no file of this name, but its loader resolves every name `libc.*` to itself.
  const libc = dlopen('libc.so.6', {
    flock: { args: ['i32', 'i32'], returns: 'i32' },
    fcntl: { args: ['i32', 'i32', 'ptr'], returns: 'i32' },
    __errno_location: { args: [], returns: 'ptr' },
  }).symbols
  // A view reads errno without another call, which could overwrite it.
  return { libc, errno: new Int32Array(toArrayBuffer(libc.__errno_location(), 0, 4)) }
}
