// Tests the durability of the WAL under power failures. A seed determines what is written and its
// size, when the power fails, when the disk is full, and which unsynced data survives. After each
// crash the WAL must open, contain everything that was acknowledged, and be a prefix of what was
// submitted.
import { isDeepStrictEqual } from 'node:util'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import type { Entry, HardState } from '../../../src/protocol/etcd/gen/raft.js'
import { DataDirError, NoSpaceError, WalBrokenError } from '../../../src/storage/errors.js'
import { createWal, type Wal } from '../../../src/storage/wal/open.js'
import { PowerFailure } from '../../support/disks/fake-files.js'
import { repetitions } from '../../support/runner/repetitions.js'
import {
  type Disk,
  dir,
  emptyDisk,
  entry,
  metadata,
  origin,
  reopenWal,
} from '../../support/storage/small-log.js'
import { seededRandom } from '../../support/values/seeded-random.js'

/**
 * The contents that the WAL would have if one particular record were the last to reach the disk.
 */
interface LogContents {
  log: readonly Entry[]
  state: HardState
}

class LogModel {
  /**
   * One entry for each submitted record that may be on disk, oldest first. The first is the initial
   * state.
   */
  submitted: LogContents[] = [{ log: [], state: { term: 0, vote: 0n, commit: 0 } }]
  /** The number of those records that are known to be durable. */
  acknowledged = 1
  /** The number of those records whose save has completed, with or without a sync. */
  written = 1
  readonly #random: (limit: number) => number

  constructor(random: (limit: number) => number) {
    this.#random = random
  }

  get #last(): LogContents {
    const last = this.submitted.at(-1)
    if (last === undefined) throw new Error('no record was submitted')
    return last
  }

  /**
   * Generates the next save: new entries, which sometimes overwrite uncommitted ones, and a commit
   * index.
   */
  next(): { entries: Entry[]; state: HardState } {
    const { log, state } = this.#last
    const overwrites = this.#random(5) === 0 && log.length > state.commit
    const term = Math.max(1, state.term, log.at(-1)?.Term ?? 0) + (overwrites ? 1 : 0)
    const keptCount = overwrites
      ? state.commit + this.#random(log.length - state.commit)
      : log.length
    const entries = Array.from({ length: 1 + this.#random(3) }, (_, at) =>
      entry(keptCount + 1 + at, { term, size: this.#random(4) === 0 ? this.#random(1500) : 30 }),
    )
    const commit = state.commit + this.#random(keptCount - state.commit + 1)
    const after = { term, vote: metadata.nodeId, commit }
    const logs = entries.map((_, at) => [...log.slice(0, keptCount), ...entries.slice(0, at + 1)])
    this.submitted.push(...logs.map((partialLog) => ({ log: partialLog, state })))
    this.submitted.push({ log: logs.at(-1) ?? [], state: after })
    return { entries, state: after }
  }

  /**
   * Checks that the recovered log equals the contents after one of the submitted records, and
   * continues from it.
   */
  recover(entries: readonly Entry[], state: HardState): void {
    const candidates = this.submitted.slice(this.acknowledged - 1)
    const matches = candidates.filter(
      (contents) => isSameLog(contents.log, entries) && isDeepStrictEqual(contents.state, state),
    )
    expect(matches.length, `${entries.length} entries, commit ${state.commit}`).toBeGreaterThan(0)
    this.submitted = [{ log: entries, state }]
    this.acknowledged = 1
    this.written = 1
  }
}

const empty = Buffer.alloc(0)

const isSameLog = (a: readonly Entry[], b: readonly Entry[]): boolean =>
  a.length === b.length &&
  a.every(({ Term, Data }, at) => {
    const other = b[at]
    return other?.Term === Term && (Data ?? empty).equals(other.Data ?? empty)
  })

/** Performs concurrent saves until the power fails. */
async function saveUntilPowerFails(
  wal: Wal,
  model: LogModel,
  disk: Disk,
  random: (limit: number) => number,
) {
  while (disk.files.hasPower) {
    if (random(12) === 0) disk.files.spaceBytes = random(1000)
    const inFlight = Array.from({ length: 1 + random(4) }, async () => {
      const { entries, state } = model.next()
      const position = model.submitted.length
      const sync = random(4) > 0
      await wal.save(state, entries, sync)
      // An unsynced save may or may not be in the file, so it remains a candidate without being
      // acknowledged.
      if (sync) model.acknowledged = Math.max(model.acknowledged, position)
      model.written = Math.max(model.written, position)
    })
    const outcomes = await Promise.allSettled(inFlight)
    const failed = outcomes.find((outcome) => outcome.status === 'rejected')
    if (failed?.reason instanceof NoSpaceError) {
      // The failed saves are guaranteed not to be in the log.
      model.submitted.length = model.written
      model.acknowledged = model.written
      disk.files.spaceBytes = Number.POSITIVE_INFINITY
    } else if (failed !== undefined) {
      expect(disk.files.hasPower, String(failed.reason)).toBe(false)
    }
  }
}

async function hasLog({ files }: Disk): Promise<boolean> {
  return (await files.exists(dir)) && (await files.list(dir)).some((name) => name.endsWith('.wal'))
}

async function openOrCreateWal(disk: Disk, model: LogModel): Promise<Wal> {
  if (!(await hasLog(disk))) {
    expect(model.acknowledged).toBe(1)
    return createWal(dir, metadata, disk.options)
  }
  const { wal, entries, hardState } = await reopenWal(dir, origin, disk.options)
  model.recover(entries, hardState)
  await checkSegmentHeads(disk)
  return wal
}

/**
 * Checks that each segment begins with its own checksum record, because a reader may start at any
 * segment.
 */
async function checkSegmentHeads({ files }: Disk): Promise<void> {
  for (const name of await files.list(dir)) {
    if (!name.endsWith('.wal')) continue
    const head = (await files.readFile(`${dir}/${name}`)).subarray(8, 10)
    expect([name, head.toString('hex')]).toEqual([name, '0804'])
  }
}

/** Simulates one machine through many power failures. */
async function simulate(seed: number): Promise<void> {
  const random = seededRandom(seed)
  const disk = await emptyDisk({ segmentBytes: 1024 + random(8192), seed: seed + 1 })
  const model = new LogModel(random)
  for (let round = 0; round < 12; round++) {
    disk.files.powerFailsAfter(random(round % 3 === 0 ? 12 : 60))
    try {
      await saveUntilPowerFails(await openOrCreateWal(disk, model), model, disk, random)
    } catch (error) {
      // `DataDirError` adds context and keeps the original error as its cause.
      const reason = error instanceof DataDirError ? error.cause : error
      if (!(reason instanceof PowerFailure)) throw error
    }
    disk.files.crash()
    disk.files.spaceBytes = Number.POSITIVE_INFINITY
  }
  if (await hasLog(disk)) await (await openOrCreateWal(disk, model)).close()
}

test('no power failure loses an acknowledged save or produces one that was never submitted', async () => {
  await fc.assert(fc.asyncProperty(fc.nat(1_000_000_000), simulate), {
    numRuns: repetitions({ always: 10, all: 60 }),
  })
})

test('a partial write on a full disk is never mixed with the next write', async () => {
  for (let seed = 0; seed < repetitions({ always: 60, all: 300 }); seed++) {
    const random = seededRandom(seed)
    const disk = await emptyDisk({ seed })
    const wal = await createWal(dir, metadata, disk.options)
    await wal.save(undefined, [entry(1)], true)
    disk.files.spaceBytes = random(1900)
    const large = entry(2, { size: 1900 })
    await expect(wal.save(undefined, [large], true)).rejects.toThrow(NoSpaceError)
    disk.files.spaceBytes = Number.POSITIVE_INFINITY
    // The write succeeds, but the power fails before its sync.
    disk.files.powerFailsAfter(1)
    const other = entry(2, { term: 2, size: 1500 + random(300) })
    await expect(wal.save(undefined, [other], true)).rejects.toThrow(WalBrokenError)
    disk.files.crash()
    const opened = await reopenWal(dir, origin, disk.options)
    const logs = [[entry(1)], [entry(1), other]]
    expect(logs.some((log) => isSameLog(log, opened.entries))).toBe(true)
    await opened.wal.close()
  }
})
