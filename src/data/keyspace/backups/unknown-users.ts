// This module determines whether a moment of a backup may have had other users than the snapshot
// from which it is read, although no header says so. A segment header is the only record of a
// snapshot, so the loss of a segment can hide the snapshot that enabled authentication.

import { readSnapshotMetadata } from '../../backup/agent/take-snapshot.js'
import type { Inventory } from '../../backup/chain/inventory.js'
import { segmentsOf } from '../../backup/chain/ranges.js'
import { findUnnamedSnapshots } from '../../backup/chain/unnamed-snapshots.js'
import { isSameAuth } from '../../backup/format/auth-state.js'
import type { AuthState } from '../../backup/format/segment-header.js'
import { creationTimeOf, fileKindOf, sequenceNumberOf } from '../../backup/store/file-names.js'
import { isDamageError, isUnreadableError, type Store } from '../../backup/store/store.js'
import type { MomentSelection } from './backup-moment.js'

const formatAuthStatus = ({ isEnabled }: AuthState): string => (isEnabled ? 'enabled' : 'disabled')

export const describeAuth = (auth: AuthState): string =>
  `with authentication ${formatAuthStatus(auth)}`

/** Says what a restore with the state `restored` lacks, compared with an unusable `snapshot`. */
export const describeAuthLoss = (
  restored: AuthState,
  { snapshot, auth, cause }: { snapshot: string; auth: AuthState; cause: string },
): string =>
  `${snapshot} cannot be used (${cause}), so users and roles come from another snapshot; ` +
  (restored.isEnabled === auth.isEnabled
    ? 'they were changed between the two snapshots, so check them'
    : `authentication is ${formatAuthStatus(restored)} in that one, ` +
      `but was ${formatAuthStatus(auth)} in the unusable one`)

const possibleLoss = 'users and roles may be out of date'

/** Returns a sentence that says why the users may differ, or undefined if they cannot. */
export async function findUnknownUsers(selection: MomentSelection): Promise<string | undefined> {
  const { history, moment } = selection
  const { snapshot } = moment
  // A snapshot that is later than the moment stands in for any earlier one of its history.
  const after =
    snapshot.revision <= moment.revision ? snapshot.file : (segmentsOf(history.runs)[0]?.name ?? '')
  return (await compareUnnamedSnapshots(selection, after)) ?? findLostHeader(selection, after)
}

async function compareUnnamedSnapshots(
  { store, chain, history, moment, timeFor }: MomentSelection,
  after: string,
): Promise<string | undefined> {
  const lastName = segmentsOf(history.runs).at(-1)?.name ?? ''
  const nextHistoryStart = [...chain.inventory.starts.keys()].find((name) => name > lastName)
  const isEnd = timeFor === undefined && moment.revision === history.ranges.at(-1)?.to
  const files = findUnnamedSnapshots(chain.inventory)
    .map(({ file }) => file)
    .filter((file) => file > after && (nextHistoryStart === undefined || file < nextHistoryStart))
    .filter((file) => timeFor === undefined || creationTimeOf(file) <= timeFor(file))
  for (const file of files.toReversed()) {
    const snapshot = `the snapshot ${file}`
    const cause = 'its change log file is missing or damaged'
    const found = chain.inventory.files.has(file) ? await readIfIntact(store, file) : undefined
    if (found === undefined) return `${possibleLoss}: ${snapshot} is lost`
    const { revision, auth } = found
    if ((isEnd || revision <= moment.revision) && !isSameAuth(auth, moment.snapshot.auth)) {
      return describeAuthLoss(moment.snapshot.auth, { snapshot, auth, cause })
    }
  }
  return undefined
}

const readIfIntact = (store: Store, file: string) =>
  readSnapshotMetadata(store, file).catch((error) => {
    if (isDamageError(error) || isUnreadableError(error)) return undefined
    throw error
  })

/** Describes a loss before the moment that may include both a snapshot and its header. */
function findLostHeader(selection: MomentSelection, after: string): string | undefined {
  const { chain, history, moment, timeFor = () => Number.POSITIVE_INFINITY } = selection
  const { inventory } = chain
  const segments = segmentsOf(history.runs)
  const names = [...inventory.files.keys()]
  for (const [index, { name, header, time, lossAfter }] of segments.entries()) {
    if (lossAfter === undefined || header.after > moment.revision || time > timeFor(name)) continue
    const before = [...inventory.starts.keys()].find((other) => other > name) ?? names.at(-1) ?? ''
    if (!hasUnknownFile(inventory, { after, before })) continue
    // Auth revisions only increase, so equal users on both sides show that none were in between.
    const next = segments.slice(index + 1).find((later) => later.header.snapshot)?.header.snapshot
    const isEnclosed = next !== undefined && moment.snapshot.file < next.file
    if (isEnclosed && isSameAuth(next.auth, moment.snapshot.auth)) continue
    return `${possibleLoss}: ${lossAfter.cause}; a snapshot may be lost too`
  }
  return undefined
}

/** Returns whether a sequence number between two files belongs to no known segment or snapshot. */
function hasUnknownFile(
  inventory: Inventory,
  { after, before }: { after: string; before: string },
): boolean {
  const headers = [...inventory.starts.values()].map(({ header }) => header)
  const known = new Set(
    [
      ...[...inventory.files.keys()].filter((name) => fileKindOf(name) === 'changes'),
      ...headers.flatMap(({ previous, snapshot }) => [previous?.file ?? '', snapshot?.file ?? '']),
      ...findUnnamedSnapshots(inventory).map(({ file }) => file),
    ].map(sequenceNumberOf),
  )
  const end = sequenceNumberOf(before) ?? 0
  for (let number = (sequenceNumberOf(after) ?? 0) + 1; number < end; number++) {
    if (!known.has(number)) return true
  }
  return false
}
