// log-file.ts: a file that log lines are appended to, each at once, so that the last one before a
// crash is there. With rotation a file that is full gets the time into its name, and a new one
// takes its place:
//
//     etcd.log   etcd-2026-12-18T17-16-41.123.log   etcd-2026-12-17T09-00-12.004.log.gz
//
// Names, order and limits are those of lumberjack, etcd's library, so that what collects the one
// collects the other.
import fs from 'node:fs'
import path from 'node:path'
import { pipeline } from 'node:stream/promises'
import { createGzip } from 'node:zlib'

export interface LogRotation {
  sizeMaxBytes: number
  /** Older backups are removed; 0: none. */
  ageMaxMs: number
  /** More backups are removed, the oldest first; 0: none. */
  backupsMax: number
  /** Backups are named by local time, not UTC. */
  isLocalTime: boolean
  isCompressed: boolean
}

export interface LogFileOptions {
  /** Undefined: the file grows. */
  rotation: LogRotation | undefined
  wall: () => number
  /** What goes wrong with the log cannot be logged. Called once a reason. */
  onProblem(text: string): void
}

export class LogFile {
  readonly #file: string
  readonly #options: LogFileOptions
  readonly #reportedErrors = new Set<string>()
  #fd: number
  #size: number
  #cleanupPromise: Promise<void> = Promise.resolve()

  /** @throws what the system has against it */
  constructor(file: string, options: LogFileOptions) {
    this.#file = file
    this.#options = options
    if (options.rotation !== undefined) fs.mkdirSync(path.dirname(file), { recursive: true })
    this.#fd = this.#open()
    this.#size = fs.fstatSync(this.#fd).size
    this.#scheduleCleanup()
  }

  write(line: string): void {
    const bytes = Buffer.from(line)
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
    fs.closeSync(this.#fd)
  }

  /** What rotates is nobody else's to read, as in etcd. */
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

  /** The newest first. */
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
    this.#options.onProblem(`cannot write the log to ${this.#file}: ${message}\n`)
  }
}

interface Backup {
  file: string
  ms: number
}

/** 2026-12-18T17-16-41.123 */
function formatTimestamp(ms: number, { isLocalTime }: LogRotation): string {
  const zoneOffsetMs = isLocalTime ? new Date(ms).getTimezoneOffset() * 60_000 : 0
  return new Date(ms - zoneOffsetMs).toISOString().slice(0, -1).replaceAll(':', '-')
}

/** Local times are taken for UTC, which only matters to the limit of days. */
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
