// This module replaces locking-open.ts in the single executable. On Windows, Bun drops the flag for
// an open without sharing, so this module calls the system itself.
import fs from 'node:fs/promises'
import path from 'node:path'
import { type OpenWithFlags, windowsFlags } from './file-locks.js'

export const openWithLockFlags: OpenWithFlags = (file, flags) =>
  process.platform === 'win32' && (flags & windowsFlags.exclusive) !== 0
    ? openWithoutSharing(file)
    : fs.open(file, flags)

interface Kernel32 {
  CreateFileW(
    name: Buffer,
    access: number,
    shareMode: number,
    security: null,
    disposition: number,
    attributes: number,
    template: null,
  ): bigint
  CloseHandle(handle: bigint): number
}

declare const process: {
  readonly platform: string
  getBuiltinModule(id: 'bun:ffi'): {
    dlopen(name: string, signatures: object): { symbols: Kernel32 }
  }
}

const genericRead = 0x8000_0000
const noSharing = 0
const openExisting = 3
const invalidHandle = -1n

let kernel32: Kernel32 | undefined

async function openWithoutSharing(file: string): ReturnType<OpenWithFlags> {
  kernel32 ??= process.getBuiltinModule('bun:ffi').dlopen('kernel32.dll', {
    CreateFileW: { args: ['ptr', 'u32', 'u32', 'ptr', 'u32', 'u32', 'ptr'], returns: 'i64' },
    CloseHandle: { args: ['i64'], returns: 'i32' },
  }).symbols
  const { CreateFileW, CloseHandle } = kernel32
  const name = Buffer.from(`${path.toNamespacedPath(file)}\0`, 'utf16le')
  const handle = CreateFileW(name, genericRead, noSharing, null, openExisting, 0, null)
  if (handle !== invalidHandle) return { close: async () => void CloseHandle(handle) }
  // The runtime may overwrite GetLastError() before it can be read. An ordinary open throws for
  // every cause other than sharing, such as a missing file.
  await (await fs.open(file)).close()
  throw Object.assign(new Error(`${file} is open in another process`), { code: 'EBUSY' })
}
