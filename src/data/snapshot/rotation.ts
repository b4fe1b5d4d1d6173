// This module names the files of `snapshot save --keep` and decides, without I/O, which to remove.
// The revision orders them before the time does, because a clock can be wrong. A revision falls
// only if the cluster was wiped or restored, and the old files may then be the only good copies.
//
// Persisted format: etcd-cdf818194e3a8c32-20261225T023000Z-r131990.db
import { formatTimestamp } from '../../platform/time/file-timestamp.js'

export interface SnapshotOrigin {
  /** The cluster ID, in hexadecimal. */
  readonly clusterId: string
  readonly revision: bigint
}

export interface RotatedFile extends SnapshotOrigin {
  readonly name: string
}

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

/** Returns undefined for a name that `chooseSnapshotName` does not produce. */
export function parseSnapshotName(name: string): RotatedFile | undefined {
  const [, clusterId, revision] = namePattern.exec(name) ?? []
  return clusterId && revision ? { name, clusterId, revision: BigInt(revision) } : undefined
}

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
  readonly ahead: readonly string[]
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
  const ahead = own.filter((file) => file.revision > revision).map(({ name }) => name)
  const expiredCount = ahead.length > 0 ? 0 : Math.max(0, own.length + 1 - keep)
  return { expired: own.slice(0, expiredCount).map(({ name }) => name), ahead }
}
