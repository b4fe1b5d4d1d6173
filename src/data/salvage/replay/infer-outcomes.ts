// This module infers which conditional writes a member has applied, from its log alone. A replay
// needs that if the state before the log is lost, because it then fails every comparison of a
// revision, and Kubernetes makes one in every update.
//
// A client compares a revision that it has read. If a key has had only one write since its last
// comparison, the next comparison therefore names the revision of that write. Such a claim is not
// trusted by itself. A request writes at most one revision, so two claims verify each other if they
// differ by the number of writes from one to the other. All of those have then been applied.
//
//     log        create a   put b   update a if 70   create c   update c if 73   update a if 72
//     claims     70                 72               73
//     verified   70         71      72               73         74               75
//
// The last two follow from the revisions that are known by then.
import type { LoggedWrite } from './logged-writes.js'

export interface InferredOutcome {
  readonly isApplied: boolean
  /** The revision that the request has written, if it is known. */
  readonly revision: number | undefined
}

export interface Inference {
  /** The writes whose outcome is known, by the index of their entry. */
  readonly outcomes: ReadonlyMap<number, InferredOutcome>
  /** The store had at least this revision before the first write. */
  readonly baseRevision: number
}

/** `writes` must be all those of a part of the log in which no entry is missing. */
export function inferOutcomes(writes: readonly LoggedWrite[]): Inference {
  // A comparison can also name a revision from before the log. Such claims can fit each other, as
  // when a program repeats its creations at every start. A first pass finds where the log begins.
  const baseRevision = pairClaims(collectClaims(writes, 1).claims).reduce(
    (max, { first }) => Math.max(max, first.revision - first.position - 1),
    1,
  )
  const { possible, claims } = collectClaims(writes, baseRevision)
  const verified = new Map<LoggedWrite, number>()
  for (const { first, last } of pairClaims(claims)) {
    for (const [offset, write] of possible.slice(first.position, last.position + 1).entries())
      verified.set(write, first.revision + offset)
  }
  const outcomes = followRevisions(writes, { possible: new Set(possible), verified })
  return { outcomes, baseRevision }
}

/** Returns the consecutive claims that verify each other. */
const pairClaims = (claims: readonly Claim[]): { first: Claim; last: Claim }[] =>
  claims.flatMap((last, i) => {
    const first = claims[i - 1]
    const fits = first && last.revision - first.revision === last.position - first.position
    return fits ? [{ first, last }] : []
  })

/** A comparison has named `revision` for the write at `position` of the possible writes. */
interface Claim {
  readonly position: number
  readonly revision: number
}

/** Returns the writes that may have been applied, and the claims about them, both in log order. */
function collectClaims(
  writes: readonly LoggedWrite[],
  baseRevision: number,
): {
  possible: LoggedWrite[]
  claims: Claim[]
} {
  const possible: LoggedWrite[] = []
  const claims: Claim[] = []
  const highestExpected = new Map<string, number>()
  // After two puts that no comparison tells apart, a client may have read either one.
  const unclaimedPuts = new Map<string, number | 'ambiguous'>()
  for (const write of writes) {
    const { condition, changes } = write
    const key = changes[0]?.key ?? ''
    if (typeof condition === 'number' && condition > 0) {
      // The earlier request has either replaced that revision, or found it replaced.
      if (condition <= (highestExpected.get(key) ?? 0)) continue
      highestExpected.set(key, condition)
      const position = unclaimedPuts.get(key)
      if (typeof position === 'number' && condition > baseRevision) {
        claims.push({ position, revision: condition })
        unclaimedPuts.delete(key)
      }
    }
    for (const { key, isDeletion } of changes) {
      if (!isDeletion)
        unclaimedPuts.set(key, unclaimedPuts.has(key) ? 'ambiguous' : possible.length)
    }
    possible.push(write)
  }
  return { possible, claims: claims.sort((a, b) => a.position - b.position) }
}

/** Decides the other writes too, as far as the revisions of their keys follow from `verified`. */
function followRevisions(
  writes: readonly LoggedWrite[],
  { possible, verified }: { possible: Set<LoggedWrite>; verified: Map<LoggedWrite, number> },
): Map<number, InferredOutcome> {
  const outcomes = new Map<number, InferredOutcome>()
  const keys = new ModRevisions()
  let storeRevision: number | undefined
  const decide = (write: LoggedWrite): boolean | undefined => {
    const { condition, changes } = write
    if (verified.has(write) || condition === 'always') return true
    if (condition === 'unknown') return undefined
    const current = keys.get(changes[0]?.key ?? '')
    if (current !== undefined) return current === condition
    return possible.has(write) ? undefined : false
  }
  for (const write of writes) {
    const isApplied = decide(write)
    if (isApplied === false) {
      outcomes.set(write.index, { isApplied, revision: undefined })
      continue
    }
    const next = isApplied && storeRevision !== undefined ? storeRevision + 1 : undefined
    storeRevision = verified.get(write) ?? next
    keys.update(write, storeRevision)
    // That a transaction of another form has written does not show in which branch.
    if (isApplied && write.condition !== 'unknown')
      outcomes.set(write.index, { isApplied, revision: storeRevision })
  }
  return outcomes
}

/** `ModRevisions` has the current mod revision of those keys for which it is known. */
class ModRevisions {
  readonly #keys = new Map<string, { revision: number; lease: string; rangeCount: number }>()
  readonly #deletedRanges: LoggedWrite['ranges'][number][] = []
  readonly #revokedLeases = new Set<string>()

  get(key: string): number | undefined {
    const known = this.#keys.get(key)
    if (known === undefined || this.#revokedLeases.has(known.lease)) return undefined
    const ranges = this.#deletedRanges.slice(known.rangeCount)
    return ranges.some(({ start, end }) => key >= start && key < end) ? undefined : known.revision
  }

  /** Records a write that may have been applied. It has been if its `revision` is given. */
  update({ changes, ranges, revokedLease, condition }: LoggedWrite, revision?: number): void {
    this.#deletedRanges.push(...ranges)
    if (revokedLease !== undefined) this.#revokedLeases.add(revokedLease)
    const rangeCount = this.#deletedRanges.length
    for (const { key, isDeletion, lease } of changes) {
      if (revision === undefined || condition === 'unknown') this.#keys.delete(key)
      else this.#keys.set(key, { revision: isDeletion ? 0 : revision, lease, rangeCount })
    }
  }
}
