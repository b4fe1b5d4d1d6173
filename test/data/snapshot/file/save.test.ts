// Tests saving a snapshot stream: the result is either a complete snapshot file or no file at all.
import { mkdir, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { StreamingDigest } from '../../../../src/data/snapshot/file/digest.js'
import {
  type SaveProgress,
  type SnapshotBlob,
  saveSnapshot,
} from '../../../../src/data/snapshot/file/save.js'
import { type FileHandle, type Files, systemFiles } from '../../../../src/platform/files/files.js'
import { temporaryDir } from '../../../support/disks/temporary-dir.js'
import { privateFileMode, symlinkOrSkip } from '../../../support/programs/other-systems.js'
import { blobsOf, withDigest } from '../../../support/storage/snapshot-files.js'

const files = systemFiles
/** The content repeats with an odd period, so that a write at the wrong offset changes it. */
const snapshot = withDigest(Buffer.alloc(3_000_832, 'abcdefghijk'))

test('saves the stream to a file with mode 0600 that replaces the previous one', async () => {
  await using tempDir = temporaryDir()
  const file = tempDir.file('s.db')
  await writeFile(file, 'older')
  const saved = await saveSnapshot(withReusedBuffers(blobsOf(snapshot)), file, { files })
  expect(saved).toEqual({ sizeBytes: snapshot.length, version: '3.7.0' })
  expect((await readFile(file)).equals(snapshot)).toBe(true)
  expect((await stat(file)).mode & 0o777).toBe(privateFileMode)
  expect(await readdir(tempDir.dir)).toEqual(['s.db'])
})

/**
 * Yields each blob in a buffer that is overwritten afterwards, as a connection that reuses its
 * buffers does.
 */
async function* withReusedBuffers(
  blobs: AsyncIterable<SnapshotBlob>,
): AsyncGenerator<SnapshotBlob> {
  for await (const { blob, ...rest } of blobs) {
    const copy = Buffer.from(blob)
    yield { ...rest, blob: copy }
    copy.fill(0)
  }
}

test('overwrites a .part file left by an interrupted run', async () => {
  await using tempDir = temporaryDir()
  await writeFile(tempDir.file('s.db.part'), Buffer.alloc(9_000_000, 'y'))
  await saveSnapshot(blobsOf(snapshot), tempDir.file('s.db'), { files })
  expect((await readFile(tempDir.file('s.db'))).equals(snapshot)).toBe(true)
  expect(await readdir(tempDir.dir)).toEqual(['s.db'])
})

test('of two overlapping runs, the earlier one leaves the file of the later one alone', async () => {
  await using tempDir = temporaryDir()
  const file = tempDir.file('s.db')
  await writeFile(file, 'older')
  const startPaused = async () => {
    let onOpen = () => {}
    let resume = () => {}
    const opened = new Promise<void>((resolve) => (onOpen = resolve))
    const resumed = new Promise<void>((resolve) => (resume = resolve))
    async function* blobs() {
      onOpen()
      await resumed
      yield* blobsOf(snapshot)
    }
    const saved = saveSnapshot(blobs(), file, { files })
    // A run that cannot open its file never reads the stream.
    await Promise.race([opened, saved])
    return { saved, resume }
  }
  const [earlier, later] = [await startPaused(), await startPaused()]
  earlier.resume()
  await expect(earlier.saved).rejects.toThrow('nothing was saved: another process has replaced')
  expect(await readFile(file, 'utf8')).toBe('older')
  later.resume()
  await later.saved
  expect((await readFile(file)).equals(snapshot)).toBe(true)
  expect(await readdir(tempDir.dir)).toEqual(['s.db'])
})

test('does not write through a .part file that is a link', async ({ skip }) => {
  await using tempDir = temporaryDir()
  await writeFile(tempDir.file('precious'), 'kept')
  await symlinkOrSkip(tempDir.file('precious'), tempDir.file('s.db.part'), skip)
  await saveSnapshot(blobsOf(snapshot), tempDir.file('s.db'), { files })
  expect((await readFile(tempDir.file('precious'))).length).toBe('kept'.length)
  expect((await readFile(tempDir.file('s.db'))).equals(snapshot)).toBe(true)
})

test('reports the received and remaining bytes as progress', async () => {
  await using tempDir = temporaryDir()
  const reports: SaveProgress[] = []
  const progress = (done: SaveProgress): void => void reports.push(done)
  await saveSnapshot(blobsOf(snapshot, 1_000_000), tempDir.file('s.db'), { files, progress })
  expect(reports).toEqual([
    { receivedBytes: 1_000_000, remainingBytes: 2_000_832 },
    { receivedBytes: 2_000_000, remainingBytes: 1_000_832 },
    { receivedBytes: 3_000_000, remainingBytes: 832 },
    { receivedBytes: 3_000_832, remainingBytes: 0 },
    { receivedBytes: 3_000_864, remainingBytes: 0 },
  ])
})

test('a target that is not a file receives every byte in order', async () => {
  const parts: Uint8Array[] = []
  const write = async (data: Uint8Array): Promise<void> => void parts.push(data)
  await saveSnapshot(blobsOf(snapshot), { write }, { files })
  expect(Buffer.concat(parts).equals(snapshot)).toBe(true)
})

test('the result does not depend on the blob size', async () => {
  await using tempDir = temporaryDir()
  const file = tempDir.file('s.db')
  const intact = withDigest(Buffer.alloc(2048, 'abcdefghijk'))
  const damaged = Buffer.from(intact).fill(0, 77, 78)
  for (const size of [1, 31, 32, 33, 511, 100_000]) {
    await rm(file, { force: true })
    const saved = await saveSnapshot(blobsOf(intact, size), file, { files })
    expect(saved.sizeBytes).toBe(intact.length)
    expect(await readFile(file)).toEqual(intact)
    await expect(saveSnapshot(blobsOf(damaged, size), file, { files })).rejects.toThrow(
      'expected sha256',
    )
  }
  const sizes = fc.array(fc.integer({ min: 1, max: 5000 }), { minLength: 1, maxLength: 50 })
  fc.assert(
    fc.property(sizes, (cuts) => {
      const digest = new StreamingDigest()
      const bytes = withDigest(Buffer.alloc(10_240, 'z'))
      let at = 0
      for (let turn = 0; at < bytes.length; turn++) {
        const end = at + (cuts[turn % cuts.length] ?? 1)
        digest.update(bytes.subarray(at, end))
        at = Math.min(end, bytes.length)
      }
      const { stored, computed } = digest.end()
      expect(stored?.equals(computed)).toBe(true)
    }),
  )
})

async function* failingStream(after: number, error: Error): AsyncGenerator<SnapshotBlob> {
  let count = 0
  for await (const blob of blobsOf(snapshot)) {
    if (count++ === after) throw error
    yield blob
  }
}

const corrupted = Buffer.from(snapshot)
corrupted.writeUInt8(0, 77)

const failureCases: [what: string, blobs: () => AsyncIterable<SnapshotBlob>, message: string][] = [
  [
    'a stream that ends too early',
    () => blobsOf(snapshot.subarray(0, 1_000_000)),
    'sha256 checksum not found [bytes: 1000000]',
  ],
  ['an empty stream', async function* () {}, 'sha256 checksum not found [bytes: 0]'],
  ['a wrong byte', () => blobsOf(corrupted), 'expected sha256 ['],
  ['a stream that breaks', () => failingStream(40, new Error('rpc error')), 'rpc error'],
]

for (const [what, blobs, message] of failureCases) {
  test(`${what} keeps the previous file and leaves nothing else behind`, async () => {
    await using tempDir = temporaryDir()
    await writeFile(tempDir.file('s.db'), 'older')
    await expect(saveSnapshot(blobs(), tempDir.file('s.db'), { files })).rejects.toThrow(message)
    expect(await readdir(tempDir.dir)).toEqual(['s.db'])
    expect(await readFile(tempDir.file('s.db'), 'utf8')).toBe('older')
  })
}

test('reports a digest mismatch in the same format as etcd', async () => {
  const target = { write: async (): Promise<void> => {} }
  const list = '\\[\\d+( \\d+){31}\\]'
  await expect(saveSnapshot(blobsOf(corrupted), target, { files })).rejects.toThrow(
    new RegExp(`^expected sha256 ${list}, got ${list}$`),
  )
})

test('a target in a missing directory fails with an open error', async () => {
  await using tempDir = temporaryDir()
  const file = tempDir.file('no/s.db')
  await expect(saveSnapshot(blobsOf(snapshot), file, { files })).rejects.toThrow(
    `could not open ${file}.part (open ${file}.part: no such file or directory)`,
  )
})

test('a directory at the path of the .part file is left unchanged', async () => {
  await using tempDir = temporaryDir()
  await mkdir(tempDir.file('s.db.part'))
  await writeFile(tempDir.file('s.db.part/precious'), '')
  await expect(saveSnapshot(blobsOf(snapshot), tempDir.file('s.db'), { files })).rejects.toThrow(
    'is a directory',
  )
  expect(await readdir(tempDir.file('s.db.part'))).toEqual(['precious'])
})

test('a directory at the target path fails with a rename error', async () => {
  await using tempDir = temporaryDir()
  const file = tempDir.file('s.db')
  await mkdir(file)
  await expect(saveSnapshot(blobsOf(snapshot), file, { files })).rejects.toThrow(
    `could not rename ${file}.part to ${file} (rename`,
  )
  expect(await readdir(tempDir.dir)).toEqual(['s.db'])
})

for (const [call, message] of [
  ['write', 'could not write snapshot: write FILE.part: no space left on device'],
  ['sync', 'could not fsync snapshot: sync FILE.part: no space left on device'],
] as const) {
  test(`a disk that is full at ${call} leaves nothing`, async () => {
    await using tempDir = temporaryDir()
    const file = tempDir.file('s.db')
    const full = filesFullAt(call)
    await expect(saveSnapshot(blobsOf(snapshot), file, { files: full })).rejects.toThrow(
      message.replace('FILE', file),
    )
    expect(await readdir(tempDir.dir)).toEqual([])
  })
}

function filesFullAt(call: 'write' | 'sync'): Files {
  const noSpace = async (): Promise<never> => {
    throw Object.assign(new Error('ENOSPC: no space'), { code: 'ENOSPC' })
  }
  return {
    ...files,
    async open(file, mode) {
      const handle: FileHandle = await files.open(file, mode)
      const close = async (): Promise<never> => {
        await handle.close()
        throw new Error('not closed')
      }
      return { ...handle, [call]: noSpace, close }
    },
  }
}
