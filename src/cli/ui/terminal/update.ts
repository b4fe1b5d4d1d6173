// update.ts: the next state, and what has to be done for it. Pure: a test is a list of events.
import type { Found, News, Plan, Start, Written } from '../model/protocol.js'
import { counted } from '../model/shown.js'
import { keyPressed, type Next } from './actions.js'
import { withAnswer, withCursor, withFailure, withNews, withTick } from './answers.js'
import { layoutOf } from './layout.js'
import { beginning, type Need, type Size, type State } from './state.js'
import { inputWith } from './typing.js'

export type Event =
  /** `j`, `down`, `ctrl-c`: a letter, or the name of the key. */
  | { readonly what: 'key'; readonly key: string }
  | { readonly what: 'pasted'; readonly text: string }
  /** A mouse button, from zero. */
  | { readonly what: 'click'; readonly column: number; readonly row: number }
  | { readonly what: 'wheel'; readonly column: number; readonly by: number }
  | { readonly what: 'resized'; readonly size: Size }
  | { readonly what: 'tick'; readonly now: number }
  | { readonly what: 'answered'; readonly need: Need; readonly answer: unknown }
  | {
      readonly what: 'failed'
      readonly need: Need
      readonly problem: string
      readonly isPassing: boolean
    }
  | { readonly what: 'news'; readonly news: News }
  | { readonly what: 'found'; readonly text: string; readonly found: Found }
  | { readonly what: 'planned'; readonly plan: Plan }
  | { readonly what: 'written'; readonly written: Written }
  | { readonly what: 'opened'; readonly start: Start }
  | { readonly what: 'said'; readonly message: string }

const linesOfWheel = 3

export function update(state: State, event: Event): Next {
  switch (event.what) {
    case 'key':
      return keyPressed({ ...state, message: undefined }, event.key)
    case 'pasted':
      // Letters that were meant for another window must not act on anything.
      return state.input === undefined ? state : inputWith(state, state.input, event.text)
    case 'click':
      return clicked(state, event)
    case 'wheel':
      return scrolled(state, event)
    case 'resized':
      return withCursor({ ...state, size: event.size }, state.cursor.at)
    case 'tick':
      return withTick(state, event.now)
    case 'answered':
      return withAnswer(state, event.need, event.answer)
    case 'failed':
      return withFailure(state, event)
    case 'news':
      return withNews(state, event.news)
    case 'found':
      return withFound(state, event.text, event.found)
    case 'planned':
      // Whoever types something else by now would answer a question that they have not seen.
      if (state.input !== undefined || state.isHelp) return state
      return { ...state, plan: event.plan, scroll: 0, message: undefined }
    case 'written':
      return withWritten(state, event.written)
    case 'opened':
      return beginning(event.start, state.size, state.now)
    case 'said':
      return { ...state, message: event.message }
  }
}

function clicked(state: State, { column, row }: { column: number; row: number }): Next {
  const { isSplit, listColumns, height } = layoutOf(state.size)
  const isOnList =
    row > 0 && row <= height && (isSplit ? column < listColumns : state.focus === 'list')
  // Something else stands there, or somebody types.
  const { view, plan, input, isHelp, source } = state
  const isFree = plan === undefined && input === undefined && !isHelp && source === undefined
  if (view !== 'keys' || !isFree || !isOnList) return state
  const at = state.cursor.top + row - 1
  // A second click goes on into it.
  if (at === state.cursor.at) return keyPressed(state, 'enter')
  return withCursor({ ...state, focus: 'list' }, at)
}

function scrolled(state: State, { column, by }: { column: number; by: number }): State {
  const { isSplit, listColumns } = layoutOf(state.size)
  const isOnList = isSplit ? column < listColumns : state.focus === 'list'
  const lines = by * linesOfWheel
  if (state.view === 'keys' && state.plan === undefined && isOnList) {
    return withCursor(state, state.cursor.at + lines)
  }
  return { ...state, scroll: Math.max(0, state.scroll + lines) }
}

function withFound(state: State, text: string, { rows, lookedAt, isDone }: Found): State {
  const { search } = state
  if (search === undefined || search.text !== text) return state
  const all = rows.length === 0 ? search.rows : [...search.rows, ...rows]
  return { ...state, search: { text, rows: all, lookedAt, isDone } }
}

function withWritten(state: State, written: Written): State {
  const { left, revision, title } = written
  const count = written.written + written.deleted
  const done =
    count === 0 ? 'Nothing was written' : `${title}: done at revision ${revision}, u undoes it`
  const stayed = left.map(({ key, why }) => `${key} ${whyLeft[why]}`)
  const more = left.length > 1 ? ` and ${counted(left.length - 1, 'other key')}` : ''
  const message = left.length === 0 ? done : `${done}; ${stayed[0]}${more}`
  const writes = count === 0 ? state.writes : [written, ...state.writes]
  return { ...state, plan: undefined, writes, message, now: state.now }
}

const whyLeft = {
  changed: 'was changed by somebody else meanwhile and is kept',
  denied: 'stays: this user may not write it',
}
