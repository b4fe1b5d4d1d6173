// This module computes the SHA-256 of a large file on a worker thread, while the main thread
// processes the same file. The worker reads the file itself, because passing it the data would cost
// the main thread, which has more to do, a tenth of its time.
import { Worker } from 'node:worker_threads'

/** A chunk of this size stays in the CPU cache between reading and hashing. */
const chunkBytes = 256 * 1024

/** The worker's code. It is a string because the CLI is bundled into a single file. */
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
 * Returns the digest of the first `sizeBytes` of an open file, or of the whole file if it is
 * shorter. Rejects with a read error or with the signal's reason. The worker has exited by the time
 * the promise settles.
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
