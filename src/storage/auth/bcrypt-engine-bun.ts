// This module replaces bcrypt-engine.ts in the single executable, and uses Bun's native bcrypt.
// Without a JIT compiler, bcrypt.ts takes four times as long, and a worker would interpret it.
//
// `hash` occupies a thread of the pool that also syncs the WAL, and that pool has only two threads
// on a small machine. Concurrent hashes therefore still need workers.
import { passwordBytesMax } from './bcrypt.js'
import type { BcryptEngine, HashRequest } from './bcrypt-engine.js'

interface NativeRequest {
  password: Uint8Array
  options: { algorithm: 'bcrypt'; cost: number }
  expectedHash: string | undefined
}

declare const Bun: {
  readonly password: {
    hash(password: Uint8Array, options: NativeRequest['options']): Promise<string>
    hashSync(password: Uint8Array, options: NativeRequest['options']): string
    verify(password: Uint8Array, hash: string): Promise<boolean>
  }
}

export const workerSource = `
  const { parentPort } = require('node:worker_threads')
  parentPort.on('message', ({ password, options, expectedHash }) => {
    parentPort.postMessage(expectedHash === undefined
      ? Bun.password.hashSync(password, options)
      : Bun.password.verifySync(password, expectedHash))
  })`

export const bcryptEngine: BcryptEngine = {
  hashSync(request) {
    const { password, options } = toNativeRequest(request)
    return toResult(request, Bun.password.hashSync(password, options))
  },
  async hash(request) {
    const { password, options, expectedHash } = toNativeRequest(request)
    const response = await (expectedHash === undefined
      ? Bun.password.hash(password, options)
      : Bun.password.verify(password, expectedHash))
    return toResult(request, response)
  },
  async hashOnWorker(request, call) {
    return toResult(request, await call(toNativeRequest(request)))
  },
}

/**
 * Bun refuses an empty password. bcrypt appends a zero byte to a password and repeats the result,
 * so a single zero byte has the same hash. Bun would also replace a password that is too long with
 * its SHA-512, whereas etcd ignores the excess.
 */
function toNativeRequest({ password, cost, expectedHash }: HashRequest): NativeRequest {
  const bytes = password.length === 0 ? [0] : password.subarray(0, passwordBytesMax)
  return { password: Uint8Array.from(bytes), options: { algorithm: 'bcrypt', cost }, expectedHash }
}

/** Bun labels a new hash as version 2b. It is the same as 2a, which etcd writes. */
function toResult({ expectedHash }: HashRequest, response: unknown): string {
  if (expectedHash === undefined) return `$2a$${String(response).slice('$2b$'.length)}`
  return response === true ? expectedHash : ''
}
