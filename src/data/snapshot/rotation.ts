// This module names the files of `snapshot save --keep` and decides, without I/O, which to remove.
// The revision orders them before the time does, because a clock can be wrong. A revision falls
// only if the cluster was wiped or restored, and the old files may then be the only good copies.
// They get a marker, which protects them even after the revision has risen again.
//
// Persisted format: etcd-cdf818194e3a8c32-20261225T023000Z-r131990.db, and with `.keep` its marker
import { formatTimestamp } from '../../platform/time/file-timestamp.js'

export interface SnapshotOrigin {
  /** The cluster ID, in hexadecimal. */
  readonly clusterId: string
  readonly revision: bigint
}

export interface RotatedFile extends SnapshotOrigin {
  readonly name: string
  /** Whether the file has a marker, so that it neither expires nor counts. */
  readonly isMarked: boolean
}

export const markerNameOf = (name: string): string => `${name}.keep`

const namePattern = /^etcd-([0-9a-f]+)-\d{8}T\d{6}Z-r(0|[1-9]\d*)\.db$/

/** Returns the name of a new snapshot. If it is taken, the next free second is used. */
export function chooseSnapshotName(
  { clusterId, revision }: SnapshotOrigin,
  timeMs: number,
  takenNames: readonly string[],
): string {
  for (let ms = timeMs; ; ms += 1000) {
    const time = formatTimestamp(ms)
    const name = `etcd-${clusterId}-${time}-r${revision}.db`
    if (!takenNames.includes(name)) return name
  }
}

/** Returns the snapshots among the names of a folder. */
export const parseSnapshotNames = (names: readonly string[]): RotatedFile[] =>
  names.flatMap((name) => {
    const [, clusterId, revision] = namePattern.exec(name) ?? []
    if (!clusterId || !revision) return []
    const isMarked = names.includes(markerNameOf(name))
    return { name, clusterId, revision: BigInt(revision), isMarked }
  })

/** Sorts the files of any clusters by the time in their names, the oldest first. */
export function sortByTime(files: readonly RotatedFile[]): RotatedFile[] {
  const timeOf = ({ name }: RotatedFile): string => name.split('-')[2] ?? ''
  return files.toSorted(
    (a, b) => timeOf(a).localeCompare(timeOf(b)) || Number(a.revision - b.revision),
  )
}

export interface RotationPlan {
  /** The files to remove, the oldest first. */
  readonly expired: readonly string[]
  /** The files with a higher revision than the new one. While there are any, none expires. */
  readonly ahead: readonly RotatedFile[]
}

/** `earlier` lacks the new file, which therefore always stays, and is one of the `keep` files. */
export function planRotation(
  earlier: readonly RotatedFile[],
  { clusterId, revision }: SnapshotOrigin,
  keep: number,
): RotationPlan {
  // The names of one cluster sort by their time.
  const own = earlier
    .filter((file) => file.clusterId === clusterId)
    .sort((a, b) => Number(a.revision - b.revision) || (a.name < b.name ? -1 : 1))
  const ahead = own.filter((file) => file.revision > revision)
  const unmarked = own.filter(({ isMarked }) => !isMarked).map(({ name }) => name)
  const expiredCount = ahead.length > 0 ? 0 : Math.max(0, unmarked.length + 1 - keep)
  return { expired: unmarked.slice(0, expiredCount), ahead }
}
