// This module implements --crd. It selects a CustomResourceDefinition, its objects in all
// namespaces, and everything that they own, which the garbage collector deletes with them.
import { prefixRange } from '../../../../connection/key-range.js'
import type { KeyDirectory, PastState } from '../../../../data/keyspace/source.js'
import { isEncrypted } from '../../../../data/kubernetes/envelope.js'
import { objectsAt, stringAt } from '../../../../data/kubernetes/json.js'
import {
  collectDependents,
  type OwnedObject,
} from '../../../../data/kubernetes/manifest/dependents.js'
import { tryParseObject } from '../../../../data/kubernetes/stored-object.js'
import type { KeyValueView } from '../../../../protocol/etcd/key-value-view.js'
import type { CommandContext } from '../../../framework/command.js'
import { type Container, isTerminating } from './deletion-start.js'
import { definitionKey, type ExportScope, exportError, getFirst, possibleRoots } from './scope.js'

export const definitionContainer = ({ prefix }: KeyDirectory, name: string): Container => ({
  label: `the CustomResourceDefinition ${name}`,
  keys: possibleRoots(prefix).map((root) => definitionKey(root, name)),
  // The definition has to be restored before its objects. The export leaves out what exists.
  mustBeGone: false,
})

export interface DefinitionKeys {
  /** All keys of the export, in key order. */
  readonly keys: readonly Buffer[]
  /** Returns whether a key is that of the definition or of one of its objects. */
  isRequested(key: Buffer): boolean
}

interface StoredEntry extends OwnedObject {
  readonly key: Buffer
  readonly isReadable: boolean
}

/** Selects the keys in `state`, which is the scope's source or an earlier state of it. */
export async function findDefinitionKeys(
  ctx: CommandContext,
  scope: ExportScope,
  { state, name }: { state: PastState; name: string },
): Promise<DefinitionKeys> {
  const { source, directory } = scope
  const container = definitionContainer(directory, name)
  const definition = await getFirst(state, container.keys)
  if (definition === undefined) {
    throw exportError(
      `${container.label} is not in ${source.name}; ` +
        'check the name, which is PLURAL.GROUP, or add --deleted',
    )
  }
  if (isTerminating(definition, scope.keys)) {
    const advice = '--deleted exports its last complete state'
    ctx.warn(`${container.label} was being deleted, so objects may be missing; ${advice}\n`)
  }
  const ownKey = Buffer.from(definition.key)
  const root = ownKey.subarray(0, -definitionKey('', name).length).toString()
  const objectPrefix = `${root}/${name.replace(/^([^.]*)\.(.*)$/, '$2/$1')}/`
  const isRequested = (key: Buffer): boolean =>
    key.equals(ownKey) || key.toString().startsWith(objectPrefix)
  const entries = await readEntries(scope, { state, root, isRequested })
  const found = collectDependents(
    entries,
    entries.filter(({ key }) => isRequested(key)),
  )
  // The owner of an encrypted object is not known without its key. The object is selected, and so
  // reported as unreadable, unless its namespace or its survival shows that it is not needed.
  const namespaces = new Set(
    [...found]
      .filter(({ key }) => key.toString().startsWith(objectPrefix))
      .map(({ key }) => key.toString().slice(objectPrefix.length).split('/').at(-2)),
  )
  const unknown = entries.filter(
    ({ key, isReadable }) =>
      !isReadable &&
      (namespaces.has(undefined) || namespaces.has(key.toString().split('/').at(-2))),
  )
  const survivors = unknown.filter(({ isDeleted }) => state !== source && !isDeleted)
  for (const entry of unknown) if (state === source || entry.isDeleted) found.add(entry)
  if (survivors.length > 0) {
    ctx.warn(
      `encrypted objects that still exist were not checked for an owner: ${survivors.length}\n`,
    )
  }
  return { keys: entries.filter((entry) => found.has(entry)).map(({ key }) => key), isRequested }
}

/** Returns the objects below `root` that are requested, have an owner or cannot be decrypted. */
async function readEntries(
  { source, present = source, keys }: ExportScope,
  query: { state: PastState; root: string; isRequested(key: Buffer): boolean },
): Promise<StoredEntry[]> {
  const { state, root, isRequested } = query
  const entries: StoredEntry[] = []
  // Keys with a lease are Events and the like, which expire by design.
  const isWanted = ({ lease }: KeyValueView): boolean => lease === 0n
  const range = prefixRange(Buffer.from(`${root}/`))
  for await (const kvs of state.keyValues(range, { detail: 'values', isWanted })) {
    const batch = kvs.flatMap((kv) => {
      const object = tryParseObject(kv, keys)
      const ownerUids = objectsAt(object, 'metadata', 'ownerReferences').map(({ uid }) => `${uid}`)
      const isReadable = object !== undefined || !isEncrypted(kv.value)
      if (isReadable && ownerUids.length === 0 && !isRequested(kv.key)) return []
      const uid = stringAt(object, 'metadata', 'uid') ?? ''
      return { key: Buffer.from(kv.key), uid, ownerUids, isReadable, created: kv.createRevision }
    })
    const latest = state === source ? undefined : await present.get(batch.map(({ key }) => key))
    for (const [index, { created, ...entry }] of batch.entries()) {
      entries.push({
        ...entry,
        isDeleted: latest !== undefined && latest[index]?.createRevision !== created,
      })
    }
  }
  return entries
}
