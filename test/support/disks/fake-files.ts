// `FakeFiles` is an in-memory file system that loses unsynced data in a crash.
//
// Each file has the bytes that readers see, the bytes that are durable, and the list of changes
// since the last sync. `crash()` uses the seed to decide how much of each change reached the disk:
//
//     write       any subset of its 512-byte sectors; the file grows to cover them
//     truncate    applied or not
//     rename, create, remove in a directory    a prefix of those since its last syncDir
//
// A write that is cut short by a full disk or a power failure writes whole sectors. Synced data
// always survives. Handles opened before a crash are invalid after it. Ranges that were never
// written are not stored, so preallocated files use no memory.
import path from 'node:path'
import type { FileHandle, FileStat, Files, OpenMode } from '../../../src/platform/files/files.js'
import { FakeDir, FakeFile, wholeSectors } from './fake-disk.js'

export interface FakeFilesOptions {
  /** Returns an integer in [0, limit). It decides what survives a crash. */
  random: (limit: number) => number
}

/** Thrown by every operation from the failure scheduled by `powerFailsAfter()` until `crash()`. */
export class PowerFailure extends Error {
  override readonly name = 'PowerFailure'
}

export class FakeFiles implements Files {
  /** The number of calls of each kind. A test may reset them to zero. */
  readonly counts = { reads: 0, writes: 0, syncs: 0, dirSyncs: 0 }
  /** The remaining free space. Sparse and overwritten bytes consume it too. */
  spaceBytes = Number.POSITIVE_INFINITY
  /** The number of handles that have not been closed. */
  openCount = 0
  /** Called before each file sync. If it throws, the sync fails with that error. */
  onSync: (file: string) => void | Promise<void> = () => {}
  readonly #random: (limit: number) => number
  #root = new FakeDir()
  #changesUntilFailure = Number.POSITIVE_INFINITY
  #boot = 0
  #inodes = 1n

  constructor({ random }: FakeFilesOptions) {
    this.#random = random
  }

  /**
   * Allows this many more changes. The next change is applied partially, and all later operations
   * fail.
   */
  powerFailsAfter(changes: number): void {
    this.#changesUntilFailure = changes
  }

  get hasPower(): boolean {
    return this.#changesUntilFailure >= 0
  }

  /** Simulates a reboot. Unsynced changes are lost or partially kept. */
  crash(): void {
    this.#boot++
    this.#changesUntilFailure = Number.POSITIVE_INFINITY
    this.#root = this.#root.afterCrash(this.#random)
  }

  async open(file: string, mode: OpenMode): Promise<FileHandle> {
    this.#requirePower()
    const { dir, name } = this.#parentOf(file)
    const entry = dir.entries.get(name)
    if (entry instanceof FakeDir) throw fsError('EISDIR', 'illegal operation on a directory', file)
    if (mode !== 'create') {
      if (entry === undefined) throw notFound(file)
      return this.#handle(file, entry)
    }
    if (entry !== undefined) throw fsError('EEXIST', 'file already exists', file)
    this.#change()
    const newFile = new FakeFile(this.#inodes++)
    dir.change([[name, newFile]])
    return this.#handle(file, newFile)
  }

  async readFile(file: string): Promise<Buffer> {
    this.#requirePower()
    const entry = this.#file(file)
    const content = Buffer.alloc(entry.length)
    entry.read(content, 0)
    return content
  }

  async list(dir: string): Promise<string[]> {
    this.#requirePower()
    const names = [...this.#dir(dir).entries.keys()]
    return names.sort((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)))
  }

  async exists(file: string): Promise<boolean> {
    return (await this.stat(file)) !== undefined
  }

  async stat(file: string): Promise<FileStat | undefined> {
    this.#requirePower()
    const entry = this.#find(file)
    if (entry === undefined) return undefined
    if (entry instanceof FakeDir) {
      return { isDirectory: true, isFile: false, size: 0, mode: 0o700, inode: 0n }
    }
    const { length: size, inode } = entry
    return { isDirectory: false, isFile: true, size, mode: 0o600, inode }
  }

  /** This file system has no symbolic links. */
  async realPath(file: string): Promise<string> {
    return path.resolve('/', file)
  }

  async makeDir(dir: string): Promise<void> {
    this.#requirePower()
    let at = this.#root
    for (const name of pathSegments(dir)) {
      let next = at.entries.get(name)
      if (next instanceof FakeFile) throw fsError('ENOTDIR', 'not a directory', dir)
      if (next === undefined) {
        this.#change()
        next = new FakeDir()
        at.change([[name, next]])
      }
      at = next
    }
  }

  async rename(from: string, to: string): Promise<void> {
    this.#requirePower()
    const source = this.#parentOf(from)
    const target = this.#parentOf(to)
    const moved = source.dir.entries.get(source.name)
    if (moved === undefined) throw notFound(from)
    const replaced = target.dir.entries.get(target.name)
    if (replaced instanceof FakeDir && replaced.entries.size > 0) {
      throw fsError('ENOTEMPTY', 'directory not empty', to)
    }
    if (source.dir !== target.dir) throw new Error('renames between directories are not modelled')
    this.#change()
    source.dir.change([
      [source.name, undefined],
      [target.name, moved],
    ])
  }

  async remove(file: string): Promise<void> {
    this.#requirePower()
    if (this.#find(file) === undefined) return
    this.#change()
    const { dir, name } = this.#parentOf(file)
    dir.change([[name, undefined]])
  }

  async syncDir(dir: string): Promise<void> {
    this.#requirePower()
    const entry = this.#dir(dir)
    this.#change()
    this.counts.dirSyncs++
    entry.sync()
  }

  #handle(name: string, file: FakeFile): FileHandle {
    const boot = this.#boot
    let isOpen = true
    this.openCount++
    const check = () => {
      this.#requirePower()
      if (!isOpen) throw fsError('EBADF', 'bad file descriptor', name)
      if (boot !== this.#boot) throw new PowerFailure(`${name} was opened before the crash`)
    }
    return {
      read: async (buffer, position) => {
        check()
        this.counts.reads++
        return file.read(buffer, position)
      },
      write: async (buffers, position) => {
        check()
        this.counts.writes++
        const data = Buffer.concat(buffers)
        const fitting = wholeSectors(data, position, this.spaceBytes)
        this.#change(() => {
          file.write(wholeSectors(fitting, position, this.#random(fitting.length + 1)), position)
        })
        file.write(fitting, position)
        this.spaceBytes -= fitting.length
        if (fitting.length < data.length) {
          throw fsError('ENOSPC', 'no space left on device', name)
        }
      },
      sync: async () => {
        check()
        this.counts.syncs++
        await this.onSync(name)
        check()
        this.#change()
        file.sync()
      },
      truncate: async (length) => {
        check()
        this.#change()
        file.truncate(length)
      },
      size: async () => {
        check()
        return file.length
      },
      close: async () => {
        if (!isOpen) throw fsError('EBADF', 'bad file descriptor', name)
        isOpen = false
        this.openCount--
      },
      [Symbol.asyncDispose]() {
        return this.close()
      },
    }
  }

  #requirePower(): void {
    if (!this.hasPower) throw new PowerFailure('the power is off')
  }

  /** Counts a change. If the power fails during this change, calls `applyPartially` and throws. */
  #change(applyPartially: () => void = () => {}): void {
    if (this.#changesUntilFailure-- > 0) return
    applyPartially()
    throw new PowerFailure('the power went off')
  }

  #parentOf(file: string): { dir: FakeDir; name: string } {
    return { dir: this.#dir(path.dirname(file)), name: path.basename(file) }
  }

  #dir(dir: string): FakeDir {
    const entry = this.#find(dir)
    if (entry === undefined) throw notFound(dir)
    if (entry instanceof FakeFile) throw fsError('ENOTDIR', 'not a directory', dir)
    return entry
  }

  #file(file: string): FakeFile {
    const entry = this.#find(file)
    if (entry === undefined) throw notFound(file)
    if (entry instanceof FakeDir) throw fsError('EISDIR', 'illegal operation on a directory', file)
    return entry
  }

  #find(file: string): FakeFile | FakeDir | undefined {
    let at: FakeFile | FakeDir | undefined = this.#root
    for (const name of pathSegments(file)) {
      if (!(at instanceof FakeDir)) return undefined
      at = at.entries.get(name)
    }
    return at
  }
}

/** On Windows, both kinds of slash separate the segments, and the drive is ignored. */
const pathSegments = (file: string): string[] =>
  file
    .slice(path.parse(file).root.length)
    .replaceAll(path.sep, '/')
    .split('/')
    .filter((part) => part !== '')

function fsError(code: string, reason: string, file: string): Error {
  return Object.assign(new Error(`${code}: ${reason}, '${file}'`), { code })
}

const notFound = (file: string): Error => fsError('ENOENT', 'no such file or directory', file)
