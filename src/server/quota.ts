// This module checks whether a request still fits within the backend quota and in memory. The size
// of the database file is not measured, but estimated from the in-memory state. Like the size of a
// real bbolt file, the estimate only grows until a defragmentation releases the freed pages.

import type { Log } from '../platform/log.js'
import type { Clock } from '../platform/time/clock.js'
import {
  AlarmRequest_AlarmAction as AlarmAction,
  AlarmRequest,
  AlarmType,
} from '../protocol/etcd/gen/rpc.js'
import { EtcdError } from '../protocol/etcd/rpc-errors.js'
import type { Alarms } from '../storage/apply/alarm.js'
import { defaultQuotaBytes, type ServerConfig } from './config.js'
import { LogThrottle } from './log-throttle.js'
import type { MemoryBudget } from './memory-budget.js'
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
 * promise that rejects with EtcdError noSpace or memoryFull once the alarm is raised. The cost
 * `memoryOnly` stands for a request that needs memory, but is exempt from the backend quota.
 */
export type QuotaCheck = (costBytes: number | 'memoryOnly') => Promise<void> | undefined

interface QuotaDeps {
  size: DatabaseSize
  memory: MemoryBudget
  alarms: Alarms
  proposer: Proposer
  memberId: bigint
  clock: Clock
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
  const logThrottle = new LogThrottle(deps.clock)
  /** The alarm proposal in flight, which all concurrent requests that do not fit share. */
  let pendingAlarm: Promise<void> | undefined
  return (costBytes) => {
    const hasMemory = costBytes === 0 || !(memory.isFull || isMemoryFull(deps))
    if (hasMemory && (costBytes === 'memoryOnly' || quota.fits(costBytes))) {
      // What was measured may be temporary, such as large responses, so it raises no alarm.
      if (costBytes === 0 || !memory.isHeapExhausted) return undefined
      if (logThrottle.shouldLogFailure()) logMemoryFull(deps)
      return Promise.reject(new EtcdError('memoryFull'))
    }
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
  const remedy = 'delete keys, leases or users and compact, or start with more memory'
  log.error(`memory is full: ${remedy}`, memory.logFields())
}
