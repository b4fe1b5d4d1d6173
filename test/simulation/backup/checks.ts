// `BackupChecker` holds the invariants of the backup simulation. After every step it gets a copy of
// all files, and checks reads, `verify` and the retention against the model.
//
// - Each read returns the model's state or is refused. A read of files that are mixed with another
//   cluster's may warn instead.
// - A restore succeeds exactly for the revisions that are listed as restorable.
// - A restore has the users of the newest snapshot or asks for consent, and each lease has a
//   granted TTL or the default.
// - The newest state never moves backward, unless the newest data was truncated.
// - `verify` fails after damage, and finds no damage where there is none.
// - No command removes a restorable state of the retention period.
// - No agent reports a skipped revision or a stalled watch, because the cluster causes neither.
// - At the end, a new agent makes the present keys, users and leases restorable within a minute.
//
// The model allows the undetectable losses that docs/internals/storage-formats.md lists.
// Power failures are not simulated here; test/data/backup/ tests them.
import assert from 'node:assert'
import type { Chain } from '../../../src/data/backup/chain/chain.js'
import { isRestorable } from '../../../src/data/backup/chain/ranges.js'
import { type VerifyResult, verifyBackup } from '../../../src/data/backup/maintenance/verify.js'
import { maxSampleAgeMs } from '../../../src/data/backup/read/timeline.js'
import { openStore } from '../../../src/data/backup/store/open-store.js'
import { hasDigest } from '../../../src/data/snapshot/file/digest.js'
import type { Clock } from '../../../src/platform/time/clock.js'
import type { BackupCluster, ModelPosition } from './cluster.js'
import type { Damage } from './damage.js'
import { checkMixedRead } from './other-cluster.js'
import { type Machine, SimulatedProcess } from './process.js'
import { checkRestore, checkSource, modelHistoryOf, type Reader } from './reads.js'
import { checkMembers, checkUsers } from './restores.js'
import { type Contents, createFolder, type Storage } from './storage.js'
import type { WallClock } from './wall-clock.js'

export interface CheckerDeps extends Machine {
  readonly cluster: BackupCluster
  readonly wallClock: WallClock
  readonly keepForMs: number
}

/** What happened since the previous check. */
export interface StepOutcome {
  readonly damage: Damage | undefined
  /**
   * Whether two agents ran. The second may then continue from an earlier point than the first had
   * reached, and fetch the rest again.
   */
  readonly hadTwoAgents: boolean
}

/** A request can take this long, so a sample can be this much newer than its time. */
const maxDelayMs = 200

export class BackupChecker {
  readonly counts = { reads: 0, refusals: 0, consents: 0, detectedDamage: 0, prunedSnapshots: 0 }
  /** Whether any file has been damaged so far. */
  isDamaged = false
  readonly #deps: CheckerDeps
  #restorable: ModelPosition[] = []
  #newest: (ModelPosition & { segment: string | undefined }) | undefined
  /** For each whole snapshot file, the last time at which it did not exist yet. */
  readonly #snapshots = new Map<string, number>()
  /**
   * The entries of `#snapshots` that were intact at the last check, before that step's new damage.
   * A prune that has already verified its snapshot cannot notice such damage.
   */
  #intactSnapshots = new Map<string, number>()
  #checkedAt = 0

  constructor(deps: CheckerDeps) {
    this.#deps = deps
  }

  readerOf(storage: Storage, process?: SimulatedProcess): Reader {
    const { clock } = process ?? new SimulatedProcess(this.#deps)
    // The simulated time stands still during a check, so a reader without a process must not wait.
    const after: Clock['after'] = (_, callback) => {
      queueMicrotask(callback)
      return { cancel: () => {} }
    }
    const reader = { ...storage.access(process), cluster: this.#deps.cluster }
    return { ...reader, clock: process === undefined ? { ...clock, after } : clock }
  }

  /** Checks all invariants, and returns the verified chain and the newest state. */
  async check(
    contents: Contents,
    outcome: StepOutcome,
  ): Promise<{ chain: Chain; newest?: ModelPosition | undefined }> {
    const { damage } = outcome
    this.isDamaged ||= damage !== undefined
    const copy = await createFolder(contents)
    const reader = this.readerOf(copy)
    const { chain, problems } = await this.verify(reader, copy.path)
    const newest = await checkRestore(reader, { path: copy.path })
    assert(
      newest !== undefined || problems.length > 0,
      'verify passes, but the newest state is refused',
    )
    const isEndRestorable = isRestorable(chain.histories.at(-1)?.ranges.at(-1))
    assert.equal(newest !== undefined, isEndRestorable, 'a restore disagrees with the ranges')
    if (damage?.isDetectable) {
      assert(problems.length > 0, `verify passes after: ${damage.description}`)
      this.counts.detectedDamage++
    }
    this.#checkNewestIsNotOlder(newest, chain, outcome)
    await this.#checkRanges(reader, { path: copy.path, chain })
    await this.read(reader, copy.path)
    await this.#checkRestores(reader, { path: copy.path, chain })
    this.#checkRetention(chain, contents, outcome)
    this.#checkedAt = this.#deps.time.now
    return { chain, newest }
  }

  /** Runs `verify`, which must find no damage if there is none. */
  async verify(reader: Reader, path: string): Promise<VerifyResult> {
    const store = await openStore(path, reader)
    const result = await verifyBackup({ store, wall: reader.clock.wall })
    const isExpected = /no snapshot has been completed|no change log file|is in the future/
    const unexpected = result.problems.filter((problem) => !isExpected.test(problem))
    assert(this.isDamaged || unexpected.length === 0, `verify reports: ${unexpected}`)
    return result
  }

  /** Reads a random revision and a random time. */
  async read(reader: Reader, path: string): Promise<void> {
    const { cluster, time, wallClock, random } = this.#deps
    await checkSource(reader, {
      path,
      ...(random(2) === 0 && { revision: 1 + random(cluster.position.revision) }),
    })
    const wall = wallClock.at(time.now - random(random(2) === 0 ? 5000 : time.now))
    const position = await checkRestore(reader, { path, time: new Date(wall).toISOString() })
    this.counts[position === undefined ? 'refusals' : 'reads']++
    if (position === undefined) return
    const isRight = wallClock
      .whenShown(wall, maxSampleAgeMs)
      .some((at) =>
        position.matches.some((match) =>
          cluster.wasCurrent(match, { from: at - maxSampleAgeMs, to: at + maxDelayMs }),
        ),
      )
    assert(
      isRight,
      `${JSON.stringify(position)} is not the state at ${wallClock.whenShown(wall, 0)}`,
    )
  }

  /** A whole restore is slow, so it is checked after the loss of a snapshot, and now and then. */
  async #checkRestores(
    reader: Reader,
    { path, chain }: { path: string; chain: Chain },
  ): Promise<void> {
    const { cluster, random } = this.#deps
    const endsWithSnapshot = chain.storedFiles.at(-1)?.name.includes('.db')
    const hasLoss = chain.runs.at(-1)?.lostSnapshots.length || (this.isDamaged && endsWithSnapshot)
    const mayFallBack = cluster.users > 0 && hasLoss
    if (mayFallBack || random(12) === 0) {
      if ((await checkUsers(reader, path))?.wasConsentAsked) this.counts.consents++
    }
    if (random(6) === 0) await checkMembers(reader, { path, time: `${2 + random(5)}s` })
  }

  /** Returns what a restore of the newest state lacks of the cluster's present, if anything. */
  async findMissingState(contents: Contents): Promise<string | undefined> {
    const { position, users } = this.#deps.cluster
    const copy = await createFolder(contents)
    const restored = await checkUsers(this.readerOf(copy), copy.path)
    const isPresent = ({ history, revision }: ModelPosition): boolean =>
      history === position.history && revision === position.revision
    if (!restored?.matches.some(isPresent)) return 'the keys'
    if (restored.users !== users) return 'the users'
    const [lease] = [...restored.leasesWithoutTtl, ...restored.leasesWithOldTtl]
    return lease === undefined ? undefined : `the TTL of lease ${lease}`
  }

  /** Reads the newest state and a revision from `contents` with the files of another backup. */
  async checkMixture(contents: Contents, other: Contents): Promise<void> {
    const { cluster, random } = this.#deps
    const copy = await createFolder(new Map([...other, ...contents]))
    const reader = this.readerOf(copy)
    await checkMixedRead(reader, { path: copy.path })
    await checkMixedRead(reader, {
      path: copy.path,
      revision: 1 + random(cluster.position.revision),
    })
  }

  /** The newest state moves backward only if the newest data was cut off. */
  #checkNewestIsNotOlder(
    newest: ModelPosition | undefined,
    chain: Chain,
    outcome: StepOutcome,
  ): void {
    const segment = [...chain.inventory.starts.keys()].at(-1)
    // An agent continues after the intact part of a damaged segment, and fetches the rest again.
    const isRefetching = this.isDamaged && segment !== this.#newest?.segment && !outcome.damage
    if (outcome.damage?.cutsOffEnd || outcome.hadTwoAgents || isRefetching) this.#newest = undefined
    if (newest === undefined) return
    const { history, revision } = this.#newest ?? newest
    const isOlder =
      newest.history < history || (newest.history === history && newest.revision < revision)
    assert(!isOlder, `the newest state went back from revision ${revision} to ${newest.revision}`)
    this.#newest = { ...newest, segment }
  }

  /** A revision can be restored exactly if its range says so. */
  async #checkRanges(
    reader: Reader,
    { path, chain }: { path: string; chain: Chain },
  ): Promise<void> {
    const { random } = this.#deps
    const history = chain.histories[random(chain.histories.length)]
    const range = history?.ranges[random(history.ranges.length)]
    if (history === undefined || range === undefined) return
    const { from, to = from } = range
    const revision = Math.max(1, random(2) === 0 ? to : from + random(to - from + 1))
    const position = await checkRestore(reader, { path, history: history.number, revision })
    assert.equal(
      position !== undefined,
      isRestorable(range),
      `revision ${revision} is ${range.state}`,
    )
  }

  /** No command removes a state or a whole snapshot of the retention period. */
  #checkRetention(chain: Chain, contents: Contents, { damage, hadTwoAgents }: StepOutcome): void {
    const { cluster, time, wallClock, keepForMs } = this.#deps
    const period = { from: time.now - keepForMs + wallClock.smallStepsMs, to: time.now }
    const restorable = chain.histories.flatMap(({ id, ranges }) =>
      ranges.filter(isRestorable).flatMap(({ from, to }) =>
        Array.from({ length: to - from + 1 }, (_, at) => ({
          history: modelHistoryOf(id),
          revision: from + at,
        })),
      ),
    )
    const kept = new Set(restorable.map((position) => JSON.stringify(position)))
    const isOurs = damage === undefined
    for (const position of isOurs && !hadTwoAgents && period.from < period.to
      ? this.#restorable
      : []) {
      const name = JSON.stringify(position)
      assert(kept.has(name) || !cluster.wasCurrent(position, period), `${name} was lost`)
    }
    this.#restorable = restorable
    for (const [name, absentAt] of this.#snapshots) {
      if (hasDigest(contents.get(name)?.length ?? 0)) continue
      assert(!isOurs || absentAt < period.from, `${name} was removed`)
      this.#snapshots.delete(name)
      if (!isOurs) continue
      this.counts.prunedSnapshots++
      const hasOldIntact = [...this.#intactSnapshots].some(
        ([other, otherAbsentAt]) => other > name && otherAbsentAt < period.from,
      )
      assert(hasOldIntact, `${name} was removed, and no intact snapshot takes its place`)
    }
    for (const [name, { length }] of contents) {
      const isNew = name.endsWith('.db') && hasDigest(length) && !this.#snapshots.has(name)
      // A suspended agent finishes its upload late, so the age of that snapshot is not known.
      if (isNew)
        this.#snapshots.set(name, hadTwoAgents ? Number.NEGATIVE_INFINITY : this.#checkedAt)
    }
    const lost = chain.runs.flatMap((run) => run.lostSnapshots).map((it) => it.snapshot.file)
    if (isOurs) {
      this.#intactSnapshots = new Map([...this.#snapshots].filter(([name]) => !lost.includes(name)))
      return
    }
    // A running prune may have verified such a snapshot, and then still removes the earlier ones.
    const hasLostExpiredSnapshot = [...this.#intactSnapshots].some(
      ([name, absentAt]) => absentAt < period.from && lost.includes(name),
    )
    if (hasLostExpiredSnapshot) this.#restorable = []
  }
}
