// This module reads the settings of a commit, and says how far back in the log they apply.
import { decodeAlarm } from '../../../storage/schema.js'
import { type Commit, readBucket } from '../database/commits.js'
import type { Evidence } from '../evidence.js'
import type { Settings } from './settings.js'
import { readAuth } from './stored-auth.js'
import { readLeases, type StoredLeases } from './stored-leases.js'

export interface StoredSettings {
  readonly settings: Settings
  readonly isAuthExact: boolean
  readonly leases: StoredLeases
  /**
   * The permissions and alarms of the commit applied to all entries after this one. Whether they
   * rejected an earlier request is unknown.
   */
  readonly stableAfter: number
}

export async function readSettings(commit: Commit, evidence: Evidence): Promise<StoredSettings> {
  const events = evidence.survey.events.filter(({ index }) => index <= commit.consistentIndex)
  const { auth, isExact: isAuthExact } = await readAuth(commit, evidence)
  const { items } = await readBucket(evidence.scan, commit, 'alarm')
  const alarms = items.flatMap(({ key }) => decodeAlarm(key) ?? [])
  const hadAuth = auth.enabled !== undefined
  const hadAlarm = alarms.length > 0 || events.some(({ kind }) => kind === 'alarm')
  const leases = await readLeases(commit, evidence, { hadAuth, hadAlarm })
  const lastChange = events.findLast(({ kind }) => kind === 'alarm' || (kind === 'auth' && hadAuth))
  return {
    settings: { auth, leases: leases.leases, alarms },
    isAuthExact,
    leases,
    stableAfter: isAuthExact ? (lastChange?.index ?? 0) : commit.consistentIndex,
  }
}
