// Tests hashing snapshot files on a worker thread: the digest covers all bytes before the stored
// digest at every size, and an abort stops the thread.
import { createHash } from 'node:crypto'
import { open as openPlain, truncate, writeFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { readDigest } from '../../../../src/data/snapshot/file/digest.js'
import { hashOnThread } from '../../../../src/data/snapshot/file/hash-thread.js'
import type { FileHandle } from '../../../../src/platform/files/files.js'
import { inMemoryFiles } from '../../../support/disks/in-memory-files.js'
import { temporaryDir } from '../../../support/disks/temporary-dir.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { files } from '../../../support/storage/bbolt-databases.js'
import { withDigest } from '../../../support/storage/snapshot-files.js'

const mebibyte = 1024 * 1024
const noise = Buffer.alloc(2 * mebibyte, 'some bytes that repeat only after a while ')

async function withFile(
  bytes: Uint8Array,
  use: (handle: FileHandle & { descriptor: number }) => Promise<void>,
): Promise<void> {
  await using dir = temporaryDir()
  await writeFile(dir.file('s'), bytes)
  const { descriptor, ...handle } = await files.open(dir.file('s'), 'read')
  if (descriptor === undefined) throw new Error('a file of the system has a descriptor')
  try {
    await use({ ...handle, descriptor })
  } finally {
    await handle.close()
  }
}

test('the worker hashes the requested number of bytes, or the whole file if it is shorter', async () => {
  await withFile(noise, async ({ descriptor }) => {
    const chunkBytes = mebibyte / 4
    const always = [0, chunkBytes, chunkBytes + 1, noise.length + 9]
    const all = [...always, 1, chunkBytes - 1, noise.length]
    for (const size of repetitions({ always, all })) {
      const digest = await hashOnThread(descriptor, size, undefined)
      const expected = createHash('sha256').update(noise.subarray(0, size)).digest('hex')
      expect(digest.toString('hex')).toBe(expected)
    }
  })
})

test('verifies a large file and detects a change, with and without the worker', async () => {
  // A worker is used from 32 MiB on.
  const bytes = withDigest(Buffer.alloc(33 * mebibyte, 'x'))
  const isValid = async (handle: FileHandle): Promise<boolean | undefined> => {
    const { stored, computed } = await readDigest(handle)
    return stored?.equals(computed)
  }
  const inMemoryHandle = await inMemoryFiles(bytes).open('s', 'read')
  await withFile(bytes, async (handle) => expect(await isValid(handle)).toBe(true))
  expect(await isValid(inMemoryHandle)).toBe(true)
  bytes.writeUInt8(1, 32.5 * mebibyte)
  await withFile(bytes, async (handle) => expect(await isValid(handle)).toBe(false))
  expect(await isValid(inMemoryHandle)).toBe(false)
})

test('a failed read stops the worker with the system error', async () => {
  const directory = await openPlain('.', 'r')
  const hashing = hashOnThread(directory.fd, 1, undefined)
  await expect(hashing).rejects.toMatchObject({ code: 'EISDIR', syscall: 'read' })
  await directory.close()
})

test('an abort stops the worker, both before it starts and while it runs', async () => {
  await withFile(noise, async ({ descriptor }) => {
    const aborted = AbortSignal.abort(new Error('given up'))
    await expect(hashOnThread(descriptor, noise.length, aborted)).rejects.toThrow('given up')
  })
  await using dir = temporaryDir()
  await writeFile(dir.file('huge'), '')
  // Hashing this much would take an hour. The file is sparse and uses no disk space.
  const size = 2 ** 42
  await truncate(dir.file('huge'), size)
  const handle = await openPlain(dir.file('huge'), 'r')
  const controller = new AbortController()
  const hashing = hashOnThread(handle.fd, size, controller.signal)
  controller.abort(new Error('given up'))
  await expect(hashing).rejects.toThrow('given up')
  await handle.close()
})
