// This module extracts the snapshot from a gzip file, as Kubermatic writes it, or from a zip
// archive, as k3s writes it. It streams the data and verifies the archive's checksum.
import { tmpdir } from 'node:os'
import path from 'node:path'
import { pipeline, Readable, type Transform } from 'node:stream'
import { createGunzip, createInflateRaw } from 'node:zlib'
import crc32 from 'crc-32'
import yauzl from 'yauzl'
import type { FileHandle, Files } from '../../../platform/files/files.js'
import { InvalidDataError } from '../../../platform/operating-error.js'
import { systemRandom } from '../../../platform/random.js'
import { systemErrorText } from '../../../platform/system-error.js'
import { SnapshotError } from '../errors.js'
import { hasDatabaseMagic } from './diagnose-file.js'

export type ArchiveFormat = 'gzip' | 'zip'

interface Archive {
  readonly file: string
  readonly handle: FileHandle
  readonly format: ArchiveFormat
}

/** The size of each read and of each decompressed chunk, of which only a few are in memory. */
const chunkBytes = 256 * 1024

/** Returns an open temporary file with the snapshot. Closing it frees its space. */
export async function extractToTempFile(
  archive: Archive,
  { files, signal }: { files: Files; signal?: AbortSignal | undefined },
): Promise<FileHandle> {
  const rethrowWriteError = (cause: unknown): never => {
    const reason = systemErrorText(cause) ?? String(cause)
    const problem = `cannot unpack ${archive.file} in ${tmpdir()}: ${reason}`
    throw new SnapshotError(problem, { cause, hint: 'set TMPDIR to another directory' })
  }
  const tempFile = path.join(tmpdir(), `tsctl-unpacked-${systemRandom.bytes(8).toString('hex')}`)
  const content = await files.open(tempFile, 'create').catch(rethrowWriteError)
  try {
    // The file holds secrets. Without a name, it disappears however this process ends.
    await files.remove(tempFile)
    let sizeBytes = 0
    for await (const chunk of decompress(archive)) {
      signal?.throwIfAborted()
      await content.write([chunk], sizeBytes).catch(rethrowWriteError)
      sizeBytes += chunk.length
    }
    if (await hasDatabaseMagic(content)) return content
    const problem = `${archive.file} is compressed, and its content is not an etcd snapshot`
    throw new SnapshotError(`${problem}: unpack it first`)
  } catch (error) {
    await content.close()
    throw error
  }
}

async function* decompress(archive: Archive): AsyncGenerator<Buffer> {
  const { file, handle, format } = archive
  try {
    if (format === 'zip') return yield* readOnlyZipEntry(archive)
    const compressed = readRange(handle, { from: 0, to: await handle.size() })
    yield* transform(compressed, createGunzip({ chunkSize: chunkBytes }))
  } catch (cause) {
    // The errors of zlib have a code that starts with Z_, and those of yauzl have none. Any other
    // code belongs to a failed read, which says nothing about the archive.
    const { code = 'Z_', message } = cause as NodeJS.ErrnoException
    const isDamage = code.startsWith('Z_') || cause instanceof InvalidDataError
    if (cause instanceof SnapshotError || !isDamage) throw cause
    const problem = `${file} is a truncated or damaged ${format} file`
    throw new SnapshotError(`${problem} (${message}): use another copy`, { cause })
  }
}

const zipMethods = { stored: 0, deflate: 8 }

async function* readOnlyZipEntry({ file, handle }: Archive): AsyncGenerator<Buffer> {
  // yauzl would reject an absolute name while it decodes it, but no name is used as a path here.
  const options = { autoClose: false, decodeStrings: false }
  const reader = new HandleReader(handle)
  const zip = await yauzl.fromRandomAccessReaderPromise(reader, await handle.size(), options)
  const entries: yauzl.Entry[] = []
  for await (const entry of zip.eachEntry()) {
    if (!entry.fileNameRaw.toString().endsWith('/')) entries.push(entry)
  }
  const [entry] = entries
  if (entry === undefined || entries.length > 1) {
    const problem = `${file} is a zip archive of ${entries.length} files instead of one snapshot`
    throw new SnapshotError(`${problem}: unpack it first`)
  }
  if (entry.isEncrypted() || !Object.values(zipMethods).includes(entry.compressionMethod)) {
    const problem = `${file} is encrypted, or compressed with a method other than deflate`
    throw new SnapshotError(`${problem}: unpack it first`)
  }
  const { fileDataStart: from } = await zip.readLocalFileHeaderPromise(entry, { minimal: true })
  const stored = readRange(handle, { from, to: from + entry.compressedSize })
  const isDeflated = entry.compressionMethod === zipMethods.deflate
  const chunks = isDeflated
    ? transform(stored, createInflateRaw({ chunkSize: chunkBytes }))
    : stored
  // yauzl does not verify the checksum, and zlib.crc32 needs Node 20.15.
  let checksum = 0
  for await (const chunk of chunks) {
    checksum = crc32.buf(chunk, checksum)
    yield chunk
  }
  if (checksum >>> 0 !== entry.crc32) throw new InvalidDataError('incorrect checksum')
}

/** Lets yauzl read the directory of an archive through a `FileHandle`, which may be in a bucket. */
class HandleReader extends yauzl.RandomAccessReader {
  readonly #handle: FileHandle

  constructor(handle: FileHandle) {
    super()
    this.#handle = handle
  }

  override read(
    buffer: Buffer,
    offset: number,
    length: number,
    position: number,
    callback: (error: Error | null, bytesRead?: number) => void,
  ): void {
    this.#handle
      .read(buffer.subarray(offset, offset + length), position)
      .then((bytesRead) => callback(null, bytesRead), callback)
  }
}

async function* readRange(
  handle: FileHandle,
  { from, to }: { from: number; to: number },
): AsyncGenerator<Buffer> {
  for (let offset = from; offset < to; offset += chunkBytes) {
    const chunk = Buffer.allocUnsafe(Math.min(chunkBytes, to - offset))
    yield chunk.subarray(0, await handle.read(chunk, offset))
  }
}

/** The callback is empty, because `pipeline` also passes every error to the result's reader. */
const transform = (chunks: AsyncIterable<Buffer>, stream: Transform): AsyncIterable<Buffer> =>
  pipeline(Readable.from(chunks, { objectMode: false }), stream, () => {})
