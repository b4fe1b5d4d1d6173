// This module finds the program that made a change to a Kubernetes object. The API server records a
// write in the entry of its field manager in `metadata.managedFields`. A write that only removes
// fields or begins a deletion is not recorded, so the newest entry may belong to an older change.
import { type Json, type JsonObject, objectsAt, stringAt } from './json.js'

/** Attributes changes by comparing each version of an object with the previous one. */
export class FieldManagerTracker {
  /** For each key, the number of fields of each entry in the previous version, by `entryId`. */
  readonly #previous = new Map<string, ReadonlyMap<string, number>>()

  /**
   * Returns the manager and time of the change that produced `object`, if it is recorded. Call it
   * for every change of `key` in order, with undefined for a deletion.
   */
  attribute(key: Uint8Array, object: Json | undefined): string | undefined {
    const name = Buffer.from(key).toString('latin1')
    const entries = objectsAt(object, 'metadata', 'managedFields')
    const previous = this.#previous.get(name)
    if (entries.length === 0) this.#previous.delete(name)
    else
      this.#previous.set(
        name,
        new Map(entries.map((entry) => [entryId(entry), countFields(entry)])),
      )
    const isDeleting = stringAt(object, 'metadata', 'deletionTimestamp') !== undefined
    if (previous === undefined && isDeleting) return undefined
    // Times have whole seconds, so two writes in one second may differ only in their fields.
    const written = entries.filter(
      (entry) => countFields(entry) > (previous?.get(entryId(entry)) ?? 0),
    )
    const [newest] = written.sort((a, b) => timeOf(b).localeCompare(timeOf(a)))
    const manager = stringAt(newest, 'manager')
    return newest && manager && `${manager} ${timeOf(newest)}`
  }
}

const timeOf = (entry: JsonObject): string => stringAt(entry, 'time') ?? ''

const entryId = ({ manager, operation, subresource, time }: JsonObject): string =>
  [manager, operation, subresource, time].join('\n')

const countFields = (value: Json): number =>
  typeof value === 'object' && value !== null
    ? Object.values(value).reduce((sum: number, child: Json) => sum + countFields(child), 1)
    : 1
