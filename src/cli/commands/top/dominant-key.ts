// This module describes the key that has most of the bytes or writes of a prefix. For Kubernetes,
// it adds the object and the field manager of its last recorded change.

import type { KeyWrites } from '../../../data/keyspace/writes/heavy-keys.js'
import type { WriteCounts } from '../../../data/keyspace/writes/write-tally.js'
import { FieldManagerTracker } from '../../../data/kubernetes/field-managers.js'
import { stringAt } from '../../../data/kubernetes/json.js'
import { tryParseObject } from '../../../data/kubernetes/stored-object.js'

export interface DominantKey extends KeyWrites {
  /** The kind and name, such as `ConfigMap shop/dashboards`, unless the value is encrypted. */
  readonly object?: string | undefined
  readonly manager?: string | undefined
}

/** Matches the time that follows the name of a manager. */
const timePattern = / \d{4}-\d\d-\d\dT\S+$/

export function findDominantKey({ dominantKey, sample }: WriteCounts): DominantKey | undefined {
  if (dominantKey === undefined || sample?.key !== dominantKey.key) return dominantKey
  const key = Buffer.from(sample.key, 'latin1')
  const object = tryParseObject({ key, value: sample.value }, [])
  if (object === undefined) return dominantKey
  const name = ['namespace', 'name'].flatMap((field) => stringAt(object, 'metadata', field) || [])
  return {
    ...dominantKey,
    object: `${stringAt(object, 'kind')} ${name.join('/')}`,
    manager: new FieldManagerTracker().attribute(key, object)?.replace(timePattern, ''),
  }
}
