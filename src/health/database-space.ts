// This module decides what fills a database that is full or nearly full, because current keys,
// leases, old revisions and free pages each need a different remedy. It does no I/O.

import type { Observation } from '../connection/diagnosis/diagnosis.js'
import type { StatusResponse } from '../protocol/etcd/gen/rpc.js'
import { hexId } from '../protocol/etcd/ids.js'
import type { MemberView } from './cluster-view.js'
import { memberLabel, shortageOf } from './member-status.js'
import type { MemberReading } from './metrics/metrics-reader.js'

/** The quota of each member by its ID in hexadecimal. Before 3.6, only the metrics have it. */
export type MemberQuotas = ReadonlyMap<string, number | undefined>

export const quotasOf = (readings: readonly MemberReading[]): MemberQuotas =>
  new Map(readings.map(({ id, sample }) => [id, sample?.metrics.quotaBytes]))

export interface DatabaseSpace {
  readonly sizeBytes: number
  /** The size without free pages. It is 0 if the server does not report it. */
  readonly inUseBytes: number
  /** It is undefined if it is unknown, and infinite if the quota is disabled. */
  readonly quotaBytes: number | undefined
}

export function spaceOf(status: StatusResponse, quotas: MemberQuotas): DatabaseSpace {
  const id = hexId(status.header?.member_id ?? '0')
  const reported = Number(status.dbSizeQuota)
  return {
    sizeBytes: Number(status.dbSize),
    inUseBytes: Number(status.dbSizeInUse),
    quotaBytes: reported < 0 ? Number.POSITIVE_INFINITY : reported || quotas.get(id),
  }
}

/** Returns the space of the responding members, beginning with the one closest to its quota. */
export function spacesOf(views: readonly MemberView[], quotas: MemberQuotas): DatabaseSpace[] {
  const usage = ({ sizeBytes, quotaBytes }: DatabaseSpace): number =>
    quotaBytes === undefined ? 0 : sizeBytes / quotaBytes
  return views
    .flatMap(({ result }) => (result === undefined ? [] : [spaceOf(result.status, quotas)]))
    .sort((a, b) => usage(b) - usage(a))
}

/** Returns false if the quota is unknown. */
export const hasReachedQuota = ({ sizeBytes, quotaBytes = 0 }: DatabaseSpace): boolean =>
  quotaBytes > 0 && sizeBytes >= quotaBytes

/** etcd's default limit. The alarm is raised when a request does not fit, so before 100%. */
const requestBytesMax = 1.5 * 1024 * 1024

/** Returns whether writes would succeed for a while if the alarm were disarmed. */
export function hasFreeSpace({ sizeBytes, quotaBytes = 0 }: DatabaseSpace): boolean {
  return (
    sizeBytes < Math.min(0.95 * quotaBytes, Math.max(quotaBytes - requestBytesMax, quotaBytes / 2))
  )
}

/** Determines whether the NOSPACE alarm is due to memory, to the quota, or only left over. */
export function diagnoseNoSpaceAlarm(
  views: readonly MemberView[],
  quotas: MemberQuotas,
): Observation {
  const memoryFullView = views.find(({ result }) => shortageOf(result?.status) === 'memoryFull')
  if (memoryFullView !== undefined)
    return { symptom: 'memoryFull', facts: { member: memberLabel(memoryFullView) } }
  const spaces = spacesOf(views, quotas)
  const isLeftOver = spaces.length > 0 && spaces.every(hasFreeSpace)
  return { symptom: isLeftOver ? 'alarmLeft' : 'noSpace', facts: {} }
}

/** Data that takes this share of the quota is its main user. */
const fillingShare = 0.6
/** A remedy must reduce the database to this share, which is below the level of a warning. */
const repairedShare = 0.75

/** The space that the current keys and their values take. */
export interface KeySpace {
  /** The bytes of their records, which no compaction frees. */
  readonly recordBytes: number
  /** The bytes of the pages that etcd needs for these records. */
  readonly pageBytes: number
  /** False if not all keys were read, so that the sizes are lower bounds. */
  readonly isComplete: boolean
}

const pageSizeBytes = 4096
/** The revision, the other fields and the page's entry that are stored with each key. */
export const recordOverheadBytes = 50

/**
 * Estimates the space of one key and its value. etcd fills a page to 90%, but puts at least two
 * records into it, so a record that is a little larger than half a page takes a whole one.
 */
export function estimateRecord(sizeBytes: number): Omit<KeySpace, 'isComplete'> {
  const recordBytes = sizeBytes + recordOverheadBytes
  const count = Math.max(2, Math.floor((0.9 * pageSizeBytes) / recordBytes))
  const pageCount = Math.ceil((count * recordBytes) / pageSizeBytes)
  return { recordBytes, pageBytes: (pageCount * pageSizeBytes) / count }
}

/** A lease takes this much in a full page. Pages that fill up gradually are half empty. */
export const leaseRecordBytes = 40

/** What is known about the contents of a database. */
export interface DatabaseContents {
  readonly keys?: KeySpace | undefined
  /** It may be a lower bound. */
  readonly leaseCount?: number | undefined
  /** Whether `historyDepthMin` revisions are retained. */
  readonly hasHistory?: boolean | undefined
  /** Whether a snapshot is being sent, which keeps freed pages in use. */
  readonly hasOpenSnapshot?: boolean
}

/** Returns the number of revisions that can write half of what the current keys do not take. */
export const historyDepthMin = ({ inUseBytes }: DatabaseSpace, { pageBytes }: KeySpace): number =>
  Math.max(1, Math.ceil((inUseBytes - pageBytes) / 2 / requestBytesMax))

export type SpaceCause = 'keys' | 'leases' | 'history' | 'snapshot' | 'freePages' | 'unexplained'

/**
 * Returns what fills a database, or undefined if too little is known. It is `unexplained` if the
 * usual causes were ruled out. Reading the contents is expensive, so a caller tries without first.
 */
export function findSpaceCause(
  { inUseBytes, quotaBytes }: DatabaseSpace,
  { keys, leaseCount = 0, hasHistory, hasOpenSnapshot }: DatabaseContents = {},
): SpaceCause | undefined {
  if (quotaBytes === undefined || inUseBytes <= 0) return undefined
  if (inUseBytes < fillingShare * quotaBytes) return 'freePages'
  if (keys !== undefined && keys.recordBytes >= fillingShare * quotaBytes) return 'keys'
  if (2 * leaseCount * leaseRecordBytes >= fillingShare * inUseBytes) return 'leases'
  if (keys === undefined) return undefined
  if (keys.isComplete && keys.pageBytes < repairedShare * Math.min(inUseBytes, quotaBytes)) {
    if (hasOpenSnapshot) return 'snapshot'
    if (hasHistory !== undefined) return hasHistory ? 'history' : 'unexplained'
  }
  return inUseBytes < repairedShare * quotaBytes ? 'freePages' : undefined
}
