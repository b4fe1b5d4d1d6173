// `DirGuard` checks that the paths of a running server still name the files that it opened. No lock
// keeps an operator from deleting or moving a directory, and only the single executable can keep
// etcd out. The directory is lost if one of these mismatches is seen twice in a row:
//
//     - DATA/member or the open WAL segment is missing, or its path names another file
//     - DATA/member/snap is missing
//     - the records that ended the WAL at the last poll have changed, as `cp` of a backup does
//     - another process has a write lock on the WAL
//
// From then on, every change through `files` fails. A false alarm would stop a healthy server, so
// whatever cannot be determined counts as no mismatch.
import path from 'node:path'
import type { FileHandle, FileStat, Files } from '../platform/files/files.js'
import type { Log } from '../platform/log.js'
import { systemClock } from '../platform/time/clock.js'
import { DataDirLostError, DirInUseError } from './errors.js'
import { findSegmentLockedByEtcd, lockSegmentAgainstEtcd } from './etcd-lock.js'
import { guardFiles } from './guarded-files.js'
import type { MemberLock } from './member-lock.js'
import { segmentPaths } from './wal/segment.js'

interface DirGuardDeps {
  dir: string
  dbFile: string
  lock: MemberLock
  files: Files
  log: Log
}

interface OpenedPath {
  readonly file: string
  /** The device and inode when the file was opened, or undefined if they could not be read. */
  readonly id: string | undefined
  readonly descriptor: number | undefined
}

interface OpenedSegment extends OpenedPath {
  readonly handle: FileHandle
  readonly isLocked: boolean
  endOffset: number
  /** The end of the records at the last poll. */
  sample: Sample | undefined
}

interface Sample {
  readonly endOffset: number
  readonly bytes: Buffer
}

interface Mismatch {
  readonly cause: string
  /** The ID of the file that is now at the path. */
  readonly id?: string
}

/** The time between the two observations. It passes in real time, also on a test's clock. */
const confirmationDelayMs = 50

/** Reading the kernel's list of locks takes about 10 ms, so a run of operations shares a result. */
const lockListMaxAgeMs = 250

const sampleBytes = 256

export class DirGuard {
  /** The only `Files` through which the server may use its data directory. */
  readonly files: Files
  readonly #deps: DirGuardDeps
  readonly #memberDir: OpenedPath
  #segment: OpenedSegment | undefined
  #unlockedAtMs = systemClock.now()
  #lostError: DataDirLostError | undefined
  #onLost: (error: Error) => void = () => {}
  #polling: Promise<void> | undefined

  static async create(deps: DirGuardDeps): Promise<DirGuard> {
    return new DirGuard(deps, await identify(`${deps.dir}/member`, deps.lock, deps.files))
  }

  private constructor(deps: DirGuardDeps, memberDir: OpenedPath) {
    this.#deps = deps
    this.#memberDir = memberDir
    this.files = guardFiles(deps.files, {
      checkPaths: async () => {
        await this.#check()
        if (this.#lostError !== undefined) throw this.#lostError
      },
      writeError: () => this.#lostError,
    })
  }

  /** Sets the function that is called when the directory is lost, before any operation fails. */
  onLost(listener: (error: Error) => void): void {
    this.#onLost = listener
  }

  /**
   * Guards the segment to which the WAL appends from now on. The previous one keeps its path and
   * stays open until this resolves, so a rotation is never a mismatch.
   * @throws DirInUseError if another process has locked the first segment that this one opens
   */
  async onSegmentOpened(file: string, handle: FileHandle): Promise<void> {
    const { dir, files } = this.#deps
    const state = await lockSegmentAgainstEtcd(handle, files)
    if (state === 'busy' && this.#segment === undefined) {
      const problem = `data-dir "${dir}" is in use by another process, which locks ${file}`
      throw new DirInUseError(problem, undefined)
    }
    const opened = await identify(file, handle, files)
    const isLocked = state === 'held'
    this.#segment = { ...opened, handle, isLocked, endOffset: 0, sample: undefined }
  }

  onAppended(endOffset: number): void {
    if (this.#segment !== undefined) this.#segment.endOffset = endOffset
  }

  /** Runs the periodic check, and writes a missing lock file again. It never rejects. */
  poll(): Promise<void> {
    this.#polling ??= this.#pollOnce().finally(() => {
      this.#polling = undefined
    })
    return this.#polling
  }

  /** Releases the directory, after the WAL has been closed. */
  async close(): Promise<void> {
    this.#segment = undefined
    await this.#polling
    await this.#check()
    await this.#deps.lock.release({ keepsFile: this.#lostError !== undefined })
  }

  async #pollOnce(): Promise<void> {
    this.#unlockedAtMs = Number.NEGATIVE_INFINITY
    // The new sample is read before the old one is compared, so no change falls between them.
    const segment = this.#segment
    const sample = segment && (await readSample(segment, segment.endOffset).catch(() => undefined))
    await this.#check()
    if (segment && sample) segment.sample = sample
    // If this fails, as on a full disk, the next poll tries again.
    if (this.#lostError === undefined) await this.#deps.lock.restoreFile().catch(() => undefined)
  }

  async #check(): Promise<void> {
    if (this.#lostError !== undefined) return
    const first = await this.#findMismatch()
    if (first === undefined) return
    await new Promise<void>((resolve) => systemClock.after(confirmationDelayMs, resolve).hold?.())
    const second = await this.#findMismatch()
    if (second === undefined || this.#lostError !== undefined) return
    // A path whose inode number changes with every call is on a file system that invents them.
    if (first.cause === second.cause && first.id !== second.id) return
    const { dir, log } = this.#deps
    log.error('lost the data directory; refusing writes until a restart', {
      dir,
      cause: second.cause,
      advice:
        'if this member has the last copy of the data, ' +
        'run `snapshot save FILE --consistency s` before it stops',
    })
    this.#lostError = new DataDirLostError(`lost data-dir "${dir}": ${second.cause}`)
    this.#onLost(this.#lostError)
  }

  async #findMismatch(): Promise<Mismatch | undefined> {
    const { files, dbFile } = this.#deps
    const snapDir = { file: path.dirname(dbFile), id: undefined, descriptor: undefined }
    const results = await Promise.all(
      [
        compareWithPath(this.#memberDir, files),
        compareWithPath(snapDir, files),
        this.#segment && compareWithPath(this.#segment, files),
        this.#segment && compareWithSample(this.#segment),
        this.#findForeignLock(),
      ].map((result) => result?.catch(() => undefined)),
    )
    return results.find((mismatch) => mismatch !== undefined)
  }

  async #findForeignLock(): Promise<Mismatch | undefined> {
    const { dbFile, files } = this.#deps
    if (this.#segment === undefined || this.#segment.isLocked || !files.locks) return undefined
    if (systemClock.now() - this.#unlockedAtMs < lockListMaxAgeMs) return undefined
    const segments = await segmentPaths(path.dirname(this.#segment.file), files)
    const file = await findSegmentLockedByEtcd({ dbFile, segments }, files)
    if (file !== undefined) return { cause: `another process, such as etcd, has locked ${file}` }
    this.#unlockedAtMs = systemClock.now()
    return undefined
  }
}

const fileId = ({ inode, posix }: FileStat): string => `${posix?.device}:${inode}`

async function identify(
  file: string,
  { descriptor }: { descriptor?: number | undefined },
  files: Files,
): Promise<OpenedPath> {
  const stat = await files.stat(file).catch(() => undefined)
  return { file, id: stat && fileId(stat), descriptor }
}

async function compareWithPath(opened: OpenedPath, files: Files): Promise<Mismatch | undefined> {
  const { file, descriptor } = opened
  const stat = await files.stat(file)
  if (stat === undefined) return { cause: `${file} was deleted or moved` }
  const id = fileId(stat)
  if (opened.id === undefined || id === opened.id) return undefined
  // A new number means another file only if the open file has kept its number.
  const openStat = descriptor === undefined ? undefined : await files.statOpen?.(descriptor)
  if (openStat !== undefined && fileId(openStat) !== opened.id) return undefined
  return { cause: `${file} was replaced`, id }
}

async function readSample({ handle }: OpenedSegment, endOffset: number): Promise<Sample> {
  const bytes = Buffer.alloc(Math.min(sampleBytes, endOffset))
  await handle.read(bytes, endOffset - bytes.length)
  return { endOffset, bytes }
}

async function compareWithSample(segment: OpenedSegment): Promise<Mismatch | undefined> {
  const { file, sample } = segment
  if (sample === undefined) return undefined
  const { bytes } = await readSample(segment, sample.endOffset)
  return bytes.equals(sample.bytes) ? undefined : { cause: `${file} was overwritten` }
}
