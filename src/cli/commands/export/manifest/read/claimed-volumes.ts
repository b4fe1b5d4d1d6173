// This module reads the PersistentVolumes of the claims in an export. They belong to no namespace,
// so they are not part of the export and have usually outlived their claims.
import { findDeletedKeys } from '../../../../../data/keyspace/deleted/deleted-keys.js'
import { getIfPermitted } from '../../../../../data/keyspace/kubernetes/permissions.js'
import type { ExportScope } from '../../../../../data/keyspace/kubernetes/scope.js'
import type { Source } from '../../../../../data/keyspace/sources/source.js'
import type { ObjectSummary } from '../../../../../data/kubernetes/manifest/selection.js'
import { assessVolume } from '../../../../../data/kubernetes/manifest/volumes.js'
import { tryParseObject } from '../../../../../data/kubernetes/stored-object.js'
import type { KeyValueView } from '../../../../../protocol/etcd/key-value-view.js'
import type { CommandContext } from '../../../../command.js'
import type { ClaimedVolume } from '../advice/notes.js'

/** Returns earlier states of volumes, in any order. It leaves out those that it does not know. */
export type VolumeLookup = (
  keys: readonly Buffer[],
) => Promise<readonly (KeyValueView | undefined)[]>

/** Returns the state of the volume of each bound claim among `objects`. */
export async function inspectVolumes(
  { source, keys, earlierVolumes }: ExportScope & { earlierVolumes: VolumeLookup | undefined },
  objects: readonly (ObjectSummary & { key: Buffer })[],
): Promise<ClaimedVolume[]> {
  const claims = objects.flatMap(({ key, boundClaim: claim }) => {
    if (claim === undefined) return []
    // The key of a claim is ROOT/persistentvolumeclaims/NAMESPACE/NAME.
    const root = key.toString().split('/').slice(0, -3).join('/')
    return { claim, volumeKey: `${root}/persistentvolumes/${claim.volumeName}` }
  })
  if (claims.length === 0) return []
  const volumeKeys = claims.map(({ volumeKey }) => Buffer.from(volumeKey))
  const byKey = (kvs: readonly (KeyValueView | undefined)[]) =>
    new Map(kvs.map((kv) => [kv?.key.toString(), tryParseObject(kv, keys)]))
  const latest = byKey(await getIfPermitted(source, volumeKeys))
  const earlier = byKey((await earlierVolumes?.(volumeKeys)) ?? [])
  return claims.map(({ claim, volumeKey }) => ({
    claim,
    state: assessVolume(claim, { earlier: earlier.get(volumeKey), latest: latest.get(volumeKey) }),
  }))
}

/** Returns a lookup of the last states of volumes that have been deleted from `source`. */
export function deletedVolumeLookup({ clock }: CommandContext, source: Source): VolumeLookup {
  return async (keys) => {
    const wanted = new Set(keys.map(String))
    const volumes: KeyValueView[] = []
    for (const prefix of new Set([...wanted].map((key) => key.replace(/[^/]*$/, '')))) {
      const directory = { prefix: Buffer.from(prefix), separator: Buffer.from('/') }
      const deleted = await findDeletedKeys(source, {
        directory,
        now: clock.wall(),
        withValues: true,
      })
      for await (const batch of deleted.read()) {
        for (const { kv } of batch) if (wanted.has(kv.key.toString())) volumes.push(kv)
      }
    }
    return volumes
  }
}
