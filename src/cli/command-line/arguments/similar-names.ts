// This module finds the command or flag that a user has meant by an unknown name.
import { ownValue } from '../../../platform/own-value.js'

/**
 * Maps the flags of other tools, of etcd 2, of the server and of other commands to their
 * equivalents. The first one that the command has is suggested.
 */
const foreignFlags: Readonly<Record<string, readonly string[]>> = {
  a: ['prefix'],
  all: ['prefix'],
  C: ['endpoints'],
  ca: ['cacert'],
  'ca-file': ['cacert'],
  cacert: ['trusted-ca-file'],
  cafile: ['cacert'],
  cert: ['cert-file'],
  'cert-file': ['cert'],
  certfile: ['cert'],
  count: ['count-only'],
  'dest-prefix': ['to-prefix'],
  'file-prefix': ['to-prefix'],
  force: ['yes'],
  format: ['write-out'],
  host: ['endpoints'],
  key: ['key-file'],
  'key-file': ['key'],
  keyfile: ['key'],
  o: ['write-out'],
  output: ['write-out'],
  p: ['password'],
  pass: ['password'],
  passwd: ['password'],
  peers: ['endpoints'],
  prefix: ['to-prefix'],
  r: ['prefix'],
  recursive: ['prefix'],
  revision: ['rev'],
  snapshot: ['from'],
  timeout: ['command-timeout'],
  'to-prefix': ['dest-prefix'],
  'total-timeout': ['command-timeout'],
  'trusted-ca-file': ['cacert'],
  u: ['user'],
  username: ['user'],
}

/** The maximum edit distance at which a name is still suggested. */
const editDistanceMax = 2

export function similarCommands(input: string, names: readonly string[]): string[] {
  const lowercase = input.toLowerCase()
  return names.filter(
    (name) => name.startsWith(lowercase) || editDistance(lowercase, name) <= editDistanceMax,
  )
}

/** Returns the flag among `names` that is declared to do the job of `input`. */
export const equivalentFlag = (input: string, names: readonly string[]): string | undefined =>
  (ownValue(foreignFlags, input) ?? ownValue(foreignFlags, input.toLowerCase()))?.find((name) =>
    names.includes(name),
  )

/**
 * Returns the flags among `names` that `input` may stand for. It is stricter than `similarCommands`
 * and returns only the closest matches, because there are many flags and most have short names.
 */
export function similarFlags(input: string, names: readonly string[]): string[] {
  const lowercase = input.toLowerCase()
  const equivalent = equivalentFlag(input, names)
  if (equivalent !== undefined) return [equivalent]
  const distances = names.map((name) => editDistance(lowercase, name))
  const minDistance = Math.min(...distances)
  const isNear = minDistance <= editDistanceMax && minDistance < lowercase.length / 2
  return isNear
    ? names.filter((_, index) => distances[index] === minDistance)
    : names.filter((name) => lowercase.length > 2 && name.startsWith(lowercase))
}

/** Returns the Levenshtein distance between two strings. */
function editDistance(from: string, to: string): number {
  let row = Array.from({ length: to.length + 1 }, (_, i) => i)
  for (let i = 1; i <= from.length; i++) {
    const next = [i]
    for (let j = 1; j <= to.length; j++) {
      const substitutionCost = (row[j - 1] ?? 0) + (from[i - 1] === to[j - 1] ? 0 : 1)
      next.push(Math.min(substitutionCost, (row[j] ?? 0) + 1, (next[j - 1] ?? 0) + 1))
    }
    row = next
  }
  return row[to.length] ?? 0
}
