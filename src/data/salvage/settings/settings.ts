// `Settings` is the replicated state other than the keys: users, roles, leases and alarms.
import type { Random } from '../../../platform/random.js'
import type { AppliedState } from '../../../storage/apply/state.js'
import type { AuthRecords } from '../../../storage/auth/store.js'
import type { AlarmRecord, LeaseRecord } from '../../../storage/schema.js'
import { createReplayState } from '../../snapshot/wal/replay.js'

export interface Settings {
  readonly auth: AuthRecords
  readonly leases: readonly LeaseRecord[]
  readonly alarms: readonly AlarmRecord[]
}

export const emptySettings: Settings = {
  auth: { enabled: undefined, revision: 1, users: [], roles: [] },
  leases: [],
  alarms: [],
}

export function toState({ auth, leases, alarms }: Settings, random: Random): AppliedState {
  const state = createReplayState(random)
  state.auth.restore(auth)
  state.lessor.restore(leases)
  state.alarms.restore(alarms)
  return state
}

export const settingsOf = ({ auth, lessor, alarms }: AppliedState): Settings => ({
  auth: auth.records(),
  leases: lessor.records(),
  alarms: alarms.list(),
})
