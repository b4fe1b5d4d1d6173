// This module finds the program that made a change to a Kubernetes object. The API server records a
// write in the entry of its field manager in `metadata.managedFields`, with a time in whole
// seconds. A second write in the same second may leave the entry as it was; the writer is then the
// owner of a changed field, because a write takes over the fields that it changes.
//
// A write that only removes fields or begins a deletion is not recorded, so the newest entry may
// belong to an older change.
import { isDeepStrictEqual } from 'node:util'
import {
  isJsonObject,
  type Json,
  type JsonObject,
  objectAt,
  objectsAt,
  parseExactJson,
  stringAt,
} from './json.js'

/**
 * The number of recently changed objects that are kept whole. They are needed only for a write in
 * the same second as the previous one.
 */
const recentObjectsMax = 1000

/** Attributes changes by comparing each version of an object with the previous one. */
export class FieldManagerTracker {
  /** For each key, the number of fields of each entry in the previous version, by `entryId`. */
  readonly #fieldCounts = new Map<string, ReadonlyMap<string, number>>()
  /** The previous versions of the keys that changed last, oldest first. */
  readonly #recentObjects = new Map<string, Json>()

  /**
   * Returns the manager and time of the change that produced `object`, if it is recorded. Call it
   * for every change of `key` in order, with undefined for a deletion.
   */
  attribute(key: Uint8Array, object: Json | undefined): string | undefined {
    const name = Buffer.from(key).toString('latin1')
    const counts = this.#fieldCounts.get(name)
    const before = this.#recentObjects.get(name)
    this.#remember(name, object)
    const isDeleting = stringAt(object, 'metadata', 'deletionTimestamp') !== undefined
    if (object === undefined || (counts === undefined && isDeleting)) return undefined
    const [newest] = entriesOf(object)
      .filter((entry) => countFields(entry) > (counts?.get(entryId(entry)) ?? 0))
      .sort((a, b) => timeOf(b).localeCompare(timeOf(a)))
    const writer = newest ?? findOwnerOfChange({ before, after: object })
    const manager = stringAt(writer, 'manager')
    return writer && manager && `${manager} ${timeOf(writer)}`.trimEnd()
  }

  /** Returns whether the next version of `key` can be compared with a previous one. */
  hasVersionOf(key: Uint8Array): boolean {
    return this.#fieldCounts.has(Buffer.from(key).toString('latin1'))
  }

  #remember(name: string, object: Json | undefined): void {
    const entries = entriesOf(object)
    this.#fieldCounts.delete(name)
    this.#recentObjects.delete(name)
    if (object === undefined || entries.length === 0) return
    this.#fieldCounts.set(name, new Map(entries.map((one) => [entryId(one), countFields(one)])))
    this.#recentObjects.set(name, object)
    if (this.#recentObjects.size <= recentObjectsMax) return
    const [oldest = ''] = this.#recentObjects.keys()
    this.#recentObjects.delete(oldest)
  }
}

interface ValueChange {
  readonly before: Json | undefined
  readonly after: Json | undefined
}

/** Returns the entry that owns a changed field, if exactly one does. */
function findOwnerOfChange(change: ValueChange): JsonObject | undefined {
  if (change.before === undefined) return undefined
  const entries = entriesOf(change.after)
  const fieldsOf = (entry: JsonObject): JsonObject => objectAt(entry, 'fieldsV1') ?? {}
  const allSets = [...entriesOf(change.before), ...entries].map(fieldsOf)
  // The writer's entry has the present second, or no time if it is for the scale subresource.
  const isRecent = (entry: JsonObject): boolean =>
    timeOf(entry) === '' || entries.every((other) => timeOf(other) <= timeOf(entry))
  const owners = entries.filter(
    (entry) =>
      isRecent(entry) &&
      Object.keys(fieldsOf(entry)).length > 0 &&
      ownsChangedField(fieldsOf(entry), allSets, change),
  )
  return owners.length === 1 ? owners[0] : undefined
}

/**
 * Returns whether a field of the set `owned` was given a new value. `allSets` has the sets of all
 * managers at the same path: the owner of a map does not own the members that others have added.
 */
function ownsChangedField(
  owned: JsonObject,
  allSets: readonly JsonObject[],
  { before, after }: ValueChange,
): boolean {
  if (after === undefined || isDeepStrictEqual(before, after)) return false
  if (allSets.every((set) => Object.keys(set).length === 0)) return true
  return Object.keys(owned).some((step) =>
    ownsChangedField(
      objectAt(owned, step) ?? {},
      allSets.map((set) => objectAt(set, step) ?? {}),
      { before: selectChild(before, step), after: selectChild(after, step) },
    ),
  )
}

/**
 * Follows one step of a field set: `f:NAME` selects a field, `k:{"name":"web"}` the list item with
 * these fields, and `v:"text"` the list item with this value.
 */
function selectChild(parent: Json | undefined, step: string): Json | undefined {
  const argument = step.slice(2)
  if (step.startsWith('f:')) return isJsonObject(parent) ? parent[argument] : undefined
  if (!Array.isArray(parent)) return undefined
  const wanted = parseExactJson(argument)
  if (step.startsWith('v:')) return parent.find((item) => isDeepStrictEqual(item, wanted))
  if (!step.startsWith('k:') || !isJsonObject(wanted)) return undefined
  const fields = Object.entries(wanted)
  return parent.filter(isJsonObject).find((item) => fields.every(([name, id]) => item[name] === id))
}

const entriesOf = (object: Json | undefined): JsonObject[] =>
  objectsAt(object, 'metadata', 'managedFields')

const timeOf = (entry: JsonObject): string => stringAt(entry, 'time') ?? ''

const entryId = ({ manager, operation, subresource, time }: JsonObject): string =>
  [manager, operation, subresource, time].join('\n')

const countFields = (value: Json): number =>
  typeof value === 'object' && value !== null
    ? Object.values(value).reduce((sum: number, child: Json) => sum + countFields(child), 1)
    : 1
