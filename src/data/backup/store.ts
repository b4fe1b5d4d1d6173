// store.ts: the place that a backup lives in, as reader and writer see it: names that sort, and
// bytes behind them. It asks for no more than a bucket can do, too: nothing is renamed, and what a
// finished file holds never changes. So a copy that is made at any time is a backup.
//
// No name says that a file is finished. That is told by a file that was begun later: chain.ts.
import path from 'node:path'
import type { FileHandle, Files } from '../../platform/files.js'

export interface StoredFile {
  readonly name: string
  readonly size: number
  /** What has to be behind these bytes, and is not there, although more of the file is. */
  readonly missing?: string
}

/** A file that is being written: only ever longer. */
export interface AppendOnlyFile {
  readonly name: string
  /** Of what was written without an error. */
  readonly size: number
  /** Of them, what readers have; absent: all. */
  readonly uploadedSize?: number
  /** When it fails, the next call writes over what there is of this one. */
  append(chunks: readonly Uint8Array[]): Promise<void>
  /** Returns when everything that was appended outlasts a loss of power. */
  sync(): Promise<void>
  close(): Promise<void>
}

export interface Store {
  /** What a message calls it. */
  readonly name: string
  /** What is appended outlasts a loss of power soon, without being asked. */
  readonly syncsAutomatically?: boolean
  /** In byte order of their names. */
  list(): Promise<readonly StoredFile[]>
  /** To be read only. */
  open(name: string): Promise<FileHandle>
  /** Fails with the code EEXIST when there is such a file. */
  create(name: string): Promise<AppendOnlyFile>
  /** What is not there is no error. */
  remove(name: string): Promise<void>
}

/** Somebody else has made a file that was ours to make. */
export class SecondWriterError extends Error {
  override readonly name = 'SecondWriterError'

  constructor(store: string) {
    const problem = `${store} has files that somebody else wrote just now`
    super(`${problem}: only one follower may write to a backup`)
  }
}

export function folderStore(folder: string, files: Files): Store {
  const pathOf = (name: string): string => path.join(folder, name)
  return {
    name: folder,
    async list() {
      const storedFiles: StoredFile[] = []
      for (const name of await files.list(folder)) {
        const stat = await files.stat(pathOf(name))
        // Others may take old files away meanwhile.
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
  size = 0
  readonly #handle: FileHandle
  readonly #syncDirectory: () => Promise<void>
  #isDirectorySynced = false

  constructor(name: string, handle: FileHandle, syncDirectory: () => Promise<void>) {
    this.name = name
    this.#handle = handle
    this.#syncDirectory = syncDirectory
  }

  async append(chunks: readonly Uint8Array[]): Promise<void> {
    await this.#handle.write(chunks, this.size)
    for (const { length } of chunks) this.size += length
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
