// This module merges query results, failures and live updates into the state of the terminal UI.
// Entries are inserted and removed in place and the cursor stays on its entry, so the list does not
// jump while the user reads it.

import { countWhile } from '../../../platform/count-while.js'
import { entryOfKey, isAffected } from '../model/keys/affected.js'
import { compareKeys, withChangedMatches } from '../model/keys/listing.js'
import type { DirectoryEntry, EntryPage, LiveUpdate, Methods } from '../model/protocol.js'
import { reloadDelayMs } from '../model/session/repeated-query.js'
import { computeLayout, scrollTopFor } from './layout.js'
import {
  type CachedResult,
  type EntryList,
  isResultOf,
  listedEntries,
  type Query,
  type QueryResult,
  queryKey,
  type State,
  selectedEntry,
  unloadedList,
} from './state.js'

/**
 * The maximum number of cached results. The oldest one is evicted first, because its content is
 * normally no longer on the screen.
 */
const maxCachedResults = 80

export function withResult(state: State, outcome: QueryResult): State {
  // Later pages of a directory are not cached. Only the first page is needed again when the user
  // returns to the directory.
  const isLaterPage = isResultOf(outcome, 'names') && outcome.query.params.after !== undefined
  const next = { ...state, results: isLaterPage ? state.results : cacheResult(state, outcome) }
  if (isResultOf(outcome, 'counts') && outcome.query.params.at === undefined) {
    // A directory exists only while it contains keys, so remove those whose count is 0.
    const { counts } = outcome.result
    const removedPaths = new Set(outcome.query.params.prefixes.filter((_, at) => counts[at] === 0))
    if (removedPaths.size === 0) return next
    return withList(next, { ...state.list, names: withoutPaths(state.list.names, removedPaths) })
  }
  if (isResultOf(outcome, 'previews') && outcome.query.params.at === undefined)
    return withSearchPreviews(next, outcome.query.params.keys, outcome.result)
  if (!isResultOf(outcome, 'names')) return next
  const { prefix, at, after, before } = outcome.query.params
  if (prefix !== state.prefix || at !== state.at) return next
  if (before !== undefined) return withEntriesBefore(next, before, outcome.result)
  return withEntries(next, after, outcome.result)
}

/** Updates the search results with the latest previews of `keys`. */
function withSearchPreviews(
  state: State,
  keys: readonly string[],
  { rows }: Methods['previews']['result'],
): State {
  const { search, at } = state
  if (search === undefined || at !== undefined) return state
  const latest = keys.map(
    (key, index) => rows[index] ?? { key, size: 0, revision: 0, value: undefined },
  )
  return { ...state, search: { ...search, rows: withChangedMatches(search.rows, latest) } }
}

type Failure = Required<Pick<CachedResult, 'query' | 'problem' | 'isTransient'>>

export function withFailure(state: State, { query, problem, isTransient }: Failure): State {
  const results = cacheResult(state, { query, problem, isTransient })
  const isList = query.method === 'names' && query.params.prefix === state.prefix
  if (!isList || state.list.isLoaded) return { ...state, results }
  return { ...state, results, list: { ...state.list, problem } }
}

function cacheResult(
  { results }: State,
  entry: QueryResult | Failure,
): ReadonlyMap<string, CachedResult> {
  const cacheKey = queryKey(entry.query)
  const next = new Map(results)
  next.delete(cacheKey)
  next.set(cacheKey, { ...entry, isStale: false })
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
    // The target is beyond the first page, so reload the list from just before it. The target's
    // path without its last character sorts just before the target.
    const before = targetPath.slice(0, -1)
    if (before.length > state.prefix.length && !before.endsWith('/')) {
      return { ...state, list: { ...unloadedList(targetPath), after: before } }
    }
  }
  return withList(state, { names, hasMore, after, isLoaded: true }, targetPath)
}

/**
 * Prepends entries to a list that starts in the middle of a directory. If `before` is '', the
 * entries are the directory's last page and replace the list.
 */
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

/** Replaces the list. The cursor stays on its entry, or at the same index if that entry is gone. */
function withList(state: State, list: EntryList, targetPath = selectedEntry(state)?.path): State {
  const next = { ...state, list }
  if (state.search !== undefined) return next
  const targetIndex = list.names.findIndex(({ path }) => path === targetPath)
  const moved = withCursor(next, targetIndex >= 0 ? targetIndex : state.cursor.index)
  const shownPath = selectedEntry(state)?.path
  // The state of the panes belongs to their key, and not to its position in the list.
  if (selectedEntry(moved)?.path === shownPath) return { ...next, cursor: moved.cursor }
  return shownPath === undefined ? moved : { ...moved, focus: 'list', comparedMoment: undefined }
}

/** Moves the cursor to the entry nearest to `targetIndex`, and scrolls it into view. */
export function withCursor(state: State, targetIndex: number): State {
  const index = Math.max(0, Math.min(targetIndex, listedEntries(state).length - 1))
  const { height } = computeLayout(state.size)
  const cursor = { index, top: scrollTopFor({ index, top: state.cursor.top }, height) }
  if (index === state.cursor.index) return { ...state, cursor }
  return { ...state, cursor, scrollOffset: 0, selectedRevision: 0, comparedMoment: undefined }
}

/** A directory with more keys than this is not recounted immediately after a change. */
const largeDirectoryKeys = 20_000

/**
 * Applies a live update: marks the affected results as stale, and adds or removes entries of the
 * list.
 */
export function withLiveUpdate(
  state: State,
  { revision, rows, restoreCount, outage }: LiveUpdate,
): State {
  const results = new Map(state.results)
  for (const [cacheKey, cached] of results) {
    const isRestored = restoreCount !== undefined && rows === undefined
    if (cached.isStale || !(isRestored || isAffected(cached.query, cached.result, { rows })))
      continue
    const { durationMs = 0, staleAtMs = state.now + reloadDelayMs(durationMs) } = cached
    const staleness = isSlowQuery(cached) && !isRestored ? { staleAtMs } : { isStale: true }
    results.set(cacheKey, { ...cached, ...staleness })
  }
  // After a restore of the cluster, the revision can be lower than before.
  const newest = restoreCount ? revision : Math.max(revision, state.revision)
  const next = { ...state, results, revision: newest, outage }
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

/** Returns whether a query is too expensive to repeat after each change. */
const isSlowQuery = (cached: CachedResult): boolean =>
  isResultOf(cached, 'counts')
    ? cached.result.counts.some((count) => count > largeDirectoryKeys)
    : cached.query.method === 'deleted' || cached.query.method === 'changedRows'

function applyKeyChange(
  entries: readonly DirectoryEntry[],
  key: string,
  { prefix, list, exists }: Pick<State, 'prefix' | 'list'> & { exists: boolean },
): readonly DirectoryEntry[] {
  const entry = entryOfKey(key, prefix)
  if (entry === undefined) return entries
  const index = countWhile(entries, ({ path }) => compareKeys(path, entry.path) < 0)
  const isListed = entries[index]?.path === entry.path
  // A deletion removes the entry of a key, but never that of a directory. The next `counts` result
  // shows whether the directory has become empty.
  if (!exists)
    return isListed && !entry.isDirectory ? withoutPaths(entries, new Set([key])) : entries
  // An entry outside the loaded range is loaded later with its page.
  const isOutside =
    index === 0 ? list.after !== undefined : index === entries.length && list.hasMore
  if (isListed || isOutside) return entries
  return [...entries.slice(0, index), entry, ...entries.slice(index)]
}

const withoutPaths = (
  entries: readonly DirectoryEntry[],
  removedPaths: ReadonlySet<string>,
): readonly DirectoryEntry[] => entries.filter(({ path }) => !removedPaths.has(path))

const polledMethods: ReadonlySet<Query['method']> = new Set([
  'cluster',
  'backup',
  'access',
  'timeline',
  'ttl',
])

/**
 * Updates the current time. It also marks transient failures and the results of `polledMethods` as
 * stale, because no live update causes those to be reloaded.
 */
export const withTick = (state: State, now: number): State => ({
  ...markStaleWhere(
    state,
    ({ isTransient, staleAtMs, query }) =>
      isTransient === true ||
      // A delay ends when the clock is set back, because it would otherwise grow by that step.
      (staleAtMs !== undefined && (staleAtMs <= now || now < state.now)) ||
      polledMethods.has(query.method),
  ),
  now,
})

/**
 * Marks all failed queries for a retry. It runs on a key press, because the user may have been
 * granted a missing permission in the meantime.
 */
export const withFailuresRetried = (state: State): State =>
  markStaleWhere(state, ({ problem }) => problem !== undefined)

export const withMethodReloaded = (state: State, method: Query['method']): State =>
  markStaleWhere(state, ({ query }) => query.method === method)

export const withoutResults = (state: State, method: Query['method']): State => ({
  ...state,
  results: new Map([...state.results].filter(([, { query }]) => query.method !== method)),
})

/** Reloads the slow queries without their delay, so that the user's own write shows at once. */
export const withSlowQueriesReloaded = (state: State): State => markStaleWhere(state, isSlowQuery)

function markStaleWhere(state: State, shouldReload: (cached: CachedResult) => boolean): State {
  const results = new Map(state.results)
  for (const [cacheKey, cached] of results)
    if (shouldReload(cached)) results.set(cacheKey, { ...cached, isStale: true })
  return { ...state, results }
}
