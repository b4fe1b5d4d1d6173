// This module decides whether a moment of a backup gives the cluster that the user asked for. The
// keys are exact, but two things can still be wrong:
//
// - Each member is restored by a command of its own. If the commands select different revisions,
//   the members form a cluster whose data differs, and Raft does not notice.
// - Users and roles are recorded only in snapshots. If a snapshot is lost, another one leads to the
//   same keys, but it may have other users, or no authentication at all.

import { coverageOf, segmentsOf } from '../backup/chain/ranges.js'
import type { LostSnapshot } from '../backup/chain/runs.js'
import { isSameAuth } from '../backup/format/auth-state.js'
import { momentAt } from '../backup/read/moment.js'
import type { MomentSpec, ResolvedMoment } from './backup-moment.js'
import { SourceError } from './source.js'
import { formatMoment } from './source-spec.js'
import { formatLocalTime, isRelativeTime } from './time-spec.js'
import { describeAuth, findUnknownUsers } from './unknown-users.js'

type Selection = Pick<ResolvedMoment, 'store' | 'chain' | 'history' | 'moment' | 'requestedTime'>

/**
 * Returns a spec that selects the same state on any machine and at any later time. That is the
 * history and revision, unless the users changed at that revision: then only a time tells the
 * snapshots apart.
 */
export function exactMomentOf(selection: Selection, { path }: MomentSpec): MomentSpec {
  const { chain, history, moment, requestedTime: time } = selection
  const { revision } = moment
  const { snapshot } = momentAt(chain, { history: history.id, revision }) ?? moment
  return time === undefined || isSameAuth(snapshot.auth, moment.snapshot.auth)
    ? { path, history: history.number, revision }
    : { path, time: new Date(time).toISOString() }
}

/**
 * Checks the moment for one of `memberCount` members. Throws SourceError for a relative time, and
 * returns a warning for any other moment that is not the exact one.
 */
export function checkMemberMoment(
  selection: Selection,
  spec: MomentSpec,
  { memberCount }: { memberCount: number },
): string[] {
  const exact = formatMoment(exactMomentOf(selection, spec))
  if (memberCount <= 1 || formatMoment(spec) === exact) return []
  const advice = `restore all ${memberCount} members from ${spec.path}@${exact}`
  if (spec.time === undefined || !isRelativeTime(spec.time)) {
    return [`every member needs the same state, and a later command may select another: ${advice}`]
  }
  const problem = `${spec.time} depends on when the command runs, so the members could differ`
  throw new SourceError(`nothing restored: ${problem}; ${advice}`)
}

export interface RestoredUsers {
  /** Sentences that say from when the users and roles are. */
  readonly notices: readonly string[]
  /**
   * Set if the moment's own snapshot is lost and may have had other users: a sentence that says so.
   * The restore then needs the user's consent.
   */
  readonly fallback: string | undefined
}

/** Describes the users and roles that a restore of the moment has. */
export async function describeUsers(selection: Selection): Promise<RestoredUsers> {
  const { snapshot } = selection.moment
  const snapshots = segmentsOf(selection.history.runs).flatMap(
    ({ header }) => header.snapshot ?? [],
  )
  const lost = findLostSnapshot(selection)
  const source = `the snapshot of ${formatLocalTime(snapshot.time)}, revision ${snapshot.revision}`
  const notices = [`users and roles are those of ${source}, ${describeAuth(snapshot.auth)}`]
  if (lost !== undefined && !isSameAuth(lost.snapshot.auth, snapshot.auth)) {
    const { time, auth } = lost.snapshot
    const subject = `the snapshot of ${formatLocalTime(time)} is lost (${lost.cause})`
    return { notices, fallback: `${subject}; it had other users or roles, ${describeAuth(auth)}` }
  }
  if (lost !== undefined) notices.push(`${lost.snapshot.file} is lost, but had the same users`)
  const next = snapshots.find(({ file }) => file > (lost?.snapshot ?? snapshot).file)
  if (next !== undefined && !isSameAuth(next.auth, snapshot.auth)) {
    notices.push(`users or roles changed before the next snapshot, ${formatLocalTime(next.time)}`)
  }
  return { notices, fallback: await findUnknownUsers(selection) }
}

/** Returns the lost snapshot from which the moment would be read if it were intact. */
function findLostSnapshot(selection: Selection): LostSnapshot | undefined {
  const { history, moment, requestedTime: time } = selection
  const lost = history.runs.flatMap(({ lostSnapshots }) => lostSnapshots)
  const coverages = [
    ...history.coverages,
    ...lost.map(({ snapshot }) => coverageOf(snapshot, history.runs)),
  ].sort((a, b) => (a.snapshot.file < b.snapshot.file ? -1 : 1))
  const position = { history: history.id, revision: moment.revision, time }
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
  selection: Selection,
  spec: MomentSpec,
  rules: RestoreRules,
): Promise<readonly string[]> {
  const memberWarnings = checkMemberMoment(selection, spec, rules)
  const { notices, fallback } = await describeUsers(selection)
  if (fallback === undefined) return [...notices, ...memberWarnings]
  await rules.confirmUsers([fallback, ...notices])
  return memberWarnings
}
