// state.ts: everything that the screen in the terminal is about: where somebody is, what was typed,
// and what the source has answered. update.ts makes the next state, needs.ts says what is still to
// be asked, view.ts draws. None of them does anything else.
import type { Moment, Name, Plan, Questions, Row, Start, Written } from '../model/protocol.js'
import type { Looking } from '../model/same-command.js'

export interface Size {
  readonly columns: number
  readonly rows: number
}

export interface State {
  readonly start: Start
  readonly size: Size
  /** Milliseconds since 1970. */
  readonly now: number
  readonly revision: number
  readonly view: Looking['view']
  /** The level: a prefix that ends with the separator; empty: all keys. */
  readonly prefix: string
  readonly at: Moment
  readonly list: List
  /** Takes the place of the level. */
  readonly search: Search | undefined
  readonly cursor: Cursor
  /** Who gets the arrow keys. */
  readonly focus: 'list' | 'value' | 'history'
  /** Lines of the value, or of another view, that are above the screen. */
  readonly scroll: number
  /** The revision of the change that is looked at; 0: the newest. */
  readonly change: number
  /** The moment that the value is compared with. */
  readonly compared: string | undefined
  /** The secret that is shown. */
  readonly uncovered: string | undefined
  readonly input: Input | undefined
  /** Waits for a yes. */
  readonly plan: Plan | undefined
  /** What was written from here, the last one first. */
  readonly writes: readonly Written[]
  readonly answers: ReadonlyMap<string, Answered>
  /** Until the next key. */
  readonly message: string | undefined
  readonly isHelp: boolean
  /** The line that is chosen where clusters and backups are listed; undefined: they are not. */
  readonly source: number | undefined
}

/** Names on the level, as far as they were read. */
export interface List {
  readonly names: readonly Name[]
  /** Where the first page began; undefined: with the level. */
  readonly after: string | undefined
  readonly hasMore: boolean
  /** Undefined: still to be read. The old names stay until the new ones are there. */
  readonly isRead: boolean
  readonly problem?: string | undefined
  /** The last names are to be read, and the cursor goes to the very last one. */
  readonly isToEnd?: boolean
  /** Where the cursor goes once it is there. */
  readonly wanted?: string | undefined
}

export interface Search {
  readonly text: string
  readonly rows: readonly Row[]
  readonly lookedAt: number
  readonly isDone: boolean
}

export interface Cursor {
  /** In what is listed. */
  readonly at: number
  /** The first one on the screen. */
  readonly top: number
}

export interface Input {
  readonly what: 'find' | 'moment' | 'compare' | 'newKey' | 'newValue'
  readonly text: string
  /** Characters in front of the cursor. */
  readonly at: number
  /** The key that a new value is for. */
  readonly key?: string
}

/** Questions whose answers are drawn; the others are asked once, by an action. */
export type Drawn =
  | ('names' | 'counts' | 'previews' | 'value' | 'history' | 'difference')
  | ('space' | 'cluster' | 'findings' | 'access' | 'sources')

export type Need = {
  readonly [Q in Drawn]: { readonly question: Q; readonly ask: Questions[Q]['ask'] }
}[Drawn]

export interface Answered {
  readonly need: Need
  readonly answer?: unknown
  readonly problem?: string
  /** Asked again without anybody's doing, the problem may be gone. */
  readonly isPassing?: boolean
  /** It is drawn until the next answer is there. */
  readonly isStale: boolean
  /** The newest one that was known when it came. */
  readonly revision: number
}

export const needKey = ({ question, ask }: Need): string => `${question} ${JSON.stringify(ask)}`

export function answerTo<Q extends Drawn>(
  { answers }: Pick<State, 'answers'>,
  question: Q,
  ask: Questions[Q]['ask'],
): { readonly answer?: Questions[Q]['answer']; readonly problem?: string } {
  // The question is a part of the name, so the answer is one to it.
  const found = answers.get(needKey({ question, ask } as Need))
  return (found ?? {}) as { answer?: Questions[Q]['answer']; problem?: string }
}

export function beginning(start: Start, size: Size, now: number): State {
  const { prefix, key, revision, at } = start
  return {
    ...{ start, size, now, revision, prefix, view: 'keys', at },
    ...{ list: unread(key), search: undefined, cursor: { at: 0, top: 0 }, focus: 'list' },
    ...{ scroll: 0, change: 0, compared: undefined, uncovered: undefined },
    ...{ input: undefined, plan: undefined, writes: start.writes, answers: new Map() },
    ...{ message: undefined, isHelp: false, source: undefined },
  }
}

/** A level of which nothing was read yet. */
export const unread = (wanted?: string): List => ({
  ...{ names: [], after: undefined, hasMore: false, isRead: false, wanted },
})

/** What is listed: the level, or what a search has found. */
export const listed = ({ search, list }: State): readonly Name[] =>
  search === undefined ? list.names : foundNames(search)

const foundNames = ({ rows }: Search): readonly Name[] => {
  const known = namesOfRows.get(rows)
  const names = known ?? rows.map(({ key }) => ({ path: key, isLevel: false }))
  namesOfRows.set(rows, names)
  return names
}
const namesOfRows = new WeakMap<readonly Row[], readonly Name[]>()

export const chosen = (state: State): Name | undefined => listed(state)[state.cursor.at]

/** The key under the cursor. */
export function chosenKey(state: State): string | undefined {
  const name = chosen(state)
  return name === undefined || name.isLevel ? undefined : name.path
}
