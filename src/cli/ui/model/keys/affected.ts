// This module decides which results a live update makes stale. It is pure and uses no Node APIs,
// because the web UI also runs it in the browser.
import type { DirectoryEntry, LiveUpdate, Methods, Row } from '../protocol.js'

/** Returns the test for the changes that a result depends on, or false if it follows none. */
type Dependency<Q extends keyof Methods> = (
  params: Methods[Q]['params'],
  result: Methods[Q]['result'] | undefined,
) => ((change: Row) => boolean) | false

const isAmong = (keys: readonly string[]) => (change: Row) => keys.includes(change.key)
const isBelow = (prefixes: readonly string[]) => (change: Row) =>
  prefixes.some((prefix) => change.key.startsWith(prefix))

const dependencies: { readonly [Q in keyof Methods]?: Dependency<Q> } = {
  value: ({ key }) => isAmong([key]),
  history: ({ key }) => isAmong([key]),
  difference: ({ key }) => isAmong([key]),
  // Any other preview stays as the user has read it, and its write skips the keys that changed.
  plan: (intent) => intent.what === 'put' && isAmong([intent.key]),
  previews: ({ keys, at }) => at === undefined && isAmong(keys),
  names: ({ prefix, at }) => at === undefined && isBelow([prefix]),
  counts: ({ prefixes, at }) => at === undefined && isBelow(prefixes),
  marks: ({ prefixes }) => isBelow(prefixes),
  recent: ({ prefix }) => isBelow([prefix]),
  changedRows: ({ prefix }) => isBelow([prefix]),
  levels:
    ({ prefix }, listed) =>
    (change) => {
      const entry = entryOfKey(change.key, prefix)
      if (!entry?.isDirectory) return false
      return change.value === undefined || !listed?.names.includes(entry.path)
    },
  deleted({ prefix }, list) {
    const listedKeys = new Set(list?.rows.map(({ key }) => key))
    return ({ key, value }) => (value === undefined ? key.startsWith(prefix) : listedKeys.has(key))
  },
}

/** Returns whether an update may have changed the `result` of a request. */
export function isAffected<Q extends keyof Methods>(
  { method, params }: { method: Q; params: Methods[Q]['params'] },
  result: Methods[Q]['result'] | undefined,
  { rows }: Pick<LiveUpdate, 'rows'>,
): boolean {
  const dependsOn = dependencies[method]?.(params, result)
  return dependsOn ? (rows?.some(dependsOn) ?? true) : false
}

/** Returns the entry of the directory `prefix` that is or contains `key`, if there is one. */
export function entryOfKey(key: string, prefix: string): DirectoryEntry | undefined {
  if (!key.startsWith(prefix)) return undefined
  const end = key.indexOf('/', prefix.length + (key.startsWith('/', prefix.length) ? 1 : 0))
  return end < 0
    ? { path: key, isDirectory: false }
    : { path: key.slice(0, end + 1), isDirectory: true }
}
