// This module finds out which owners of the exported objects exist in the cluster now. A reference
// has the owner's kind but not its key, so the keys are searched for the owner's name.

import type { Source } from '../../../../../data/keyspace/sources/source.js'
import type { EncryptionKeys } from '../../../../../data/kubernetes/encryption.js'
import { stringAt } from '../../../../../data/kubernetes/json.js'
import type { OwnerLookup } from '../../../../../data/kubernetes/manifest/owners.js'
import { tryParseObject } from '../../../../../data/kubernetes/stored-object.js'
import { prefixRange } from '../../../../../protocol/etcd/key-range.js'
import { isEtcdError } from '../../../../../protocol/etcd/rpc-errors.js'
import type { Candidate } from './candidates.js'

/** An owner that is being deleted counts as gone, because it would take its dependents along. */
export async function findExistingOwners(
  { present, keys }: { present: Source; keys: EncryptionKeys },
  objects: readonly Candidate[],
): Promise<OwnerLookup> {
  const owned = objects.filter(({ owners }) => owners.length > 0)
  const namesByUid = new Map(
    owned.flatMap(({ owners }) => owners.map(({ uid, name }) => [`${uid}`, `${name}`] as const)),
  )
  const names = new Set(namesByUid.values())
  const isWanted = ({ key }: { key: Buffer }): boolean => names.has(nameOf(key))
  const existsByUid = new Map<string | undefined, boolean>()
  const unreadableNames = new Set<string>()
  try {
    for (const root of new Set(owned.map(rootOf))) {
      const range = prefixRange(Buffer.from(`${root}/`))
      for await (const batch of present.keyValues(range, { detail: 'keys', isWanted })) {
        for (const kv of await present.get(batch.map(({ key }) => key))) {
          const object = tryParseObject(kv, keys)
          if (kv !== undefined && object === undefined) unreadableNames.add(nameOf(kv.key))
          const isTerminating = stringAt(object, 'metadata', 'deletionTimestamp') !== undefined
          existsByUid.set(stringAt(object, 'metadata', 'uid'), !isTerminating)
        }
      }
    }
  } catch (error) {
    if (!isEtcdError(error, 'permissionDenied')) throw error
    return () => undefined
  }
  return (uid) =>
    existsByUid.get(uid) ?? (unreadableNames.has(namesByUid.get(uid) ?? '') ? undefined : false)
}

const nameOf = (key: Buffer): string => key.subarray(key.lastIndexOf('/') + 1).toString()

/**
 * Returns the API server's --etcd-prefix. A key is ROOT/RESOURCE/NAME, with the namespace before
 * the name if there is one. Some resources have their API group or `services` before them.
 */
function rootOf({ key, namespace, groupKind }: Candidate): string {
  const segments = key.toString().split('/')
  const root = segments.slice(0, namespace === '' ? -2 : -3)
  const hasParent = [groupKind.replace(/^[^.]*\./, ''), 'services'].includes(root.at(-1) ?? '')
  return (hasParent ? root.slice(0, -1) : root).join('/')
}
