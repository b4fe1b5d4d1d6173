// journal.ts: what a follower has on disk, and where it goes on. Whatever is written waits for what
// was written before it, and for room if the disk is full: nothing is given up for lack of it.

import { pause } from '../../connection/retry.js'
import type { Clock } from '../../platform/clock.js'
import type { Random } from '../../platform/random.js'
import { isFull } from '../../platform/system-error.js'
import type { Change } from '../../protocol/etcd/pair.js'
import type { Heard, SnapshotNote } from './begin.js'
import { type Chain, type Finished, finishedFiles, lastFile, readChain } from './chain.js'
import type { Followed, Position } from './cluster.js'
import { kindOf } from './file-names.js'
import type { Batch } from './lanes.js'
import { type Seam, seamAfter, seamOf } from './seam.js'
import type { GrowingFile, Store } from './store.js'
import { ChainWriter, LostWritesError } from './writer.js'

export interface JournalParts {
  readonly store: Store
  readonly clock: Clock
  readonly random: Random
  readonly signal: AbortSignal
  /** Tells a person on call what happens. */
  tell(text: string): void
}

/** Of a history, up to a revision. */
export interface Place extends Followed {
  readonly history: string
  /** The first revision behind this one begins the run, as chain.ts calls it. */
  readonly runAfter: number
  readonly seam: Seam | undefined
  readonly heard: Heard | undefined
  /** The newest of the run. */
  readonly snapshot: SnapshotNote | undefined
  /** Bytes of changes since that was taken. */
  readonly changedBytes: number
}

/** A place that readers know, and the newest time that its changes have reached. */
export type Reach = Pick<Place, 'runAfter' | 'last' | 'heard' | 'snapshot'> & {
  readonly reached: Heard | undefined
}

/** Not in the bucket yet. While that is away for long, the first ones and the last are kept. */
const awaitedMax = 1000

/** Long enough to be worth a file, short enough to be read in a moment. */
export const fileSizeMax = 64 * 1024 * 1024
const fullPauseMs = 1000
const historyBytes = 8

export class Journal {
  /** Undefined before the first history. */
  place: Place | undefined
  /** Files that may have no index: see key-index.ts. */
  readonly unindexed: Finished[]
  readonly #parts: JournalParts
  readonly #writer: ChainWriter
  /** Of the revision that was written last, all changes have come. */
  #isWhole = true
  #seam: Seam | undefined
  #hasFile = false
  #finished: SnapshotNote | undefined
  #queue: Promise<unknown> = Promise.resolve()
  #reach: Reach | undefined
  /** Comes next, as soon as so many bytes of the file are there. */
  readonly #awaited: { size: number; reach: Reach }[] = []

  static async open(parts: JournalParts): Promise<Journal> {
    const { store } = parts
    const chain = await readChain(store)
    for (const problem of chain.problems) parts.tell(`found a damaged backup: ${problem}`)
    await removeUnfinished(store, chain)
    return new Journal(parts, chain, await placeOf(store, chain))
  }

  private constructor(parts: JournalParts, chain: Chain, place: Place | undefined) {
    this.#parts = parts
    this.#writer = new ChainWriter(parts.store, chain, parts.clock.wall)
    this.place = place
    this.unindexed = recentFiles(chain)
  }

  /** What readers find now; undefined before the cluster has told where it is. */
  get reach(): Reach | undefined {
    while ((this.#awaited[0]?.size ?? Number.POSITIVE_INFINITY) <= this.#writer.sentSize) {
      this.#reach = this.#awaited.shift()?.reach
    }
    return this.#reach
  }

  /** Goes on where the backup ends, or begins a history or a run there when it cannot. */
  async goOn(position: Position, { isSame, hasAll }: { isSame: boolean; hasAll: boolean }) {
    const { cluster, revision, slack } = position
    const { place } = this
    const isNewRun = place === undefined || !isSame || !hasAll
    if (!isNewRun && this.#hasFile && this.#isWhole) return
    const history =
      isSame && place ? place.history : this.#parts.random.bytes(historyBytes).toString('hex')
    const next: Place = isNewRun
      ? {
          ...{ history, cluster, slack, runAfter: revision, last: revision, changedBytes: 0 },
          ...{ seam: undefined, snapshot: undefined, heard: isSame ? place?.heard : undefined },
        }
      : { ...place, slack }
    await this.#inTurn(() => this.#begin(next))
  }

  /**
   * Resolves when it is written, which is before it is synced. Of what is not whole, all is of one
   * revision.
   */
  write({ changes, isWhole }: Batch): Promise<void> {
    return this.#inTurn(async () => {
      const place = this.#known
      // Whether a part was the last one of its revision shows only in what comes next.
      checkNext(this.#isWhole ? place.last : (this.#seam?.revision ?? place.last), changes)
      const before = this.#writer.size
      await this.#withRoom(() => this.#writer.append(changes, { isWhole }))
      const changedBytes = place.changedBytes + this.#writer.size - before
      this.#seam = seamAfter(this.#seam, changes)
      this.#isWhole = isWhole
      const grown = isWhole && { last: this.#writer.last, seam: this.#seam }
      this.place = { ...place, ...grown, changedBytes }
      await this.#beginIfDue()
    })
  }

  heard(heard: Heard): Promise<void> {
    return this.#inTurn(async () => {
      if (!this.#isWhole) return
      await this.#withRoom(() => this.#writer.heard(heard))
      const place = { ...this.#known, heard }
      this.place = place
      const before = this.#awaited.at(-1)?.reach ?? this.#reach
      const reached = heard.revision <= place.last ? heard : before?.reached
      if (this.#awaited.length === awaitedMax) this.#awaited.pop()
      this.#awaited.push({ size: this.#writer.size, reach: { ...place, reached } })
      await this.#beginIfDue()
    })
  }

  leases(ttls: ReadonlyMap<bigint, number>): Promise<void> {
    return this.#inTurn(async () => {
      if (this.#isWhole) await this.#withRoom(() => this.#writer.leases(ttls))
    })
  }

  async sync(): Promise<void> {
    if (this.#parts.store.syncsItself) return
    await this.#inTurn(() => this.#writer.sync())
  }

  snapshotFile(): Promise<GrowingFile> {
    return this.#inTurn(() => this.#writer.create('db'))
  }

  /** Names a snapshot that is finished, at the next chance. */
  addSnapshot(snapshot: SnapshotNote): Promise<void> {
    return this.#inTurn(async () => {
      this.#finished = snapshot
      await this.#beginIfDue()
    })
  }

  /** What is written from now on is of another history. */
  forget(): void {
    this.place = undefined
  }

  close(): Promise<void> {
    return this.#queue.then(() => this.#writer.close())
  }

  get #known(): Place {
    if (this.place === undefined) throw new Error('goOn() comes first')
    return this.place
  }

  async #beginIfDue(): Promise<void> {
    const isDue = this.#finished !== undefined || this.#writer.size > fileSizeMax
    if (isDue && this.#isWhole) await this.#begin(this.#known)
  }

  async #begin(place: Place): Promise<void> {
    const { history, cluster, slack, last: after, heard } = place
    // One of an earlier run would not reach to this one.
    const finished = this.#finished
    const snapshot = finished && finished.revision >= place.runAfter ? finished : undefined
    const begin = {
      ...{ history, cluster, after, slack },
      ...(heard && { heard }),
      ...(snapshot && { snapshot }),
    }
    const previous = await this.#withRoom(() => this.#writer.begin(begin))
    // The file before this one is there as a whole.
    this.#reach = this.#awaited.splice(0).at(-1)?.reach ?? this.#reach
    if (previous !== undefined) this.unindexed.push({ name: previous.file, size: previous.size })
    if (snapshot !== undefined) this.unindexed.push({ name: snapshot.file, size: snapshot.size })
    this.#seam = place.seam
    this.#hasFile = true
    this.#isWhole = true
    this.#finished = undefined
    this.place = snapshot ? { ...place, snapshot, changedBytes: 0 } : place
  }

  #inTurn<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#queue.then(work).catch((error) => {
      const { place } = this
      if (error instanceof LostWritesError) {
        // What the next watch would be compared with may be lost, too.
        this.place = place && { ...place, last: this.#writer.last, seam: undefined }
        this.#hasFile = false
        this.#awaited.length = 0
      }
      throw error
    })
    this.#queue = done.catch(() => {})
    return done
  }

  async #withRoom<T>(work: () => Promise<T>): Promise<T> {
    const { clock, signal, store, tell } = this.#parts
    for (let isTold = false; ; isTold = true) {
      try {
        const result = await work()
        if (isTold) tell(`there is room in ${store.name} again: continues`)
        return result
      } catch (error) {
        if (!isFull(error)) throw error
        if (!isTold) tell(`no room left in ${store.name}: waits for some, and loses nothing`)
        await pause({ clock }, fullPauseMs, { signal })
      }
    }
  }
}

/** Revisions have no holes, so what is missing shows. */
function checkNext(before: number, changes: readonly Change[]): void {
  let last = before
  for (const { revision } of changes) {
    if (revision > last + 1) throw new Error(`revision ${last + 1} did not come, but ${revision}`)
    last = revision
  }
}

/** Snapshots that no file names were under way when the follower was killed. */
async function removeUnfinished(store: Store, { stored, runs }: Chain): Promise<void> {
  const named = new Set(runs.flatMap(({ files }) => files.map((file) => file.begin.snapshot?.file)))
  for (const { name } of stored) {
    if (kindOf(name) === 'db' && !named.has(name)) await store.remove(name)
  }
}

/** The last snapshot, and what is finished since then. */
function recentFiles({ runs }: Chain): Finished[] {
  const { snapshots = [], files = [] } = runs.at(-1) ?? {}
  const snapshot = snapshots.at(-1)
  if (snapshot === undefined) return []
  const since = files.filter(({ last }) => last > snapshot.revision)
  return finishedFiles([{ snapshots: [snapshot], files: since }])
}

async function placeOf(store: Store, chain: Chain): Promise<Place | undefined> {
  const run = chain.runs.at(-1)
  const file = lastFile(chain)
  if (run === undefined || file === undefined) return undefined
  const { history, cluster, slack = Number.NEGATIVE_INFINITY } = file.begin
  const snapshot = run.snapshots.at(-1)
  const since = run.files.findLastIndex((one) => one.begin.snapshot !== undefined)
  const changedBytes = run.files.slice(Math.max(since, 0)).reduce((sum, { end }) => sum + end, 0)
  const heard = file.tail?.heard
  const runAfter = run.files[0]?.begin.after ?? 0
  const seam = await seamOf(store, chain)
  return { history, cluster, slack, runAfter, last: file.last, seam, heard, snapshot, changedBytes }
}
