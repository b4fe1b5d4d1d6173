// state.ts: everything that the screen in the terminal is about: where somebody is, what was typed,
// and what the source has answered. update.ts makes the next state, needs.ts says what is still to
// be asked, view.ts draws. None of them does anything else.

import type { ViewLocation } from '../model/equivalent-command.js'
import type {
  DirectoryEntry,
  Methods,
  Moment,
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
  /** Milliseconds since 1970. */
  readonly now: number
  readonly revision: number
  readonly view: ViewLocation['view']
  /** The level: a prefix that ends with the separator; empty: all keys. */
  readonly prefix: string
  readonly at: Moment
  readonly list: EntryList
  /** Takes the place of the level. */
  readonly search: Search | undefined
  readonly cursor: Cursor
  /** Who gets the arrow keys. */
  readonly focus: 'list' | 'value' | 'history'
  /** Lines of the value, or of another view, that are above the screen. */
  readonly scroll: number
  /** The revision of the change that is looked at; 0: the newest. */
  readonly selectedRevision: number
  /** The moment that the value is compared with. */
  readonly comparedMoment: string | undefined
  /** The secret that is shown. */
  readonly revealedKey: string | undefined
  readonly input: Prompt | undefined
  /** Waits for a yes. */
  readonly plan: Plan | undefined
  /** What was written from here, the last one first. */
  readonly writes: readonly WriteResult[]
  readonly results: ReadonlyMap<string, CachedResult>
  /** Until the next key. */
  readonly message: string | undefined
  readonly isHelpOpen: boolean
  /** The line that is chosen where clusters and backups are listed; undefined: they are not. */
  readonly sourceCursor: number | undefined
}

/** Names on the level, as far as they were read. */
export interface EntryList {
  readonly names: readonly DirectoryEntry[]
  /** Where the first page began; undefined: with the level. */
  readonly after: string | undefined
  readonly hasMore: boolean
  /** Undefined: still to be read. The old names stay until the new ones are there. */
  readonly isLoaded: boolean
  readonly problem?: string | undefined
  /** The last names are to be read, and the cursor goes to the very last one. */
  readonly shouldJumpToEnd?: boolean
  /** Where the cursor goes once it is there. */
  readonly targetPath?: string | undefined
}

export interface Search {
  readonly text: string
  readonly rows: readonly Row[]
  readonly scannedCount: number
  readonly isDone: boolean
}

export interface Cursor {
  /** In what is listed. */
  readonly index: number
  /** The first one on the screen. */
  readonly top: number
}

export interface Prompt {
  readonly what: 'find' | 'moment' | 'compare' | 'newKey' | 'newValue'
  readonly text: string
  /** Characters in front of the cursor. */
  readonly caret: number
  /** The key that a new value is for. */
  readonly key?: string
}

/** Questions whose answers are drawn; the others are asked once, by an action. */
export type QueryMethod =
  | ('names' | 'counts' | 'previews' | 'value' | 'history' | 'difference')
  | ('space' | 'cluster' | 'findings' | 'access' | 'sources')

export type Query = {
  readonly [Q in QueryMethod]: { readonly method: Q; readonly params: Methods[Q]['params'] }
}[QueryMethod]

export interface CachedResult {
  readonly query: Query
  readonly result?: unknown
  readonly problem?: string
  /** Asked again without anybody's doing, the problem may be gone. */
  readonly isTransient?: boolean
  /** It is drawn until the next answer is there. */
  readonly isStale: boolean
  /** The newest one that was known when it came. */
  readonly revision: number
}

export const queryKey = ({ method, params }: Query): string => `${method} ${JSON.stringify(params)}`

export function cachedResult<Q extends QueryMethod>(
  { results }: Pick<State, 'results'>,
  method: Q,
  params: Methods[Q]['params'],
): { readonly result?: Methods[Q]['result']; readonly problem?: string } {
  // The question is a part of the name, so the answer is one to it.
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
    prefix,
    view: 'keys',
    at,
    list: unloadedList(key),
    search: undefined,
    cursor: { index: 0, top: 0 },
    focus: 'list',
    scroll: 0,
    selectedRevision: 0,
    comparedMoment: undefined,
    revealedKey: undefined,
    input: undefined,
    plan: undefined,
    writes: sessionInfo.writes,
    results: new Map(),
    message: undefined,
    isHelpOpen: false,
    sourceCursor: undefined,
  }
}

/** A level of which nothing was read yet. */
export const unloadedList = (targetPath?: string): EntryList => ({
  names: [],
  after: undefined,
  hasMore: false,
  isLoaded: false,
  targetPath,
})

/** What is listed: the level, or what a search has found. */
export const listedEntries = ({ search, list }: State): readonly DirectoryEntry[] =>
  search === undefined ? list.names : searchEntries(search)

const searchEntries = ({ rows }: Search): readonly DirectoryEntry[] => {
  const cachedEntries = entriesByRows.get(rows)
  const names = cachedEntries ?? rows.map(({ key }) => ({ path: key, isDirectory: false }))
  entriesByRows.set(rows, names)
  return names
}
const entriesByRows = new WeakMap<readonly Row[], readonly DirectoryEntry[]>()

export const selectedEntry = (state: State): DirectoryEntry | undefined =>
  listedEntries(state)[state.cursor.index]

/** The key under the cursor. */
export function selectedKey(state: State): string | undefined {
  const entry = selectedEntry(state)
  return entry === undefined || entry.isDirectory ? undefined : entry.path
}
