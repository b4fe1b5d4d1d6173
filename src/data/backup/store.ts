// `Store` is the storage that holds a backup: a sorted list of named files. It requires only
// operations that an S3 bucket also supports: files are never renamed, and a finished file never
// changes. A copy of the store made at any time is therefore a valid backup.
//
// A file's name does not show whether it is finished. That is recorded in the header of a later
// segment (a file of changes); see `readChain`.
import path from 'node:path'
import type { FileHandle, Files } from '../../platform/files.js'

export interface StoredFile {
  readonly name: string
  readonly size: number
  /**
   * The name of a missing object in the middle of the file. In a bucket, a file consists of several
   * objects. This field is set if the object that should follow the first `size` bytes is missing
   * although later ones exist.
   */
  readonly missingPartName?: string
}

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
  /** Whether appended bytes soon become durable without a call to `sync`. */
  readonly syncsAutomatically?: boolean
  /** Lists the files, sorted bytewise by name. */
  list(): Promise<readonly StoredFile[]>
  /** Opens a file for reading. */
  open(name: string): Promise<FileHandle>
  /** Creates a file. Fails with the code EEXIST if it exists. */
  create(name: string): Promise<AppendOnlyFile>
  /** Removes a file. A missing file is not an error. */
  remove(name: string): Promise<void>
}

/** Thrown when another process has created a file that this backup agent was about to create. */
export class SecondWriterError extends Error {
  override readonly name = 'SecondWriterError'

  constructor(store: string) {
    const problem = `${store} has files that somebody else wrote just now`
    super(`${problem}: only one follower may write to a backup`)
  }
}

export function createFolderStore(folder: string, files: Files): Store {
  const pathOf = (name: string): string => path.join(folder, name)
  return {
    name: folder,
    async list() {
      const storedFiles: StoredFile[] = []
      for (const name of await files.list(folder)) {
        const stat = await files.stat(pathOf(name))
        // Another process may have pruned the file since it was listed.
        if (stat?.isFile) storedFiles.push({ name, size: stat.size })
      }
      return storedFiles
    },
    open: (name) => files.open(pathOf(name), 'read'),
    async create(name) {
      return new LocalAppendOnlyFile(name, await files.open(pathOf(name), 'create'), () =>
        files.syncDir(folder),
      )
    },
    async remove(name) {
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
