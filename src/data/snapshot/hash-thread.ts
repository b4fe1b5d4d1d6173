// hash-thread.ts: SHA-256 of a large file on a thread of its own, while this one looks into the
// same file. The thread reads by itself: to hand it what was read here costs this one, which has
// more to do, a tenth of its time.
import { Worker } from 'node:worker_threads'

/** Stays in the cache of a processor between the reading and the hashing. */
const chunkBytes = 256 * 1024

/** The other side. It stands here as text, because the command is one file without others. */
const workerSource = `
const { parentPort, workerData } = require('node:worker_threads')
const { readSync } = require('node:fs')
const { descriptor, sizeBytes, bufferBytes } = workerData
const hash = require('node:crypto').createHash('sha256')
const chunk = new Uint8Array(bufferBytes)
for (let at = 0; at < sizeBytes; ) {
  const size = readSync(descriptor, chunk, 0, Math.min(bufferBytes, sizeBytes - at), at)
  if (size === 0) break
  hash.update(chunk.subarray(0, size))
  at += size
}
parentPort.postMessage(hash.digest())
`

/**
 * Digest of the first `sizeBytes` of an open file, or of all of it when it is shorter. Rejects
 * with what a read threw, and with the reason of the signal. The thread has ended by then.
 */
export async function hashOnThread(
  descriptor: number,
  sizeBytes: number,
  signal: AbortSignal | undefined,
): Promise<Buffer> {
  signal?.throwIfAborted()
  const worker = new Worker(workerSource, {
    eval: true,
    workerData: { descriptor, sizeBytes, bufferBytes: chunkBytes },
  })
  const listenerCleanup = new AbortController()
  try {
    return await new Promise<Buffer>((resolve, reject) => {
      worker.once('message', (digest: Uint8Array) => resolve(Buffer.from(digest)))
      worker.once('error', reject)
      signal?.addEventListener('abort', () => reject(signal.reason), {
        signal: listenerCleanup.signal,
      })
    })
  } finally {
    listenerCleanup.abort()
    await worker.terminate()
  }
}
