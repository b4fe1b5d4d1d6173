// This module reads and compares etcd's version numbers, such as 3.6.1 or 3.7.0-rc.0.

/** Returns the three numbers of a version. One that is missing or no number counts as 0. */
export function splitVersion(version: string): { major: number; minor: number; patch: number } {
  const [major = 0, minor = 0, patch = 0] = version
    .split('.')
    .map((part) => Number.parseInt(part, 10) || 0)
  return { major, minor, patch }
}

/**
 * Compares two versions by major and minor number. The patch number does not affect compatibility
 * between members.
 */
export function compareVersions(a: string, b: string): number {
  const first = splitVersion(a)
  const second = splitVersion(b)
  return first.major - second.major || first.minor - second.minor
}

/** Shortens a version such as 3.7.1 to 3.7. */
export const majorMinor = (version: string): string => version.split('.').slice(0, 2).join('.')

/** Returns the first release of another minor version, such as 3.6.0 for 3.7.1 and -1. */
export function addToMinor(version: string, steps: number): string {
  const { major, minor } = splitVersion(version)
  return `${major}.${minor + steps}.0`
}
