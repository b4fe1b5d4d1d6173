// needs.ts: what the source has to be asked so that the screen can be drawn. It follows from the
// state alone: nobody has to remember what is under way, and an answer that came too late is not
// looked at.
import type { DirectoryEntry, KeyChange } from '../model/protocol.js'
import { computeLayout } from './layout.js'
import {
  cachedResult,
  listedEntries,
  type Query,
  queryKey,
  type State,
  selectedEntry,
} from './state.js'

/** The next page is asked for when the cursor is so near to the end. */
const prefetchEntries = 300

/** Names that are kept of one level. Behind them a path or a search leads on. */
const maxListEntries = 100_000

/** All that is still to be asked, the most urgent first. */
export function pendingQueries(state: State): Query[] {
  return requiredQueries(state).filter((query) => {
    const cached = state.results.get(queryKey(query))
    // A list that is to be read needs its names again, although they were answered before.
    const isList = query.method === 'names' && !state.list.isLoaded
    return cached === undefined || cached.isStale || (isList && cached.problem === undefined)
  })
}

function requiredQueries(state: State): Query[] {
  const { view, prefix, at, sessionInfo, sourceCursor } = state
  if (sourceCursor !== undefined) return [{ method: 'sources', params: {} }]
  const healthQueries: Query[] =
    sessionInfo.kind === 'cluster' ? [{ method: 'cluster', params: {} }] : []
  switch (view) {
    case 'keys':
      return [
        ...pageQueries(state),
        ...selectionQueries(state),
        ...summaryQueries(state),
        ...healthQueries,
      ]
    case 'space':
      return [{ method: 'space', params: { prefix, at } }, ...healthQueries]
    case 'cluster':
      return [...healthQueries, { method: 'findings', params: {} }]
    case 'access':
      return [{ method: 'access', params: {} }, ...healthQueries]
  }
}

function pageQueries({ list, prefix, at, cursor, search, results }: State): Query[] {
  const { names, hasMore, isLoaded, after, targetPath, shouldJumpToEnd } = list
  if (!isLoaded) {
    if (shouldJumpToEnd) return [{ method: 'names', params: { prefix, after, at, before: '' } }]
    // The first picture, and nothing in particular is looked for.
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

/** The value under the cursor and its past, or what stands below a name. */
function selectionQueries(state: State): Query[] {
  const { at, comparedMoment, revealedKey } = state
  const entry = selectedEntry(state)
  if (entry === undefined) return []
  const { path: key, isDirectory } = entry
  if (isDirectory) return [{ method: 'names', params: { prefix: key, after: undefined, at } }]
  const queries: Query[] = [
    { method: 'value', params: { key, at, isRevealed: revealedKey === key } },
    { method: 'history', params: { key } },
  ]
  const changeBounds = selectedChangeBounds(state)
  if (changeBounds !== undefined)
    queries.push({ method: 'difference', params: { key, ...changeBounds } })
  else if (comparedMoment !== undefined) {
    queries.push({ method: 'difference', params: { key, from: comparedMoment, to: at } })
  }
  return queries
}

/** Of the change that is looked at: what was there before it, and after it. */
export function selectedChangeBounds(state: State): { from: string; to: string } | undefined {
  const change = selectedChange(state)
  if (state.focus !== 'history' || change === undefined) return undefined
  return { from: String(change.from), to: String(change.to) }
}

/** New changes come above it, and it stays. */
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

/** Names are looked at together, always in the same groups, so that scrolling asks for few. */
const groupSize = 64

export interface EntryGroup {
  readonly directories: string[]
  readonly keys: string[]
}

export function groupAt(names: readonly DirectoryEntry[], index: number): EntryGroup {
  const first = index - (index % groupSize)
  const group = names.slice(first, first + groupSize)
  const paths = (isDirectory: boolean): string[] =>
    group.filter((name) => name.isDirectory === isDirectory).map(({ path }) => path)
  return { directories: paths(true), keys: paths(false) }
}

/** How many keys names have, and how values begin, for what is on the screen. */
function summaryQueries(state: State): Query[] {
  const { at, cursor, size, search } = state
  // What a search has found came with its values.
  if (search !== undefined) return []
  const names = listedEntries(state)
  const last = Math.min(names.length, cursor.top + computeLayout(size).height) - 1
  const queries: Query[] = []
  for (let first = cursor.top - (cursor.top % groupSize); first <= last; first += groupSize) {
    const { directories, keys } = groupAt(names, first)
    if (keys.length > 0) queries.push({ method: 'previews', params: { keys, at } })
    if (directories.length > 0)
      queries.push({ method: 'counts', params: { prefixes: directories, at } })
  }
  return queries
}
