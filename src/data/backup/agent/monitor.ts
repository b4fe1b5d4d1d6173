// `BackupMonitor` looks after a backup while the backup agent writes it, so that the backup needs
// no operator. It reads the files as any reader would, and:
//
// - ends the agent if another agent has taken over, or if the folder was removed;
// - requests a new snapshot if the present state is not restorable from the newest one;
// - verifies each new snapshot against the previous one and the changes in between;
// - prunes the backup, if a retention period is set.

import type { Log } from '../../../platform/log.js'
import type { Clock } from '../../../platform/time/clock.js'
import { hourMs, minuteMs, secondMs } from '../../../platform/time/durations.js'
import { pause } from '../../../platform/time/pause.js'
import { type Chain, lastSegment, readChain, toChain, verifyFiles } from '../chain/chain.js'
import type { Inventory } from '../chain/inventory.js'
import { endTimeOf } from '../chain/runs.js'
import { NewerFormatError, type SnapshotInfo } from '../format/segment-header.js'
import { readVerification } from '../format/verification-record.js'
import { planPrune, removePrunedFiles } from '../maintenance/prune.js'
import { type BackupStatus, summarizeChain } from '../maintenance/status.js'
import { compareWithPrevious } from '../maintenance/verify.js'
import { filesOf, newestMoment } from '../read/moment.js'
import { fileKindOf, type StoredFile } from '../store/file-names.js'
import { abortableStore, FolderError, SecondWriterError, type Store } from '../store/store.js'
import type { Journal } from './journal.js'

export interface MonitorDeps {
  readonly store: Store
  /** The store from which finished files are read back. Defaults to `store`. */
  readonly readStore?: Store
  readonly clock: Clock
  readonly signal: AbortSignal
  /** The retention period. If it is undefined, nothing is pruned. */
  readonly keepForMs?: number | undefined
  readonly log: Log
}

type MonitoredJournal = Pick<
  Journal,
  'position' | 'progress' | 'checkIsOnlyWriter' | 'discardSnapshot'
>

/** How often the monitor checks the backup. Requests to a bucket cost money, so they are rarer. */
interface CheckIntervals {
  /** Listing the files shows a removed or truncated file and a second agent. */
  readonly listMs: number
  /** Reading the chain shows damage in the open segment. */
  readonly readMs: number
  /** Verifying shows damage in every file that the present state needs. */
  readonly verifyMs: number
}

/** A second agent in a bucket fails at its first upload anyway, so listings can be rare. */
const uploadsPerListing = 120

const intervalsFor = ({ uploadIntervalMs }: Store): CheckIntervals =>
  uploadIntervalMs === undefined
    ? { listMs: 5 * secondMs, readMs: minuteMs, verifyMs: hourMs }
    : { listMs: uploadsPerListing * uploadIntervalMs, readMs: 6 * hourMs, verifyMs: 24 * hourMs }

export class BackupMonitor {
  readonly #deps: MonitorDeps
  readonly #journal: MonitoredJournal
  readonly #store: Store
  readonly #intervals: CheckIntervals
  #status: BackupStatus | undefined
  /** What the last verification has read, so that the next one needs only checksums. */
  #verified: Inventory | undefined
  /** The names and sizes of the files at the last listing. */
  #fingerprint = ''
  /** The times, on the monotonic clock, at which the next checks are due. */
  #readAt = 0
  #verifyAt = 0
  /** The backoff between replacements, so that a failing disk is not filled with snapshots. */
  #replacement = { at: 0, delayMs: secondMs }
  /** The name of the newest snapshot that needs no further comparison. */
  #comparedSnapshot: string | undefined
  /** The results of failed comparisons, by the name of the snapshot. */
  readonly #mismatches = new Map<string, string>()

  constructor(journal: MonitoredJournal, deps: MonitorDeps) {
    this.#deps = deps
    this.#journal = journal
    this.#store = abortableStore(deps.readStore ?? deps.store, deps.signal)
    this.#intervals = intervalsFor(deps.store)
    this.#comparedSnapshot = journal.position?.snapshot?.file
  }

  /** The status at the last check, with the progress that the agent has made since. */
  get status(): BackupStatus | undefined {
    const [status, progress] = [this.#status, this.#journal.progress]
    if (status === undefined || progress === undefined) return status
    const { lastRevision: revision, sample, reachedSample = status.reachedSample } = progress
    const lagRevisions = Math.max(0, (sample?.revision ?? 0) - revision)
    return { ...status, revision, reachedSample, lagRevisions }
  }

  /**
   * Starts the monitor's tasks, which run until the signal is aborted. They are separate, because
   * verifying a large backup takes minutes.
   */
  start(): Promise<never>[] {
    return [
      this.#repeat(this.#intervals.listMs, () => this.#checkListing()),
      this.#repeat(secondMs, () => this.#checkIfDue()),
    ]
  }

  async #repeat(intervalMs: number, check: () => Promise<void>): Promise<never> {
    const { signal, log } = this.#deps
    for (let isFailing = false; ; ) {
      try {
        await check()
        isFailing = false
      } catch (error) {
        if (signal.aborted || isFatal(error) || !(error instanceof Error)) throw error
        if (!isFailing) log.warn('failed to check the backup; retrying', { error: error.message })
        isFailing = true
        await pause(this.#deps, this.#intervals.listMs, { signal })
      }
      await pause(this.#deps, intervalMs, { signal })
    }
  }

  async #checkListing(): Promise<void> {
    const { store } = this.#deps
    const files = await store.list().catch((error) => {
      if (error.code !== 'ENOENT') throw error
      throw new FolderError(`${store.name} was removed`, { cause: error })
    })
    const fingerprint = fingerprintOf(files)
    if (fingerprint !== this.#fingerprint) this.#readAt = 0
    this.#fingerprint = fingerprint
    await this.#journal.checkIsOnlyWriter(files)
  }

  async #checkIfDue(): Promise<void> {
    const { clock, keepForMs = Number.POSITIVE_INFINITY } = this.#deps
    const { snapshot } = this.#journal.position ?? {}
    const newSnapshot = this.#isComparable(snapshot) ? snapshot : undefined
    const startedAt = clock.now()
    const isVerifying = newSnapshot !== undefined || startedAt >= this.#verifyAt
    if (!isVerifying && startedAt < this.#readAt) return
    const { listMs, readMs, verifyMs } = this.#intervals
    this.#readAt = startedAt + Math.min(readMs, Math.max(listMs, keepForMs))
    const earlier = this.#status?.chain.inventory
    let chain = withKnownDamage(await readChain(this.#store, { earlier }), earlier)
    if (isVerifying) {
      const moment = newestMoment(chain)
      const names = moment ? filesOf(moment) : []
      chain = await verifyFiles(this.#store, chain, { names, earlier: this.#verified })
      this.#verified = chain.inventory
      if (newSnapshot !== undefined) chain = await this.#compare(chain, newSnapshot)
      this.#verifyAt = startedAt + verifyMs
    }
    await this.#updateStatus(chain)
    if (snapshot !== undefined) await this.#replaceIfUnusable(snapshot, chain)
    await this.#prune(chain)
  }

  async #replaceIfUnusable(snapshot: SnapshotInfo, chain: Chain): Promise<void> {
    const now = this.#deps.clock.now()
    const { at, delayMs } = this.#replacement
    if (isBaseOfPresent(snapshot, chain)) this.#replacement = { at: 0, delayMs: secondMs }
    else if (now < at) this.#readAt = Math.min(this.#readAt, at)
    else {
      await this.#journal.discardSnapshot(snapshot)
      this.#replacement = { at: now + delayMs, delayMs: Math.min(2 * delayMs, hourMs) }
    }
  }

  /** A snapshot can be compared once the stored changes have reached its revision. */
  #isComparable(snapshot: SnapshotInfo | undefined): boolean {
    if (snapshot === undefined || snapshot.file === this.#comparedSnapshot) return false
    return (this.#journal.progress?.lastRevision ?? 0) >= snapshot.revision
  }

  async #compare(unverified: Chain, snapshot: SnapshotInfo): Promise<Chain> {
    const { chain, comparison } = await compareWithPrevious(this.#store, unverified, snapshot)
    this.#comparedSnapshot = snapshot.file
    if (comparison.kind === 'different') this.#mismatches.set(snapshot.file, comparison.problem)
    if (comparison.kind === 'same') {
      this.#deps.log.info(
        'verified that a snapshot equals the previous snapshot plus the recorded changes',
        {
          file: snapshot.file,
        },
      )
    }
    return chain
  }

  async #updateStatus(chain: Chain): Promise<void> {
    const { store, clock, log } = this.#deps
    for (const file of this.#mismatches.keys()) {
      if (!chain.inventory.files.has(file)) this.#mismatches.delete(file)
    }
    const checked = { ...chain, problems: [...chain.problems, ...this.#mismatches.values()] }
    for (const problem of checked.problems) {
      if (!this.#status?.chain.problems.includes(problem)) {
        log.error('the backup is damaged', { problem })
      }
    }
    const verification = await readVerification(this.#store)
    this.#status = summarizeChain(checked, { path: store.name, now: clock.wall(), verification })
  }

  async #prune(chain: Chain): Promise<void> {
    const { store, clock, keepForMs, log } = this.#deps
    if (keepForMs === undefined) return
    // The last time in the backup stands for the present. The clock itself may have jumped since,
    // which the backup has not recorded yet.
    const segment = lastSegment(chain)
    const now = segment === undefined ? clock.wall() : endTimeOf(segment)
    const plan = await planPrune(this.#store, chain, { keepForMs, now })
    if (plan.files.length === 0) return
    const { removed, refusal } = await removePrunedFiles(store, plan)
    const fields = { 'removed-files': removed.length }
    const detail = [...plan.problems, plan.reason].join('; ')
    if (refusal === undefined) log.info('pruned the backup', { ...fields, detail })
    else log.warn('failed to remove some expired files', { ...fields, error: refusal })
  }
}

const isFatal = (error: unknown): boolean =>
  [SecondWriterError, FolderError, NewerFormatError].some((type) => error instanceof type)

/** Returns whether the present state is restorable from `snapshot` or from a later one. */
function isBaseOfPresent({ file }: SnapshotInfo, chain: Chain): boolean {
  const moment = newestMoment(chain)
  return moment !== undefined && moment.snapshot.file >= file
}

/** Returns a text that changes when a file is added, removed or truncated. */
function fingerprintOf(files: readonly StoredFile[]): string {
  const growing = files.findLast(({ name }) => fileKindOf(name) === 'changes')
  return files
    .filter(({ name }) => fileKindOf(name) !== 'keys')
    .map((file) => `${file.name} ${file === growing ? file.missingPartName : file.size}`)
    .join()
}

/** Adds the damage that an earlier verification found, which `readChain` alone does not see. */
function withKnownDamage(chain: Chain, known: Inventory | undefined): Chain {
  if (known === undefined) return chain
  const { inventory } = chain
  const scans = [...known.scans].filter(([, { damage }]) => damage !== undefined)
  const snapshotDamage = [...known.snapshotDamage].filter(([, damage]) => damage.length > 0)
  return toChain({
    ...inventory,
    scans: new Map([...scans, ...inventory.scans]),
    snapshotDamage: new Map(snapshotDamage),
  })
}
