// This module recognizes the etcd releases that check permissions or alarms differently from later
// ones while they apply a log entry. Such a member can diverge from the others, so its peers warn.
import { compareVersions, majorMinor, splitVersion } from '../../protocol/etcd/version-numbers.js'

/** For each minor version, the first patch release that checks as this server does. */
const firstMatchingPatches: Readonly<Record<string, number>> = { '3.5': 33, '3.6': 14, '3.7': 1 }

export const outdatedReleaseWarning =
  'peer runs an etcd release that applies some requests differently, so its data can diverge; ' +
  'upgrade it or enable the corruption checks (see "Share a cluster with etcd" in the manual)'

/** `version` is a valid version, such as 3.4.23. */
export function isOutdatedRelease(version: string): boolean {
  if (compareVersions(version, '3.5.0') < 0) return true
  return splitVersion(version).patch < (firstMatchingPatches[majorMinor(version)] ?? 0)
}
