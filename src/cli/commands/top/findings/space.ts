// This module finds the alarms that block writes, and the databases that are nearly full. `top`
// reads no keys, so only `doctor` can say whether current keys or history have filled a database.

import type { Observation } from '../../../../connection/diagnosis/diagnosis.js'
import {
  type DatabaseSpace,
  findSpaceCause,
  hasFreeSpace,
} from '../../../../health/database-space.js'
import { quotaWarningPercent } from '../../../../health/metrics/assess-metrics.js'
import type { MemberPeriod } from '../../../../health/metrics/member-period.js'
import { formatNumber } from '../../../../platform/plural.js'
import type { Alarms } from '../alarms.js'

interface MemberSpace extends DatabaseSpace {
  readonly name: string
  /** A lower bound of the number of leases. */
  readonly leases: number
}

export function assessSpace(alarms: Alarms, members: readonly MemberPeriod[]): Observation[] {
  const spaces = members.flatMap(({ name, sample }) => {
    const { sizeBytes, inUseBytes = 0, quotaBytes, leases = 0 } = sample?.metrics ?? {}
    return sizeBytes === undefined ? [] : [{ name, sizeBytes, inUseBytes, quotaBytes, leases }]
  })
  const observations = (['CORRUPT', 'dataDirLost', 'diskFull', 'memoryFull'] as const)
    .filter((alarm) => alarms.includes(alarm))
    .map((alarm): Observation => ({ symptom: alarm === 'CORRUPT' ? 'corrupt' : alarm, facts: {} }))
  // The remedy of a full database includes that of a nearly full one.
  if (!alarms.includes('NOSPACE')) return [...observations, ...spaces.flatMap(assessQuota)]
  if (alarms.includes('memoryFull')) return observations
  return [...observations, { symptom: explainNoSpace(spaces), facts: leaseFacts(spaces) }]
}

function explainNoSpace(spaces: readonly MemberSpace[]): Observation['symptom'] {
  if (spaces.length === 0) return 'noSpace'
  if (spaces.every(hasFreeSpace)) return 'alarmLeft'
  if (spaces.some(isMostlyLeases)) return 'fullOfLeases'
  return spaces.every(isMostlyFreePages) ? 'fullOfFreePages' : 'noSpace'
}

function assessQuota(space: MemberSpace): Observation[] {
  const { name, sizeBytes, quotaBytes = Number.POSITIVE_INFINITY } = space
  const percent = Math.round((100 * sizeBytes) / quotaBytes)
  if (percent < quotaWarningPercent) return []
  const symptom = isMostlyFreePages(space) ? 'nearlyFullOfFreePages' : 'quotaNearlyFull'
  const facts = { where: `member ${name}`, percent: String(percent), ...leaseFacts([space]) }
  return [{ symptom: isMostlyLeases(space) ? 'nearlyFullOfLeases' : symptom, facts }]
}

const leaseFacts = (spaces: readonly MemberSpace[]): Observation['facts'] => ({
  leases: `at least ${formatNumber(Math.max(0, ...spaces.map(({ leases }) => leases)))}`,
})

const isMostlyLeases = (space: MemberSpace): boolean =>
  findSpaceCause(space, { leaseCount: space.leases }) === 'leases'

const isMostlyFreePages = (space: DatabaseSpace): boolean => findSpaceCause(space) === 'freePages'
