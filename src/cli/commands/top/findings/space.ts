// This module finds the alarms that block writes, and the databases that are nearly full. `top`
// reads no keys, so only `doctor` can say whether current keys or history have filled a database.

import {
  type DatabaseSpace,
  findSpaceCause,
  hasFreeSpace,
} from '../../../../connection/diagnosis/database-space.js'
import type { Observation } from '../../../../connection/diagnosis/diagnosis.js'
import { quotaWarningPercent } from '../../../../connection/metrics/assess-metrics.js'
import type { MemberPeriod } from '../../../../connection/metrics/member-period.js'
import type { Alarms } from '../alarms.js'

export function assessSpace(alarms: Alarms, members: readonly MemberPeriod[]): Observation[] {
  const spaces = members.flatMap(({ name, sample }) => {
    const { sizeBytes, inUseBytes = 0, quotaBytes } = sample?.metrics ?? {}
    return sizeBytes === undefined ? [] : [{ name, sizeBytes, inUseBytes, quotaBytes }]
  })
  const observations = (['CORRUPT', 'diskFull', 'memoryFull'] as const)
    .filter((alarm) => alarms.includes(alarm))
    .map((alarm): Observation => ({ symptom: alarm === 'CORRUPT' ? 'corrupt' : alarm, facts: {} }))
  // The remedy of a full database includes that of a nearly full one.
  if (!alarms.includes('NOSPACE')) return [...observations, ...spaces.flatMap(assessQuota)]
  if (alarms.includes('memoryFull')) return observations
  return [...observations, { symptom: explainNoSpace(spaces), facts: {} }]
}

function explainNoSpace(spaces: readonly DatabaseSpace[]): Observation['symptom'] {
  if (spaces.length === 0) return 'noSpace'
  if (spaces.every(hasFreeSpace)) return 'alarmLeft'
  return spaces.every(isMostlyFreePages) ? 'fullOfFreePages' : 'noSpace'
}

function assessQuota(space: DatabaseSpace & { name: string }): Observation[] {
  const { name, sizeBytes, quotaBytes = Number.POSITIVE_INFINITY } = space
  const percent = Math.round((100 * sizeBytes) / quotaBytes)
  if (percent < quotaWarningPercent) return []
  const symptom = isMostlyFreePages(space) ? 'nearlyFullOfFreePages' : 'quotaNearlyFull'
  return [{ symptom, facts: { where: `member ${name}`, percent: String(percent) } }]
}

const isMostlyFreePages = (space: DatabaseSpace): boolean => findSpaceCause(space) === 'freePages'
