// This module declares the state of the terminal UI: the user's location, the current input, and
// the cached query results. Three pure functions use this state: `update()` computes the next
// state, `pendingQueries()` derives what must be loaded, and `renderFrame()` draws the screen.

import type { ViewLocation } from '../model/equivalent-command.js'
import type { DeletedChoice } from '../model/history/deleted-view.js'
import type {
  DirectoryEntry,
  Methods,
  Moment,
  Outage,
  Plan,
  Row,
  SessionInfo,
  WriteResult,
} from '../model/protocol.js'

export interface TerminalSize {
  readonly columns: number
  readonly rows: number
}

export interface State {
  readonly sessionInfo: SessionInfo
  readonly size: TerminalSize
  /** The current time in milliseconds since the Unix epoch. */
  readonly now: number
  /** The newest known revision of the cluster or file. */
  readonly revision: number
  /** Set while changes of the cluster may go unnoticed. */
  readonly outage: Outage | undefined
  /** `deleted` lists the deleted keys, and `changes` the keys that differ between `at` and now. */
  readonly view: ViewLocation['view'] | 'deleted' | 'changes'
  /** The index of the selected row in the views `deleted` and `changes`. */
  readonly rowIndex: number
  readonly deletedChoice: DeletedChoice
  /** The edited values that have not been written, by key. */
  readonly drafts: ReadonlyMap<string, Draft>
  /** The current directory: a prefix that ends with the separator, or empty for all keys. */
  readonly prefix: string
  /** The past revision or time that is shown, or undefined for the latest state. */
  readonly at: Moment
  readonly list: EntryList
  /** The active search, whose results are shown instead of the directory. */
  readonly search: Search | undefined
  readonly cursor: Cursor
  /** The pane that receives the arrow keys. */
  readonly focus: 'list' | 'value' | 'history'
  /** The number of lines by which the value, or another view, is scrolled. */
  readonly scrollOffset: number
  /** The revision of the selected change in the history, or 0 for the newest one. */
  readonly selectedRevision: number
  /** The moment (a revision or a time) that the value is compared with. */
  readonly comparedMoment: string | undefined
  /** The key of the secret that the user has revealed. */
  readonly revealedKey: string | undefined
  readonly input: Prompt | undefined
  /** The previewed change that awaits confirmation. */
  readonly plan: Plan | undefined
  /** The writes made in this session, newest first. */
  readonly writes: readonly WriteResult[]
  /** The cached outcomes of queries, keyed by `queryKey()`. */
  readonly results: ReadonlyMap<string, CachedResult>
  /** A status message, which is shown until the next key press. */
  readonly message: string | undefined
  readonly isHelpOpen: boolean
  /** The selected line in the list of clusters and backups, or undefined if that list is closed. */
  readonly sourceCursor: number | undefined
}

export interface Draft {
  readonly value: string
  /** The plan that would write the value, unless planning has failed. */
  readonly planId?: number
  /** Whether planning has failed because another client had changed the key. */
  readonly isConflict?: boolean
  /** Whether it was typed for a new key, so that `n` resumes it instead of `e`. */
  readonly isNew: boolean
}

/** The entries of the current directory that have been loaded so far. */
export interface EntryList {
  readonly names: readonly DirectoryEntry[]
  /**
   * The path after which the first loaded page starts, or undefined if that page starts at the
   * beginning of the directory.
   */
  readonly after: string | undefined
  readonly hasMore: boolean
  /**
   * Whether the entries are loaded. While this is false, the old entries stay visible until the new
   * ones arrive.
   */
  readonly isLoaded: boolean
  /** The error message if the entries could not be loaded. */
  readonly problem?: string | undefined
  /** Whether to load the last page and move the cursor to its last entry. */
  readonly shouldJumpToEnd?: boolean
  /** The path to select once it has been loaded. */
  readonly targetPath?: string | undefined
}

export interface Search {
  /** It is undefined if `rows` is a single key that was opened from another view. */
  readonly text: string | undefined
  readonly rows: readonly Row[]
  readonly scannedCount: number
  readonly isDone: boolean
  /** The revision at which the search began. Later matches are not added. */
  readonly revision?: number
}

export interface Cursor {
  /** The index of the selected entry. */
  readonly index: number
  /** The index of the first visible entry. */
  readonly top: number
}

/** The prompt on the bottom line, with the text typed so far. */
export interface Prompt {
  readonly what: 'find' | 'moment' | 'compare' | 'newKey' | 'newValue'
  readonly text: string
  /** The offset of the caret in `text`. */
  readonly caret: number
  /** The key that a new value is being entered for, or whose draft `newKey` resumes. */
  readonly key?: string
}

/**
 * The UI protocol methods whose results are cached and rendered. Methods such as `plan` and `write`
 * are not cached, and are called once for each user action.
 */
export type QueryMethod =
  | ('names' | 'counts' | 'previews' | 'value' | 'ttl' | 'history' | 'difference')
  | ('deleted' | 'changedRows' | 'backup' | 'timeline')
  | ('space' | 'cluster' | 'findings' | 'access' | 'sources')

/** A method call whose result the UI needs for rendering. */
export type Query = {
  readonly [Q in QueryMethod]: { readonly method: Q; readonly params: Methods[Q]['params'] }
}[QueryMethod]

/** A query with the result of its method. */
export type QueryResult = {
  readonly [Q in QueryMethod]: {
    readonly query: Extract<Query, { method: Q }>
    readonly result: Methods[Q]['result']
  }
}[QueryMethod]

/** A query with its result, or without one if it has failed. */
export type QueryOutcome = QueryResult | { readonly query: Query; readonly result?: undefined }

/** The compiler does not narrow a union by a nested field such as `query.method`. */
export const isResultOf = <Q extends QueryMethod>(
  outcome: QueryOutcome,
  method: Q,
): outcome is Extract<QueryResult, { query: { method: Q } }> =>
  outcome.query.method === method && outcome.result !== undefined

/** The cached outcome of a query: its result, or an error message in `problem`. */
export type CachedResult = QueryOutcome & {
  readonly problem?: string
  /** Whether the failure may go away by itself, so that the query is retried automatically. */
  readonly isTransient?: boolean
  /** Whether the result must be reloaded. It is still rendered until the new one arrives. */
  readonly isStale: boolean
  /** The time at which the result becomes stale, for a query that is too slow to repeat at once. */
  readonly staleAtMs?: number
  readonly durationMs?: number
}

export const queryKey = ({ method, params }: Query): string => `${method} ${JSON.stringify(params)}`

/** Returns the cached outcome of a query. Both fields are undefined if it has not completed yet. */
export function cachedResult<Q extends QueryMethod>(
  { results }: Pick<State, 'results'>,
  method: Q,
  params: Methods[Q]['params'],
): { readonly result?: Methods[Q]['result']; readonly problem?: string } {
  // The casts are safe because the cache key includes the method name.
  const cached = results.get(queryKey({ method, params } as Query))
  return (cached ?? {}) as { result?: Methods[Q]['result']; problem?: string }
}

export function initialState(sessionInfo: SessionInfo, size: TerminalSize, now: number): State {
  const { prefix, key, revision, at } = sessionInfo
  return {
    sessionInfo,
    size,
    now,
    revision,
    outage: { cause: 'connecting', sinceMs: now },
    prefix,
    view: at === undefined || key !== undefined ? 'keys' : 'changes',
    rowIndex: 0,
    deletedChoice: undefined,
    drafts: new Map(),
    at,
    list: unloadedList(key),
    search: undefined,
    cursor: { index: 0, top: 0 },
    focus: 'list',
    scrollOffset: 0,
    selectedRevision: 0,
    comparedMoment: undefined,
    revealedKey: undefined,
    input: undefined,
    plan: undefined,
    writes: sessionInfo.writes,
    results: new Map(),
    message: readablePathsMessage(sessionInfo),
    isHelpOpen: false,
    sourceCursor: undefined,
  }
}

/** Names the other paths of a restricted user, who cannot list the directory that contains them. */
function readablePathsMessage({ readablePaths = [] }: SessionInfo): string | undefined {
  if (readablePaths.length < 2) return undefined
  const paths = readablePaths.map(({ path }) => path).join(', ')
  return `Press / to open a path that this user may read: ${paths}`
}

/** Returns an empty list that is yet to be loaded. */
export const unloadedList = (targetPath?: string): EntryList => ({
  names: [],
  after: undefined,
  hasMore: false,
  isLoaded: false,
  targetPath,
})

/**
 * Returns the entries in the list pane: the search results during a search, and otherwise the
 * directory's entries.
 */
export const listedEntries = ({ search, list }: State): readonly DirectoryEntry[] =>
  search === undefined ? list.names : searchEntries(search)

const searchEntries = ({ rows }: Search): readonly DirectoryEntry[] => {
  const cachedEntries = entriesByRows.get(rows)
  const names = cachedEntries ?? rows.map(({ key }) => ({ path: key, isDirectory: false }))
  entriesByRows.set(rows, names)
  return names
}
const entriesByRows = new WeakMap<readonly Row[], readonly DirectoryEntry[]>()

/** Returns whether the list and the value are shown, because nothing else takes their place. */
export const showsPanes = ({ view, plan, isHelpOpen, sourceCursor }: State): boolean =>
  view === 'keys' && plan === undefined && !isHelpOpen && sourceCursor === undefined

export const resumeHint = ({ isNew }: Draft): string =>
  `press ${isNew ? 'n' : 'e'} to resume your edit`

export const draftOfPlan = ({ drafts }: State, planId: number): Draft | undefined =>
  [...drafts.values()].find((draft) => draft.planId === planId)

/** Returns the drafts without the one that the plan `planId` would write. */
export const draftsWithout = ({ drafts }: State, planId: number): State['drafts'] =>
  new Map([...drafts].filter(([, draft]) => draft.planId !== planId))

export const selectedEntry = (state: State): DirectoryEntry | undefined =>
  listedEntries(state)[state.cursor.index]

/** Returns the key under the cursor, or undefined if the cursor is not on a key. */
export function selectedKey(state: State): string | undefined {
  const entry = selectedEntry(state)
  return entry === undefined || entry.isDirectory ? undefined : entry.path
}

/** Returns the parameters of the query for the value of `key`, which are also its cache key. */
export const valueParams = ({ at, revealedKey }: State, key: string) => ({
  key,
  at,
  isRevealed: revealedKey === key,
})
