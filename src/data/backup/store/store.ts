// `Store` is the storage that holds a backup: a sorted list of named files. It requires only
// operations that an S3 bucket also supports: files are never renamed, and a finished file never
// changes. A copy of the store made at any time is therefore a valid backup.
//
// A file's name does not show whether it is finished. That is recorded in the header of a later
// segment (a file of changes); see `readChain`.

import path from 'node:path'
import type { FileHandle, Files } from '../../../platform/files/files.js'
import { createGarbageLimiter } from '../../../platform/memory/garbage.js'
import { hasErrorCode, OperatingError } from '../../../platform/operating-error.js'
import { CorruptionError } from '../../../storage/errors.js'
import { isRefusal } from '../../s3/errors.js'
import { SnapshotError } from '../../snapshot/errors.js'
import { type BucketFile, groupObjectsByFile } from './bucket-layout.js'
import { lockFileName, type StoredFile } from './file-names.js'
import { ObjectReader } from './object-reader.js'

/** A file that is being written and can only be appended to. */
export interface AppendOnlyFile {
  readonly name: string
  /** The number of bytes that were appended successfully. */
  readonly size: number
  /** How many of those bytes are visible to readers. If it is absent, all of them are. */
  readonly uploadedSize?: number
  /**
   * Appends `chunks` to the file. If a call fails, the next call overwrites any bytes that the
   * failed one wrote.
   */
  append(chunks: readonly Uint8Array[]): Promise<void>
  /** Resolves when all appended bytes would survive a power failure. */
  sync(): Promise<void>
  close(): Promise<void>
}

export interface Store {
  /** The store's location, as shown in messages. */
  readonly name: string
  /**
   * The time after which appended bytes become durable without a call to `sync`. It is undefined if
   * they do not, as in a folder.
   */
  readonly uploadIntervalMs?: number | undefined
  /** Lists the files, sorted bytewise by name. */
  list(): Promise<readonly StoredFile[]>
  /** Opens a file for reading. */
  open(name: string): Promise<FileHandle>
  /**
   * Fills `buffer` with bytes that this store has written, and returns whether they were still in
   * memory. They say nothing about the stored file. Only a bucket has this method.
   */
  readFromMemory?(name: string, buffer: Uint8Array, position: number): boolean
  /** Creates a file. Fails with the code EEXIST if it exists. */
  create(name: string): Promise<AppendOnlyFile>
  /**
   * Creates a segment without waiting. It stays in memory until the last segment that this store
   * created is stored, and failures are reported by the file. Only a bucket has this method.
   */
  createDeferred?(name: string): AppendOnlyFile
  /**
   * Stores a small file for another process than the agent, so that the file appears complete and
   * the agent can read it. It is absent in a bucket, where `create` does both.
   */
  publish?(name: string, content: Uint8Array): Promise<void>
  /** Removes a file. A missing file is not an error. */
  remove(name: string): Promise<void>
  /** Returns whether an agent's lock file exists. It is absent in a bucket, which has none. */
  hasLockFile?(): Promise<boolean>
}

/** Thrown when another process has created a file that this backup agent was about to create. */
export class SecondWriterError extends OperatingError {
  readonly code = 'secondWriter'

  constructor(store: string) {
    super(`another \`backup follow\` has just created files in ${store}; only one may run`)
  }
}

/**
 * Thrown when a backup location must not be written to, because it is in use, was removed or
 * contains unrelated files.
 */
export class FolderError extends OperatingError {
  readonly code = 'invalidBackupFolder'
}

/** Returns whether a file that could be read has invalid content. */
export const isDamageError = (error: unknown): error is CorruptionError | SnapshotError =>
  error instanceof CorruptionError || error instanceof SnapshotError

/** Returns whether the disk could not read a file, which counts as damage to that file. */
export const isUnreadableError = (error: unknown): boolean => hasErrorCode(error, 'EIO')

/**
 * Removes a file, and ignores a bucket's refusal to delete it. Use it only for files that are
 * harmless if they remain.
 */
export async function removeIfAllowed(store: Store, name: string): Promise<void> {
  try {
    await store.remove(name)
  } catch (error) {
    if (!isRefusal(error)) throw error
  }
}

/** Returns a store whose reads fail once `signal` is aborted, so that a long check ends soon. */
export const abortableStore = (store: Store, signal: AbortSignal): Store =>
  interceptReads(store, () => {
    signal.throwIfAborted()
    return false
  })

/** Returns a store that reads from `store` only what `writer` no longer has in memory. */
export function preferMemoryOf(writer: Store, store: Store): Store {
  if (writer.readFromMemory === undefined) return store
  const noteGarbage = createGarbageLimiter()
  return interceptReads(store, (name, buffer, position) => {
    noteGarbage(buffer.length)
    return writer.readFromMemory?.(name, buffer, position) ?? false
  })
}

/** Calls `tryRead` before each read, and skips the read if it has filled the buffer. */
function interceptReads(store: Store, tryRead: NonNullable<Store['readFromMemory']>): Store {
  return {
    name: store.name,
    list: () => store.list(),
    create: (name) => store.create(name),
    remove: (name) => store.remove(name),
    async open(name) {
      const handle = await store.open(name)
      return {
        async read(buffer, position) {
          if (!tryRead(name, buffer, position)) return handle.read(buffer, position)
          // Like a real read, this lets the agent receive and upload changes meanwhile.
          await new Promise(setImmediate)
          return buffer.length
        },
        size: () => handle.size(),
        write: (buffers, position) => handle.write(buffers, position),
        truncate: (length) => handle.truncate(length),
        sync: () => handle.sync(),
        close: () => handle.close(),
        [Symbol.asyncDispose]: () => handle.close(),
      }
    },
  }
}

/**
 * Returns the store for a folder. The folder may be a copy of a bucket, in which a segment consists
 * of several parts (see `groupObjectsByFile`).
 */
export function createFolderStore(folder: string, files: Files): Store {
  const pathOf = (name: string): string => path.join(folder, name)
  let lastListing: Map<string, BucketFile> | undefined
  async function list(): Promise<BucketFile[]> {
    const entries: StoredFile[] = []
    for (const name of await files.list(folder)) {
      const stat = await files.stat(pathOf(name))
      // Another process may have pruned the file since it was listed.
      if (stat?.isFile) entries.push({ name, size: stat.size })
    }
    const listing = groupObjectsByFile(entries, '')
    lastListing = new Map(listing.map((file) => [file.name, file]))
    return listing
  }
  /**
   * Returns the file if it consists of parts. A folder has parts only if it was copied from a
   * bucket, so the cached listing is sufficient.
   */
  async function findWithParts(name: string): Promise<BucketFile | undefined> {
    if (lastListing === undefined) await list()
    const file = lastListing?.get(name)
    return file?.objects.some(({ offset }) => offset > 0) ? file : undefined
  }
  async function read(name: string, from: number, to: number): Promise<Buffer> {
    await using handle = await files.open(pathOf(name), 'read')
    const bytes = Buffer.allocUnsafe(to - from)
    return bytes.subarray(0, await handle.read(bytes, from))
  }
  return {
    name: folder,
    list,
    hasLockFile: () => files.exists(pathOf(lockFileName)),
    async open(name) {
      const file = await findWithParts(name)
      if (file === undefined) return files.open(pathOf(name), 'read')
      return new ObjectReader({ read }, file, async () => file)
    },
    async create(name) {
      return new LocalAppendOnlyFile(name, await files.open(pathOf(name), 'create'), () =>
        files.syncDir(folder),
      )
    },
    async publish(name, content) {
      const { FileClaim } = await import('../../claim/file-claim.js')
      await using claim = await FileClaim.acquire(pathOf(name), { files, unlockedSuffix: '.part' })
      await claim.replace(content)
    },
    async remove(name) {
      const { objects = [] } = (await findWithParts(name)) ?? {}
      // Remove the last part first, because later parts without earlier ones look like damage.
      for (const { objectName } of objects.toReversed()) await files.remove(pathOf(objectName))
      await files.remove(pathOf(name))
    },
  }
}

class LocalAppendOnlyFile implements AppendOnlyFile {
  readonly name: string
  #size = 0
  readonly #handle: FileHandle
  readonly #syncDirectory: () => Promise<void>
  #isDirectorySynced = false

  constructor(name: string, handle: FileHandle, syncDirectory: () => Promise<void>) {
    this.name = name
    this.#handle = handle
    this.#syncDirectory = syncDirectory
  }

  get size(): number {
    return this.#size
  }

  async append(chunks: readonly Uint8Array[]): Promise<void> {
    await this.#handle.write(chunks, this.#size)
    for (const { length } of chunks) this.#size += length
  }

  async sync(): Promise<void> {
    await this.#handle.sync()
    if (!this.#isDirectorySynced) await this.#syncDirectory()
    this.#isDirectorySynced = true
  }

  close(): Promise<void> {
    return this.#handle.close()
  }
}
