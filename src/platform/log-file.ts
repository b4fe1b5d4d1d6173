// `LogFile` appends log lines to a file synchronously, so that the last line before a crash is not
// lost. With rotation enabled, a full file is renamed to include a timestamp and a new one is
// started:
//
//     etcd.log                              the current file
//     etcd-2026-12-18T17-16-41.123.log      a rotated file (a backup)
//     etcd-2026-12-17T09-00-12.004.log.gz   a rotated file that has been compressed
//
// The names, order and limits match those of lumberjack, the library that etcd uses, so the same
// log collectors work for both.
//
// The path may also name a pipe or a terminal, such as /dev/stderr. That is never rotated, and its
// reader is never waited for.
import fs from 'node:fs'
import path from 'node:path'
import { pipeline } from 'node:stream/promises'
import { createGzip } from 'node:zlib'
import { absolutePath } from './files/absolute-path.js'
import type { DescriptorOutput } from './streams/descriptor-output.js'
import { openNonBlockingOutput } from './streams/non-blocking-output.js'
import { localIsoTime } from './time/local-time.js'

export interface LogRotation {
  sizeMaxBytes: number
  /** Rotated files older than this are removed. 0 means no age limit. */
  ageMaxMs: number
  /** The number of rotated files to keep; the oldest are removed first. 0 means no limit. */
  backupsMax: number
  /** Whether rotated files are named with local time instead of UTC. */
  isLocalTime: boolean
  /** Whether rotated files are compressed with gzip. */
  isCompressed: boolean
}

export interface LogFileOptions {
  /** The rotation settings, or undefined to let the file grow without limit. */
  rotation: LogRotation | undefined
  /** Returns the Unix time in milliseconds. */
  wall: () => number
  /**
   * Reports an error with the log file itself, which cannot be logged. It is called once per
   * distinct message.
   */
  onProblem(text: string): void
}

/** The maximum amount of log output buffered for a slow reader. Further lines are dropped. */
export const pendingLogBytesMax = 1024 * 1024

export class LogFile {
  readonly #file: string
  readonly #options: LogFileOptions
  readonly #reportedErrors = new Set<string>()
  /** The output for a path that is not a regular file. */
  readonly #stream: DescriptorOutput | undefined
  #fd: number
  #size: number
  #cleanupPromise: Promise<void> = Promise.resolve()

  /** Opens the file for appending. Throws the system error if that fails. */
  constructor(file: string, options: LogFileOptions) {
    this.#file = file
    this.#options = options
    if (options.rotation !== undefined)
      fs.mkdirSync(path.dirname(absolutePath(file)), { recursive: true })
    this.#fd = this.#open()
    const stats = fs.fstatSync(this.#fd)
    this.#size = stats.size
    this.#stream = stats.isFile() ? undefined : openNonBlockingOutput(this.#fd)
    this.#stream?.on('error', (error) => this.#reportError(error))
    this.#scheduleCleanup()
  }

  write(line: string): void {
    const bytes = Buffer.from(line)
    if (this.#stream !== undefined) {
      if (this.#stream.writableLength < pendingLogBytesMax) this.#stream.write(bytes)
      return
    }
    const { rotation } = this.#options
    try {
      const isFull = rotation !== undefined && this.#size + bytes.length > rotation.sizeMaxBytes
      if (isFull && this.#size > 0) this.#rotate(rotation)
      this.#size += fs.writeSync(this.#fd, bytes)
    } catch (error) {
      this.#reportError(error as Error)
    }
  }

  async close(): Promise<void> {
    await this.#cleanupPromise
    // A stream may write its last lines until the process exits.
    if (this.#stream === undefined) fs.closeSync(this.#fd)
  }

  /** Opens the file. With rotation enabled, only its owner can read it, as in etcd. */
  #open(): number {
    return fs.openSync(this.#file, 'a', this.#options.rotation === undefined ? 0o666 : 0o600)
  }

  #rotate(rotation: LogRotation): void {
    const { dir, name, ext } = path.parse(this.#file)
    let ms = this.#options.wall()
    const backupPath = () => path.join(dir, `${name}-${formatTimestamp(ms, rotation)}${ext}`)
    while (fs.existsSync(backupPath()) || fs.existsSync(`${backupPath()}.gz`)) ms++
    fs.renameSync(this.#file, backupPath())
    const oldFd = this.#fd
    this.#fd = this.#open()
    this.#size = 0
    fs.closeSync(oldFd)
    this.#scheduleCleanup()
  }

  #scheduleCleanup(): void {
    const { rotation } = this.#options
    if (rotation === undefined) return
    this.#cleanupPromise = this.#cleanupPromise
      .then(() => this.#cleanUpBackups(rotation))
      .catch((error: Error) => this.#reportError(error))
  }

  async #cleanUpBackups({ ageMaxMs, backupsMax, isCompressed }: LogRotation): Promise<void> {
    if (ageMaxMs === 0 && backupsMax === 0 && !isCompressed) return
    const backups = this.#listBackups()
    const now = this.#options.wall()
    const exceedsLimits = ({ ms }: Backup, index: number) =>
      (backupsMax > 0 && index >= backupsMax) || (ageMaxMs > 0 && now - ms > ageMaxMs)
    for (const { file } of backups.filter(exceedsLimits)) fs.rmSync(file, { force: true })
    if (!isCompressed) return
    const remainingBackups = backups.filter((backup, index) => !exceedsLimits(backup, index))
    for (const { file } of remainingBackups) if (!file.endsWith('.gz')) await compress(file)
  }

  /** Lists the rotated files, newest first. */
  #listBackups(): Backup[] {
    const { dir, name, ext } = path.parse(this.#file)
    const folder = dir === '' ? '.' : dir
    return fs
      .readdirSync(folder)
      .flatMap((fileName) => {
        const uncompressedName = fileName.replace(/\.gz$/, '')
        if (!uncompressedName.startsWith(`${name}-`) || !uncompressedName.endsWith(ext)) return []
        const ms = parseTimestamp(
          uncompressedName.slice(name.length + 1, uncompressedName.length - ext.length),
        )
        return ms === undefined ? [] : [{ file: path.join(folder, fileName), ms }]
      })
      .sort((a, b) => b.ms - a.ms)
  }

  #reportError({ message }: Error): void {
    if (this.#reportedErrors.has(message)) return
    this.#reportedErrors.add(message)
    this.#options.onProblem(`cannot write the log to ${this.#file}: ${message}`)
  }
}

/** A rotated file, with the time of its rotation in Unix milliseconds. */
interface Backup {
  file: string
  ms: number
}

/** Formats a time for a file name, such as 2026-12-18T17-16-41.123. */
function formatTimestamp(ms: number, { isLocalTime }: LogRotation): string {
  const time = isLocalTime ? localIsoTime(ms) : new Date(ms).toISOString().slice(0, -1)
  return time.replaceAll(':', '-')
}

/**
 * Parses the timestamp in a file name. Local times are read as UTC, which affects only the age
 * limit.
 */
function parseTimestamp(text: string): number | undefined {
  const [, day, hour, minute, seconds] =
    /^(\d{4}-\d\d-\d\d)T(\d\d)-(\d\d)-(\d\d\.\d{3})$/.exec(text) ?? []
  return day === undefined ? undefined : Date.parse(`${day}T${hour}:${minute}:${seconds}Z`)
}

async function compress(file: string): Promise<void> {
  const tempFile = `${file}.gz.part`
  await pipeline(
    fs.createReadStream(file),
    createGzip(),
    fs.createWriteStream(tempFile, { mode: 0o600 }),
  )
  fs.renameSync(tempFile, `${file}.gz`)
  fs.rmSync(file)
}
