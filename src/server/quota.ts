// quota.ts: how large the database is, and whether a request still fits. The size is that of the
// file a checkpoint would make; like a real one it only grows, and gives freed pages back when it
// is defragmented.

import { totalmem } from 'node:os'
import { getHeapStatistics } from 'node:v8'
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
/** Two metas, the root and a first leaf: what an empty database takes, and one page to spare. */
const emptyPages = 5
/** Part of a page that keys and values fill when etcd writes it. */
const pageFillRatio = 0.9

export class DatabaseSize {
  #allocatedBytes = emptyPages * pageBytes
  readonly #itemBytes: () => number

  /** `itemBytes`: what keys and values of all buckets take now. */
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

  /** `limitBytes` below 0: no limit. */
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

/** Undefined: there is room. @throws EtcdError noSpace or memoryFull, once the alarm is raised */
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
 * A request without room raises the alarm for this member, then is refused. Each member asks again
 * about what it has applied, as others may have a larger quota or more memory: that is kept, but
 * the member with the least room raises the alarm for all.
 */
export function newQuotaCheck(config: ServerConfig, deps: QuotaDeps): QuotaCheck {
  const quota = new Quota(config.quotaBackendBytes || defaultQuotaBytes, deps.size)
  const { memory, alarms, memberId } = deps
  const isAlarmRaised = () =>
    alarms.list(AlarmType.NOSPACE).some(({ memberId: id }) => id === memberId)
  /** Shared by those who find no room together. */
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

/** Whether the alarm NOSPACE is about memory, and not about the database. */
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

// Whether the keys still fit into memory. They all live there, most of them in V8's
// heap, whose limit is fixed when a process starts; whoever reaches it is dead at once, and again
// at each start. So writes are refused while there is room to start again, and to delete every key:
//
//     0 ........ keys and records ........|.. a deletion of each ..|.. reserve ..| limit
//
// What the store takes is counted, not measured: a measurement would include garbage. The figures
// of V8 are for 64 bits, as store-memory in the tests of the room mvcc measures them.

interface MemoryLimits {
  /** V8's limit: for objects and the names of keys. */
  readonly heapBytes: number
  /** What the process may have, its container's limit included. */
  readonly totalBytes: number
}

/** V8 counts it among the heap, but nothing stays there. */
const youngGenerationBytes = 48 * 1024 * 1024

function memoryLimits(): MemoryLimits {
  // Node gives 0, or a number beyond all memory, where no container limits it.
  const constrainedBytes = process.constrainedMemory?.() || Number.POSITIVE_INFINITY
  return {
    heapBytes: getHeapStatistics().heap_size_limit - youngGenerationBytes,
    totalBytes: Math.min(totalmem(), constrainedBytes),
  }
}

/** The server without any key: code, connections, requests under way. */
const baseHeapBytes = 24 * 1024 * 1024
const baseTotalBytes = 96 * 1024 * 1024
/** Part of a limit that may be used: V8 needs some to collect garbage in good time. */
const usableFraction = 0.85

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

  /** It was full, or nearly: the reason of an alarm that is still raised. */
  get isNearlyFull(): boolean {
    return this.#exceeds(usableFraction * 0.9)
  }

  /** Whether the keys, and the deletion of each, take more than this part of a limit. */
  #exceeds(fraction: number): boolean {
    const { heapBytes, bufferBytes, deletionHeapBytes, deletionBufferBytes } = this.#memory()
    const heap = baseHeapBytes + heapBytes + deletionHeapBytes
    const buffers = bufferBytes + deletionBufferBytes
    const total = baseTotalBytes + heapBytes + deletionHeapBytes + buffers
    return heap > fraction * this.limits.heapBytes || total > fraction * this.limits.totalBytes
  }
}
