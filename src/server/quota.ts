// This module checks whether a request still fits within the backend quota and in memory. The size
// of the database file is not measured, but estimated from the in-memory state. Like the size of a
// real bbolt file, the estimate only grows until a defragmentation releases the freed pages.

import { totalmem } from 'node:os'
import { oldGenerationLimitBytes } from '../platform/heap-limit.js'
import type { Log } from '../platform/log.js'
import {
  AlarmRequest_AlarmAction as AlarmAction,
  AlarmRequest,
  AlarmType,
} from '../protocol/etcd/gen/rpc.js'
import { EtcdError } from '../protocol/etcd/rpc-errors.js'
import type { Alarms } from '../storage/apply/alarm.js'
import type { StoreMemory } from '../storage/mvcc/store.js'
import { defaultQuotaBytes, type ServerConfig } from './config.js'
import { type Proposer, requestField } from './proposer.js'

const pageBytes = 4096
/**
 * The pages of an empty database (two meta pages, the root and a first leaf), plus one spare page.
 */
const emptyPages = 5
/** The fraction of a page that keys and values fill when etcd writes it. */
const pageFillRatio = 0.9

/** Estimates the allocated size and the in-use size of the database. */
export class DatabaseSize {
  #allocatedBytes = emptyPages * pageBytes
  readonly #itemBytes: () => number

  /** `itemBytes` returns the current total size of the keys and values in all buckets. */
  constructor(itemBytes: () => number) {
    this.#itemBytes = itemBytes
  }

  get inUseBytes(): number {
    return (emptyPages + Math.floor(this.#itemBytes() / pageFillRatio / pageBytes)) * pageBytes
  }

  get allocatedBytes(): number {
    this.#allocatedBytes = Math.max(this.#allocatedBytes, this.inUseBytes)
    return this.#allocatedBytes
  }

  defragment(): void {
    this.#allocatedBytes = this.inUseBytes
  }
}

class Quota {
  readonly #limitBytes: number
  readonly #size: DatabaseSize

  /** A negative `limitBytes` disables the limit. */
  constructor(limitBytes: number, size: DatabaseSize) {
    this.#limitBytes = limitBytes
    this.#size = size
  }

  /** A request that costs nothing always fits. */
  fits(costBytes: number): boolean {
    if (costBytes === 0 || this.#limitBytes < 0) return true
    return this.#size.allocatedBytes + costBytes < this.#limitBytes
  }
}

/**
 * Checks whether a request of this cost fits. Returns undefined if it does. Otherwise it returns a
 * promise that rejects with EtcdError noSpace or memoryFull once the alarm is raised.
 */
export type QuotaCheck = (costBytes: number) => Promise<void> | undefined

interface QuotaDeps {
  size: DatabaseSize
  memory: MemoryBudget
  alarms: Alarms
  proposer: Proposer
  memberId: bigint
  log: Log
}

/**
 * Creates the quota check. A request that does not fit raises the NOSPACE alarm for this member and
 * is then rejected. Each member also runs the check after applying entries, because they may have
 * been accepted by a member with a larger quota or more memory. Those entries stay applied, but the
 * member with the least capacity raises the alarm for the whole cluster.
 */
export function createQuotaCheck(config: ServerConfig, deps: QuotaDeps): QuotaCheck {
  const quota = new Quota(config.quotaBackendBytes || defaultQuotaBytes, deps.size)
  const { memory, alarms, memberId } = deps
  const isAlarmRaised = () =>
    alarms.list(AlarmType.NOSPACE).some(({ memberId: id }) => id === memberId)
  /** The alarm proposal in flight, which all concurrent requests that do not fit share. */
  let pendingAlarm: Promise<void> | undefined
  return (costBytes) => {
    const hasMemory = costBytes === 0 || !(memory.isFull || isMemoryFull(deps))
    if (hasMemory && quota.fits(costBytes)) return undefined
    if (pendingAlarm === undefined && !isAlarmRaised()) {
      if (!hasMemory) logMemoryFull(deps)
      pendingAlarm = raiseNoSpaceAlarm(deps).finally(() => {
        pendingAlarm = undefined
      })
    }
    return Promise.resolve(pendingAlarm).then(() => {
      throw new EtcdError(hasMemory ? 'noSpace' : 'memoryFull')
    })
  }
}

/**
 * Returns whether an active NOSPACE alarm is due to memory rather than to the size of the database.
 */
export const isMemoryFull = ({ alarms, memory }: Pick<QuotaDeps, 'alarms' | 'memory'>): boolean =>
  alarms.isActive(AlarmType.NOSPACE) && memory.isNearlyFull

async function raiseNoSpaceAlarm({ proposer, memberId }: QuotaDeps): Promise<void> {
  const alarm = AlarmRequest.encode({
    action: AlarmAction.ACTIVATE,
    memberID: memberId.toString(),
    alarm: AlarmType.NOSPACE,
  })
  await proposer.propose(requestField.alarm, alarm.finish())
}

function logMemoryFull({ log, memory }: QuotaDeps): void {
  const { heapBytes, totalBytes } = memory.limits
  log.error('memory is full: delete keys and compact, or start with more memory', {
    'heap-limit': heapBytes,
    'memory-limit': totalBytes,
  })
}

// The rest of this module checks whether the keys still fit in memory. All of them are held there,
// mostly on the V8 heap, whose limit is fixed when the process starts. A process that reaches the
// limit crashes immediately, and again on every restart. Writes are therefore rejected while there
// is still enough memory to restart and to delete every key, which adds a tombstone for each. The
// memory is divided as follows:
//
//     0 |.. keys and their revisions ..|.. one tombstone per key ..|.. reserve ..| limit
//
// The memory of the store is calculated rather than measured, because a measurement would include
// garbage. The object sizes are those of 64-bit V8, as measured by the store-memory test of the
// MVCC store.

interface MemoryLimits {
  /** The limit of the V8 heap, which holds objects and key names. */
  readonly heapBytes: number
  /** The memory that is available to the process, taking its container's limit into account. */
  readonly totalBytes: number
}

function memoryLimits(): MemoryLimits {
  // Without a container limit, Node.js returns 0 or a number that is larger than the physical
  // memory.
  const constrainedBytes = process.constrainedMemory?.() || Number.POSITIVE_INFINITY
  return {
    heapBytes: oldGenerationLimitBytes(),
    totalBytes: Math.min(totalmem(), constrainedBytes),
  }
}

/** The memory that the server uses without any keys: code, connections and in-flight requests. */
const baseHeapBytes = 24 * 1024 * 1024
const baseTotalBytes = 96 * 1024 * 1024
/** The fraction of a limit that may be used. V8 needs the rest to collect garbage efficiently. */
const usableFraction = 0.85

/** Compares the calculated memory of the store with the limits of the process. */
export class MemoryBudget {
  readonly #memory: () => StoreMemory
  readonly limits: MemoryLimits

  constructor(memory: () => StoreMemory, limits = memoryLimits()) {
    this.#memory = memory
    this.limits = limits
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

  /**
   * Returns whether the keys, plus a tombstone for each, need more than `fraction` of either limit.
   */
  #exceeds(fraction: number): boolean {
    const { heapBytes, bufferBytes, deletionHeapBytes, deletionBufferBytes } = this.#memory()
    const heap = baseHeapBytes + heapBytes + deletionHeapBytes
    const buffers = bufferBytes + deletionBufferBytes
    const total = baseTotalBytes + heapBytes + deletionHeapBytes + buffers
    return heap > fraction * this.limits.heapBytes || total > fraction * this.limits.totalBytes
  }
}
