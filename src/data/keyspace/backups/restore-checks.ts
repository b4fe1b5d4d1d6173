// This module decides whether a moment of a backup gives the cluster that the user intends. The
// keys are exact, but two things can still be wrong:
//
// - The members of one cluster may get different states (`member-moment.ts`).
// - Users and roles are recorded only in snapshots. If a snapshot is lost, or was taken after
//   authentication was enabled, the same keys come with other users or no authentication at all.

import { coverageOf, segmentsOf } from '../../backup/chain/ranges.js'
import type { LostSnapshot } from '../../backup/chain/runs.js'
import { isSameAuth } from '../../backup/format/auth-state.js'
import type { SnapshotInfo } from '../../backup/format/segment-header.js'
import { momentAt } from '../../backup/read/moment.js'
import { timeOfRevision } from '../../backup/read/timeline.js'
import { formatLocalTime } from '../sources/time-spec.js'
import type { MomentSelection, MomentSpec } from './backup-moment.js'
import { checkMemberMoment } from './member-moment.js'
import { describeAuth, describeAuthLoss, findUnknownUsers } from './unknown-users.js'

export interface RestoredUsers {
  /** Sentences that say from when the users and roles are. */
  readonly notices: readonly string[]
  /**
   * Set if the moment's own snapshot is lost and may have had other users, or if authentication may
   * have been enabled since the snapshot: a sentence that says so. The restore then needs consent.
   */
  readonly fallback: string | undefined
}

/** Describes the users and roles that a restore of the moment has. */
export async function describeUsers(selection: MomentSelection): Promise<RestoredUsers> {
  const { snapshot } = selection.moment
  const snapshots = segmentsOf(selection.history.runs).flatMap(
    ({ header }) => header.snapshot ?? [],
  )
  const lost = findLostSnapshot(selection)
  const notices = [
    `users and roles are as of ${formatLocalTime(snapshot.time)}, ${describeAuth(snapshot.auth)}`,
  ]
  if (lost !== undefined && !isSameAuth(lost.snapshot.auth, snapshot.auth)) {
    const { time, auth } = lost.snapshot
    const name = `the snapshot of ${formatLocalTime(time)}`
    const loss = describeAuthLoss(snapshot.auth, { snapshot: name, auth, cause: lost.cause })
    return { notices, fallback: loss }
  }
  if (lost !== undefined)
    notices.push(
      `the snapshot ${lost.snapshot.file} cannot be used (${lost.cause}), ` +
        'so another one with the same users and roles was used',
    )
  const next = snapshots.find(({ file }) => file > (lost?.snapshot ?? snapshot).file)
  if (next !== undefined && (await mayMissAuthentication(selection, next))) {
    const interval = [next.authDisabledAt ?? snapshot.time, next.time].map(formatLocalTime)
    const change = `authentication was turned on at some point between ${interval.join(' and ')}`
    return { notices, fallback: `${change}, possibly before the requested time` }
  }
  if (next !== undefined && !isSameAuth(next.auth, snapshot.auth)) {
    notices.push(
      `users or roles changed between then and ${formatLocalTime(next.time)}, ` +
        'so the restored ones may be out of date',
    )
  }
  return { notices, fallback: await findUnknownUsers(selection) }
}

/** Returns whether `next` shows that authentication may have been enabled before the moment. */
async function mayMissAuthentication(
  { store, history, moment, timeFor }: MomentSelection,
  next: SnapshotInfo,
): Promise<boolean> {
  const { snapshot, revision } = moment
  if (snapshot.auth.isEnabled || !next.auth.isEnabled) return false
  if (timeFor === undefined && revision <= snapshot.revision) return false
  const { file } = next.authDisabledAt === undefined ? snapshot : next
  const time = timeFor?.(file) ?? (await timeOfRevision(store, history, revision))
  return time === undefined || time > (next.authDisabledAt ?? snapshot.time)
}

/** Returns the lost snapshot from which the moment would be read if it were intact. */
function findLostSnapshot(selection: MomentSelection): LostSnapshot | undefined {
  const { history, moment, timeFor } = selection
  const lost = history.runs.flatMap(({ lostSnapshots }) => lostSnapshots)
  const coverages = [
    ...history.coverages,
    ...lost.map(({ snapshot }) => coverageOf(snapshot, history.runs)),
  ].sort((a, b) => (a.snapshot.file < b.snapshot.file ? -1 : 1))
  const position = { history: history.id, revision: moment.revision, timeFor }
  const intended = momentAt({ histories: [{ ...history, coverages }] }, position)
  return lost.find(({ snapshot }) => snapshot.file === intended?.snapshot.file)
}

export interface RestoreRules {
  /** The number of members of the new cluster. A snapshot file counts as one. */
  readonly memberCount: number
  /**
   * Asks for consent to other users than the moment had, and throws if it is not given. `warnings`
   * explain the difference.
   */
  confirmUsers(warnings: readonly string[]): Promise<void>
}

/** Applies all checks, and returns the sentences to print after the restore. */
export async function checkRestoredMoment(
  selection: MomentSelection,
  spec: MomentSpec,
  rules: RestoreRules,
): Promise<readonly string[]> {
  const memberWarnings = await checkMemberMoment(selection, spec, rules)
  const { notices, fallback } = await describeUsers(selection)
  if (fallback === undefined) return [...notices, ...memberWarnings]
  await rules.confirmUsers([fallback, ...notices])
  return memberWarnings
}
