// backup.ts: a backup that follows a cluster, at any moment that it has: a revision, a time, or the
// newest. What it does not have is refused, with the nearest moments that it has.

import type { KeyRange } from '../../connection/key-range.js'
import type { Clock } from '../../platform/clock.js'
import type { Files } from '../../platform/files.js'
import type { Change } from '../../protocol/etcd/pair.js'
import { type Chain, lastFile, type Run, readChain } from '../backup/chain.js'
import { changedKeys, changesBetween, filesBetween } from '../backup/changed-keys.js'
import { kindOf } from '../backup/file-names.js'
import { coverageOf, momentAt, momentRecords } from '../backup/moment.js'
import { pastOf } from '../backup/past.js'
import { type Surroundings, storeAt } from '../backup/place.js'
import type { Store } from '../backup/store.js'
import { type FoundTime, revisionAt } from '../backup/timeline.js'
import type { Records } from '../snapshot/records.js'
import { intervalOf, RecordsSource } from './file.js'
import { changedSince } from './followed-cluster.js'
import {
  type Compared,
  type KeyTexts,
  type Running,
  type Source,
  SourceError,
  tooNew,
  tooOld,
} from './source.js'
import { localText, timeOf } from './time-word.js'

interface BackupMoment {
  path: string
  revision?: number | undefined
  /** As typed: see time-word.ts. */
  time?: string | undefined
}

interface Parts extends Surroundings {
  clock: Pick<Clock, 'wall'>
}

/** To compare fewer keys takes less than to ask the cluster for its past. */
const askedMin = 1000

/** With more changes, a comparison of all keys takes less memory, and not much longer. */
const changedMax = 50_000

export async function isBackup(path: string, files: Files): Promise<boolean> {
  if ((await files.stat(path))?.isDirectory !== true) return false
  return (await files.list(path)).some((name) => kindOf(name) !== undefined)
}

/** Throws SourceError for what the backup does not have. */
export async function momentIn(parts: Parts, asked: BackupMoment) {
  const { path } = asked
  const store = await storeAt(path, parts)
  const chain = await readChain(store)
  const newest = lastFile(chain)
  if (newest === undefined) throw new SourceError(`${path} has no changes yet`)
  const at =
    asked.time === undefined
      ? { history: newest.begin.history, revision: asked.revision ?? newest.last }
      : await atTime(store, chain, { path, time: asked.time, now: parts.clock.wall() })
  const moment = momentAt(chain, at)
  if (moment === undefined) {
    throw new SourceError([notThere(path, chain, at), ...chain.problems].join('; '))
  }
  return { store, chain, history: at.history, moment }
}

/** Throws SourceError, SnapshotError or CorruptionError. */
export async function backupSource(
  parts: Surroundings & { clock: Clock },
  asked: BackupMoment,
): Promise<Source> {
  const { clock } = parts
  const { store, chain, history, moment } = await momentIn(parts, asked)
  const records = await momentRecords(store, moment)
  const { revision } = moment
  return new BackupSource(asked.path, { store, chain, history, revision, records, clock })
}

interface BackupParts {
  store: Store
  chain: Chain
  history: string
  revision: number
  records: Records
  clock: Clock
}

class BackupSource extends RecordsSource {
  readonly hasTimes = true
  readonly #parts: BackupParts
  /** Of its history. */
  readonly #runs: readonly Run[]
  /** What clusters have changed since the backup ends. */
  readonly #since = new WeakMap<Running, ReturnType<typeof changedSince>>()

  constructor(name: string, parts: BackupParts) {
    super(name, parts.records, parts.revision)
    this.#parts = parts
    this.#runs = parts.chain.runs.filter(
      ({ files: [first] }) => first?.begin.history === parts.history,
    )
  }

  override get timeline(): string {
    return `history ${this.#parts.history}`
  }

  /** Of all snapshots, whatever was compacted since. */
  override changes(range: KeyRange): AsyncIterable<readonly Change[]> {
    const { store, revision } = this.#parts
    return pastOf(store, this.#runs, { interval: intervalOf(range), revision })
  }

  changesUntil(range: KeyRange, to: number): AsyncIterable<readonly Change[]> | undefined {
    const { store, revision: after } = this.#parts
    const files = filesBetween(this.#runs, { after, to })
    return files && changesBetween(store, files, { interval: intervalOf(range), after, to })
  }

  async touched(range: KeyRange, other: Compared): Promise<KeyTexts | undefined> {
    // One key is read at once.
    if (range.range_end.length === 0) return undefined
    const { running } = other
    if (running === undefined) {
      const isOurs = other instanceof BackupSource && other.timeline === this.timeline
      return isOurs ? this.#changed(range, await other.revision()) : undefined
    }
    const [count = 0] = await running.counts([range])
    if (count < askedMin) return undefined
    const since = this.#since.get(running) ?? changedSince(this.#parts, running, changedMax)
    this.#since.set(running, since)
    const later = await since
    if (later === undefined) return undefined
    const last = lastFile(this.#parts.chain)?.last ?? 0
    return this.#changed(range, Math.min(last, await running.revision()), later)
  }

  /** Until another revision of the backup, and `later`. */
  async #changed(
    range: KeyRange,
    revision: number,
    later: KeyTexts = [],
  ): Promise<KeyTexts | undefined> {
    const { store, revision: own } = this.#parts
    const [after, to] = [Math.min(own, revision), Math.max(own, revision)]
    const wanted = { interval: intervalOf(range), after, to, keysMax: changedMax }
    const found = await changedKeys(store, this.#runs, wanted)
    if (found === undefined) return undefined
    return [...new Set([...found, ...later])].sort()
  }
}

async function atTime(
  store: Store,
  chain: Chain,
  { path, time: word, now }: { path: string; time: string; now: number },
): Promise<{ history: string; revision: number }> {
  const time = timeOf(word, now)
  if (time > now) throw new SourceError(`${word} has not come yet: it is ${localText(now)}`)
  const found = await revisionAt(store, chain, time)
  if (found.kind === 'found') return found
  throw new SourceError(`${path} does not know what there was at ${localText(time)}: ${why(found)}`)
}

function why(found: Exclude<FoundTime, { kind: 'found' }>): string {
  if (found.kind === 'tooEarly') return `it begins at ${localText(found.first)}`
  if (found.kind === 'tooLate') return `it ends at ${localText(found.last)}`
  const { before, after } = found
  const span = `from ${localText(before.time)} to ${localText(after.time)} nobody listened`
  return `${span}; the nearest moments are @${before.revision} before and @${after.revision} after`
}

function notThere(
  path: string,
  chain: Chain,
  { history, revision }: { history: string; revision: number },
): string {
  const covered = coverageOf(chain, history)
  const before = covered.findLast(({ to }) => to < revision)?.to
  const after = covered.find(({ from }) => from > revision)?.from
  const [first, last] = [covered[0]?.from ?? 0, covered.at(-1)?.to ?? 0]
  if (first > revision) return tooOld(path, revision, first)
  if (covered.length > 0 && last < revision) return tooNew(path, revision, last)
  const problem = `${path} does not have revision ${revision}`
  if (covered.length === 0 && chain.problems.length > 0) return problem
  if (covered.length === 0) return `${problem}: its first snapshot is not finished`
  return `${problem}; the nearest moments are @${before} and @${after}`
}
