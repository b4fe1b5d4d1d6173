// This module derives the queries that the terminal UI needs for rendering. The queries follow from
// the UI state alone, so that state does not track requests in flight. A result that arrives when
// it is no longer needed is simply not used.
import type { DirectoryEntry, KeyChange, Moment } from '../model/protocol.js'
import { computeLayout } from './layout.js'
import {
  cachedResult,
  listedEntries,
  type Query,
  queryKey,
  type State,
  selectedEntry,
  valueParams,
} from './state.js'

/**
 * The next page is requested when the cursor is within this many entries of the end of the list.
 */
const prefetchEntries = 300

/**
 * The maximum number of entries loaded for one directory. Later ones can be reached by path or by
 * search.
 */
const maxListEntries = 100_000

/** Returns the queries that have no up-to-date result, the most urgent first. */
export function pendingQueries(state: State): Query[] {
  return requiredQueries(state).filter((query) => {
    const cached = state.results.get(queryKey(query))
    // While the list is waiting to be loaded, its entries (the `names` method) are requested even
    // if a result is cached, because only a new result fills the list. A cached failure is retried
    // only once it is stale.
    const isList = query.method === 'names' && !state.list.isLoaded
    return cached === undefined || cached.isStale || (isList && cached.problem === undefined)
  })
}

function requiredQueries(state: State): Query[] {
  const { view, prefix, at, sessionInfo, sourceCursor } = state
  if (sourceCursor !== undefined) return [{ method: 'sources', params: {} }]
  const healthQueries: Query[] =
    sessionInfo.kind === 'cluster'
      ? [
          { method: 'cluster', params: {} },
          { method: 'backup', params: {} },
        ]
      : []
  switch (view) {
    case 'keys':
      return [
        ...pageQueries(state),
        ...selectionQueries(state),
        ...summaryQueries(state),
        ...healthQueries,
        ...recentDeletionQueries(state),
      ]
    case 'deleted':
      return [{ method: 'deleted', params: { prefix, isRecent: false } }, ...healthQueries]
    case 'changes':
      return [
        { method: 'changedRows', params: { prefix, at: at ?? '' } },
        { method: 'timeline', params: {} },
        ...healthQueries,
      ]
    case 'space':
      return [{ method: 'space', params: { prefix, at } }, ...healthQueries]
    case 'cluster':
      return [
        ...healthQueries,
        { method: 'timeline', params: {} },
        { method: 'findings', params: {} },
      ]
    case 'access':
      return [{ method: 'access', params: {} }, ...healthQueries]
  }
}

/**
 * The recent deletions are requested after the list, so that they do not delay it. The history of a
 * file can be slow to read, so it is searched only on request.
 */
function recentDeletionQueries({ sessionInfo, list, prefix, at }: State): Query[] {
  const isWanted = sessionInfo.kind === 'cluster' && list.isLoaded && at === undefined
  return isWanted ? [{ method: 'deleted', params: { prefix, isRecent: true } }] : []
}

function pageQueries({ list, prefix, at, cursor, search, results }: State): Query[] {
  const { names, hasMore, isLoaded, after, targetPath, shouldJumpToEnd } = list
  if (!isLoaded) {
    if (shouldJumpToEnd) return [{ method: 'names', params: { prefix, after, at, before: '' } }]
    // For the first render, one screenful is enough unless a particular key must be selected.
    const isShort = results.size === 0 && targetPath === undefined
    return [{ method: 'names', params: { prefix, after, at, ...(isShort && { isShort }) } }]
  }
  const [first] = names
  const isFull = search !== undefined || names.length >= maxListEntries
  if (!isFull && after !== undefined && cursor.index < prefetchEntries && first !== undefined) {
    return [{ method: 'names', params: { prefix, after: undefined, at, before: first.path } }]
  }
  const isNearEnd = cursor.index > names.length - prefetchEntries
  const last = names.at(-1)
  if (isFull || !hasMore || !isNearEnd || last === undefined) return []
  return [{ method: 'names', params: { prefix, after: last.path, at } }]
}

/**
 * Returns the queries for the selection: the value and history of a key, or the entries of a
 * directory.
 */
function selectionQueries(state: State): Query[] {
  const { at } = state
  const entry = selectedEntry(state)
  if (entry === undefined) return []
  const { path: key, isDirectory } = entry
  if (isDirectory) return [{ method: 'names', params: { prefix: key, after: undefined, at } }]
  const params = valueParams(state, key)
  const queries: Query[] = [
    { method: 'value', params },
    { method: 'history', params: { key } },
  ]
  const lease = at === undefined && cachedResult(state, 'value', params).result?.lease
  if (lease) queries.push({ method: 'ttl', params: { lease: lease.id } })
  const bounds = diffBounds(state)
  if (bounds !== undefined) queries.push({ method: 'difference', params: { key, ...bounds } })
  return queries
}

/** Returns the moments that the value pane compares, or undefined if it shows the value. */
export function diffBounds(state: State): { from: string; to: Moment } | undefined {
  const { comparedMoment: from, at: to } = state
  return selectedChangeBounds(state) ?? (from === undefined ? undefined : { from, to })
}

/**
 * Returns the revisions before and after the selected change. Returns undefined if no change is
 * selected or the history does not have the focus.
 */
export function selectedChangeBounds(state: State): { from: string; to: string } | undefined {
  const change = selectedChange(state)
  if (state.focus !== 'history' || change === undefined) return undefined
  return { from: String(change.from), to: String(change.to) }
}

/**
 * Returns the index of the selected change. The state identifies it by revision, so it stays
 * selected when newer changes arrive.
 */
export function selectedChangeIndex(
  { selectedRevision }: State,
  changes: readonly KeyChange[],
): number {
  const index = changes.findIndex(({ revision }) => revision === selectedRevision)
  return Math.max(0, index)
}

export function selectedChange(state: State): KeyChange | undefined {
  const key = selectedEntry(state)?.path ?? ''
  const { result } = cachedResult(state, 'history', { key })
  return result?.changes[selectedChangeIndex(state, result.changes)]
}

/** Entries are queried in fixed groups of this size, so that scrolling causes few requests. */
const groupSize = 64

export interface EntryGroup {
  readonly directories: string[]
  readonly keys: string[]
}

/**
 * Returns the paths in the query group that contains the entry at `index`, divided into directories
 * and keys.
 */
export function entryGroupAt(entries: readonly DirectoryEntry[], index: number): EntryGroup {
  const first = index - (index % groupSize)
  const group = entries.slice(first, first + groupSize)
  const paths = (isDirectory: boolean): string[] =>
    group.filter((entry) => entry.isDirectory === isDirectory).map(({ path }) => path)
  return { directories: paths(true), keys: paths(false) }
}

/** Returns the queries for the key counts and value previews of the visible entries. */
function summaryQueries(state: State): Query[] {
  const { at, cursor, size, search } = state
  // Search results include their previews, which only in the latest state can become outdated.
  if (search !== undefined && at !== undefined) return []
  const entries = listedEntries(state)
  const last = Math.min(entries.length, cursor.top + computeLayout(size).height) - 1
  const queries: Query[] = []
  for (let first = cursor.top - (cursor.top % groupSize); first <= last; first += groupSize) {
    const { directories, keys } = entryGroupAt(entries, first)
    if (keys.length > 0) queries.push({ method: 'previews', params: { keys, at } })
    if (directories.length > 0)
      queries.push({ method: 'counts', params: { prefixes: directories, at } })
  }
  return queries
}
