// `MemoryBudget` decides whether the state of a member still fits in memory. All of it is held
// there, mostly on the V8 heap, whose limit is fixed when the process starts. A process that
// reaches the limit crashes immediately, and again on every restart. Writes are therefore rejected
// while there is still enough memory to restart and to delete every key, which adds a tombstone for
// each. The memory is divided as follows:
//
//     0 |.. keys, leases, users ..|.. one tombstone per key ..|.. clients ..|.. reserve ..| limit
//
// Each owner calculates its memory, because a calculation includes no garbage and gives the same
// result after a restart. The measured heap is a backstop for whatever no owner counts.
//
// The budget differs between members, so it may refuse a request only before it is proposed. A
// member cannot refuse what the others have committed. If that does not fit, the member stops with
// a `HeapTooSmallError` shortly before V8 would abort it.
import { totalmem } from 'node:os'
import { oldGenerationLimitBytes } from '../platform/memory/heap-limit.js'
import { watchLiveHeap } from '../platform/memory/live-heap.js'
import { OperatingError } from '../platform/operating-error.js'
import { connectionLimiter } from '../protocol/grpc/server/connection-limiter.js'
import type { MemoryUse } from '../storage/memory-use.js'
import type { MemberState } from './recovery/checkpoint.js'

interface MemoryLimits {
  /** The limit of the V8 heap, which holds objects and key names. */
  readonly heapBytes: number
  /** The memory that is available to the process, taking its container's limit into account. */
  readonly totalBytes: number
}

interface MemoryOwner {
  readonly memory: MemoryUse
}

/** The owners of what clients hold open. Unlike the state, it is gone after a restart. */
type ClientResource = 'watchers' | 'connections'

interface MemoryBudgetDeps {
  owners: Readonly<Record<'keys' | 'leases' | 'users' | ClientResource, MemoryOwner>>
  limits: MemoryLimits
  /** Returns the size of the objects that have survived recent garbage collections. */
  liveHeapBytes(): number
}

/** The estimated V8 heap cost of a connection without calls. */
const connectionHeapBytes = 10_000

/** Creates the budget of a member of this process. */
export function createMemoryBudget({ store, lessor, auth, hub }: MemberState): MemoryBudget {
  // Without a container limit, Node.js returns 0 or a number that is larger than the physical
  // memory.
  const constrainedBytes = process.constrainedMemory?.() || Number.POSITIVE_INFINITY
  const keys = {
    get memory() {
      const { heapBytes, bufferBytes, deletionHeapBytes, deletionBufferBytes } = store.memory
      return {
        heapBytes: heapBytes + deletionHeapBytes,
        bufferBytes: bufferBytes + deletionBufferBytes,
      }
    },
  }
  const connections = {
    get memory() {
      return { heapBytes: connectionLimiter.openCount * connectionHeapBytes, bufferBytes: 0 }
    },
  }
  return new MemoryBudget({
    owners: { keys, leases: lessor, users: auth, watchers: hub, connections },
    limits: {
      heapBytes: oldGenerationLimitBytes(),
      totalBytes: Math.min(totalmem(), constrainedBytes),
    },
    liveHeapBytes: watchLiveHeap(),
  })
}

/** The memory that the server uses without any state: code and in-flight requests. */
const baseHeapBytes = 24 * 1024 * 1024
const baseTotalBytes = 96 * 1024 * 1024
/** The fraction of a limit that may be used. V8 needs the rest to collect garbage efficiently. */
const usableFraction = 0.85
/**
 * The fraction of a limit at which further watchers and connections are refused. It is below
 * `usableFraction`, so that the clients of one member cannot stop the writes of the cluster.
 */
const clientLimitFraction = 0.7
/**
 * The fraction of a limit that watchers, and likewise connections, may use even if memory is full,
 * because a full member still serves reads and deletions.
 */
const guaranteedClientFraction = 0.04

const mebibyte = 1024 * 1024

export class HeapTooSmallError extends OperatingError {
  readonly code = 'heapTooSmall'

  /** `isReplacing` means that the heap held the old state in addition to a snapshot. */
  constructor({ isReplacing = false } = {}) {
    const limitMb = Math.round(oldGenerationLimitBytes() / mebibyte)
    const remedy = `a larger heap, such as NODE_OPTIONS=--max-old-space-size=${2 * limitMb}`
    super(
      isReplacing
        ? `the leader's snapshot does not fit in this member's heap of ${limitMb} MB beside the ` +
            `old data; start the member again to load only the snapshot, or give it ${remedy}`
        : `the data does not fit in this member's heap of ${limitMb} MB; its files are intact, ` +
            `so start it with ${remedy}`,
    )
  }
}

/** The result of `stateHeapLimitBytes`, which is needed for each page of a database. */
let stateHeapBytesMax: number | undefined

/**
 * Returns the heap use of the state at which a member stops. It is well above the budget, because
 * the writes that are in flight when the budget is exhausted are still applied.
 */
function stateHeapLimitBytes(): number {
  if (process.versions.bun !== undefined) return Number.POSITIVE_INFINITY
  const limitBytes = oldGenerationLimitBytes()
  return Math.min(0.9 * limitBytes, limitBytes - 16 * mebibyte)
}

/** Returns whether the process can hold the state and `extraBytes` more without crashing. */
export function fitsInHeap({ store, lessor, auth }: MemberState, extraBytes = 0): boolean {
  stateHeapBytesMax ??= stateHeapLimitBytes()
  const stateBytes = store.memory.heapBytes + lessor.memory.heapBytes + auth.memory.heapBytes
  return stateBytes + extraBytes <= stateHeapBytesMax
}

export class MemoryBudget {
  readonly limits: MemoryLimits
  readonly #deps: MemoryBudgetDeps
  readonly #owners: readonly MemoryOwner[]

  constructor(deps: MemoryBudgetDeps) {
    this.limits = deps.limits
    this.#deps = deps
    this.#owners = Object.values(deps.owners)
  }

  get isFull(): boolean {
    return this.#exceeds(usableFraction)
  }

  /**
   * Whether memory is full or nearly full, in which case it is taken to be the cause of an active
   * alarm.
   */
  get isNearlyFull(): boolean {
    return this.#exceeds(usableFraction * 0.9)
  }

  /** Whether the measured heap is full, whatever the owners report. */
  get isHeapExhausted(): boolean {
    return this.#deps.liveHeapBytes() > usableFraction * this.limits.heapBytes
  }

  /** Returns whether another watcher or watch stream, or another connection, may be opened. */
  hasCapacityFor(resource: ClientResource): boolean {
    const { heapBytes, totalBytes } = this.limits
    const guaranteedBytes = guaranteedClientFraction * Math.min(heapBytes, totalBytes)
    if (this.#deps.owners[resource].memory.heapBytes < guaranteedBytes) return true
    return !this.#exceeds(clientLimitFraction) && !this.isHeapExhausted
  }

  /** Returns the limits, and the estimated bytes of each owner, as fields of a log line. */
  logFields(): Record<string, number> {
    const owners = Object.entries(this.#deps.owners).map(
      ([name, { memory }]) => [`${name}-bytes`, memory.heapBytes + memory.bufferBytes] as const,
    )
    return {
      'heap-limit': this.limits.heapBytes,
      'memory-limit': this.limits.totalBytes,
      ...Object.fromEntries(owners),
    }
  }

  /** Returns whether all owners together need more than `fraction` of either limit. */
  #exceeds(fraction: number): boolean {
    let heapBytes = 0
    let bufferBytes = 0
    for (const { memory } of this.#owners) {
      heapBytes += memory.heapBytes
      bufferBytes += memory.bufferBytes
    }
    return (
      baseHeapBytes + heapBytes > fraction * this.limits.heapBytes ||
      baseTotalBytes + heapBytes + bufferBytes > fraction * this.limits.totalBytes
    )
  }
}
