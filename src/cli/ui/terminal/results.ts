// answers.ts: what has been answered, and what others have changed since, becomes a part of the
// state. Nothing moves under the reader's eyes: names come and go in their places.
import { compareKeys } from '../model/listing.js'
import type { DirectoryEntry, EntryPage, LiveUpdate } from '../model/protocol.js'
import { computeLayout, scrollTopFor } from './layout.js'
import {
  type CachedResult,
  type EntryList,
  listedEntries,
  type Query,
  queryKey,
  type State,
  selectedEntry,
  unloadedList,
} from './state.js'

/** Answers that are kept. The oldest were for what is long off the screen. */
const maxCachedResults = 80

export function withResult(state: State, query: Query, result: unknown): State {
  // Only the first page is looked for again: when somebody comes back to a level.
  const isLaterPage = query.method === 'names' && query.params.after !== undefined
  const results = isLaterPage ? state.results : cacheResult(state, { query, result })
  const next = { ...state, results }
  if (query.method === 'counts' && query.params.at === undefined) {
    // A level is there as long as keys are below it.
    const { counts } = result as { counts: readonly number[] }
    const removedPaths = new Set(query.params.prefixes.filter((_, at) => counts[at] === 0))
    const names =
      removedPaths.size === 0 ? state.list.names : withoutPaths(state.list.names, removedPaths)
    return names === state.list.names ? next : withList(next, { ...state.list, names })
  }
  if (query.method !== 'names') return next
  const { prefix, at, after, before } = query.params
  if (prefix !== state.prefix || at !== state.at) return next
  if (before !== undefined) return withEntriesBefore(next, before, result as EntryPage)
  // The names are those that the question was for.
  return withEntries(next, after, result as EntryPage)
}

type Failure = Required<Pick<CachedResult, 'query' | 'problem' | 'isTransient'>>

export function withFailure(state: State, { query, problem, isTransient }: Failure): State {
  const results = cacheResult(state, { query, problem, isTransient })
  const isList = query.method === 'names' && query.params.prefix === state.prefix
  if (!isList || state.list.isLoaded) return { ...state, results }
  return { ...state, results, list: { ...state.list, problem } }
}

function cacheResult(
  { results, revision }: State,
  entry: Omit<CachedResult, 'isStale' | 'revision'>,
): ReadonlyMap<string, CachedResult> {
  const cacheKey = queryKey(entry.query)
  const next = new Map(results)
  next.delete(cacheKey)
  next.set(cacheKey, { ...entry, revision, isStale: false })
  const [oldest] = next.keys()
  if (next.size > maxCachedResults && oldest !== undefined) next.delete(oldest)
  return next
}

function withEntries(state: State, after: string | undefined, page: EntryPage): State {
  const { list } = state
  const { names, hasMore } = page
  if (list.isLoaded) {
    if (after === undefined || after !== list.names.at(-1)?.path) return state
    return { ...state, list: { ...list, names: [...list.names, ...names], hasMore } }
  }
  if (after !== list.after || list.shouldJumpToEnd) return state
  const { targetPath } = list
  const lastPath = names.at(-1)?.path ?? ''
  if (
    targetPath !== undefined &&
    hasMore &&
    after === undefined &&
    compareKeys(lastPath, targetPath) < 0
  ) {
    // It is further down: the list begins there instead.
    const before = targetPath.slice(0, -1)
    if (before.length > state.prefix.length && !before.endsWith('/')) {
      return { ...state, list: { ...unloadedList(targetPath), after: before } }
    }
  }
  return withList(state, { names, hasMore, after, isLoaded: true }, targetPath)
}

/** The list begins in the middle of a level, and grows at its upper end. */
function withEntriesBefore(state: State, before: string, { names, hasMore }: EntryPage): State {
  const { list, cursor } = state
  const after = hasMore ? names[0]?.path.slice(0, -1) : undefined
  if (before === '') {
    if (!list.shouldJumpToEnd) return state
    return withCursor(
      { ...state, list: { names, after, hasMore: false, isLoaded: true } },
      Infinity,
    )
  }
  if (!list.isLoaded || list.names[0]?.path !== before) return state
  const { index, top } = cursor
  return {
    ...state,
    list: { ...list, names: [...names, ...list.names], after },
    cursor: { index: index + names.length, top: top + names.length },
  }
}

/** The cursor stays on its name, or where that was. */
function withList(state: State, list: EntryList, targetPath = selectedEntry(state)?.path): State {
  const next = { ...state, list }
  if (state.search !== undefined) return next
  const targetIndex =
    targetPath === undefined ? -1 : list.names.findIndex(({ path }) => path === targetPath)
  return withCursor(next, targetIndex >= 0 ? targetIndex : state.cursor.index)
}

/** The cursor on one of the names, as near as there is one. */
export function withCursor(state: State, targetIndex: number): State {
  const index = Math.max(0, Math.min(targetIndex, listedEntries(state).length - 1))
  const { height } = computeLayout(state.size)
  const cursor = { index, top: scrollTopFor({ index, top: state.cursor.top }, height) }
  if (index === state.cursor.index) return { ...state, cursor }
  return { ...state, cursor, scroll: 0, selectedRevision: 0, comparedMoment: undefined }
}

/** More keys than that are not counted anew at each change. */
const largeDirectoryKeys = 20_000

/** Changes after which even a large count is looked at again. */
const recountRevisions = 1000

export function withLiveUpdate(state: State, { revision, rows }: LiveUpdate): State {
  const changedKeys = rows?.map(({ key }) => key)
  const results = new Map(state.results)
  for (const [cacheKey, cached] of results) {
    if (!cached.isStale && isAffected(cached, changedKeys, revision))
      results.set(cacheKey, { ...cached, isStale: true })
  }
  const next = { ...state, results, revision: Math.max(revision, state.revision) }
  if (state.at !== undefined) return next
  if (rows === undefined) {
    const isFullyLoaded = state.list.after === undefined && !state.list.hasMore
    return isFullyLoaded ? { ...next, list: { ...state.list, isLoaded: false } } : next
  }
  let { names } = state.list
  for (const { key, value } of rows)
    names = applyKeyChange(names, key, { ...state, exists: value !== undefined })
  return names === state.list.names ? next : withList(next, { ...state.list, names })
}

function isAffected(
  { query, result, revision: cachedRevision }: CachedResult,
  changedKeys: readonly string[] | undefined,
  revision: number,
): boolean {
  const anyChanged = (predicate: (key: string) => boolean): boolean =>
    changedKeys?.some(predicate) ?? true
  const { method, params } = query
  switch (method) {
    case 'value':
    case 'difference':
    case 'history':
      return anyChanged((key) => key === params.key)
    case 'previews':
      return params.at === undefined && anyChanged((key) => params.keys.includes(key))
    case 'names':
      return params.at === undefined && anyChanged((key) => key.startsWith(params.prefix))
    case 'counts': {
      const { counts } = (result ?? { counts: [] }) as { counts: readonly number[] }
      const isLarge = counts.some((count) => count > largeDirectoryKeys)
      if (params.at !== undefined || (isLarge && revision - cachedRevision < recountRevisions))
        return false
      return anyChanged((key) => params.prefixes.some((prefix) => key.startsWith(prefix)))
    }
    default:
      return false
  }
}

function applyKeyChange(
  names: readonly DirectoryEntry[],
  key: string,
  { prefix, list, exists }: Pick<State, 'prefix' | 'list'> & { exists: boolean },
): readonly DirectoryEntry[] {
  if (!key.startsWith(prefix)) return names
  const end = key.indexOf('/', prefix.length + (key.startsWith('/', prefix.length) ? 1 : 0))
  const entry: DirectoryEntry =
    end < 0 ? { path: key, isDirectory: false } : { path: key.slice(0, end + 1), isDirectory: true }
  const index = insertionIndex(names, entry.path)
  const isListed = names[index]?.path === entry.path
  // Whether others are left below a name, its count will tell.
  if (!exists) return isListed && !entry.isDirectory ? withoutPaths(names, new Set([key])) : names
  // What stands before or behind those that were read comes with its neighbours.
  const isOutside = index === 0 ? list.after !== undefined : index === names.length && list.hasMore
  if (isListed || isOutside) return names
  return [...names.slice(0, index), entry, ...names.slice(index)]
}

const withoutPaths = (
  names: readonly DirectoryEntry[],
  removedPaths: ReadonlySet<string>,
): readonly DirectoryEntry[] => names.filter(({ path }) => !removedPaths.has(path))

/** Where a name stands, or would stand. */
function insertionIndex(names: readonly DirectoryEntry[], path: string): number {
  let [low, high] = [0, names.length]
  while (low < high) {
    const middle = (low + high) >> 1
    if (compareKeys(names[middle]?.path ?? '', path) < 0) low = middle + 1
    else high = middle
  }
  return low
}

/** Things that are looked at again although nobody tells of them: failures, and the members. */
export const withTick = (state: State, now: number): State => ({
  ...markStaleWhere(
    state,
    ({ isTransient, query }) => isTransient === true || query.method === 'cluster',
  ),
  now,
})

/** Whoever presses a key may have got the permission that was missing. */
export const withFailuresRetried = (state: State): State =>
  markStaleWhere(state, ({ problem }) => problem !== undefined)

function markStaleWhere(state: State, shouldReload: (cached: CachedResult) => boolean): State {
  const results = new Map(state.results)
  for (const [cacheKey, cached] of results)
    if (shouldReload(cached)) results.set(cacheKey, { ...cached, isStale: true })
  return { ...state, results }
}
