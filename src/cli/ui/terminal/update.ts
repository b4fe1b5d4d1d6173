// update.ts: the next state, and what has to be done for it. Pure: a test is a list of events.

import { formatCount } from '../model/format.js'
import type { LiveUpdate, Plan, SearchBatch, SessionInfo, WriteResult } from '../model/protocol.js'
import { handleKey, type Transition } from './actions.js'
import { computeLayout } from './layout.js'
import { insertText } from './prompt.js'
import { withCursor, withFailure, withLiveUpdate, withResult, withTick } from './results.js'
import { initialState, type Query, type State, type TerminalSize } from './state.js'

export type Event =
  /** `j`, `down`, `ctrl-c`: a letter, or the name of the key. */
  | { readonly what: 'key'; readonly key: string }
  | { readonly what: 'pasted'; readonly text: string }
  /** A mouse button, from zero. */
  | { readonly what: 'click'; readonly column: number; readonly row: number }
  | { readonly what: 'wheel'; readonly column: number; readonly by: number }
  | { readonly what: 'resized'; readonly size: TerminalSize }
  | { readonly what: 'tick'; readonly now: number }
  | { readonly what: 'answered'; readonly query: Query; readonly result: unknown }
  | {
      readonly what: 'failed'
      readonly query: Query
      readonly problem: string
      readonly isTransient: boolean
    }
  | { readonly what: 'news'; readonly liveUpdate: LiveUpdate }
  | { readonly what: 'found'; readonly text: string; readonly found: SearchBatch }
  | { readonly what: 'planned'; readonly plan: Plan }
  | { readonly what: 'written'; readonly written: WriteResult }
  | { readonly what: 'opened'; readonly sessionInfo: SessionInfo }
  | { readonly what: 'said'; readonly message: string }

const linesPerWheelStep = 3

export function update(state: State, event: Event): Transition {
  switch (event.what) {
    case 'key':
      return handleKey({ ...state, message: undefined }, event.key)
    case 'pasted':
      // Letters that were meant for another window must not act on anything.
      return state.input === undefined ? state : insertText(state, state.input, event.text)
    case 'click':
      return handleClick(state, event)
    case 'wheel':
      return handleWheel(state, event)
    case 'resized':
      return withCursor({ ...state, size: event.size }, state.cursor.index)
    case 'tick':
      return withTick(state, event.now)
    case 'answered':
      return withResult(state, event.query, event.result)
    case 'failed':
      return withFailure(state, event)
    case 'news':
      return withLiveUpdate(state, event.liveUpdate)
    case 'found':
      return withSearchBatch(state, event.text, event.found)
    case 'planned':
      // Whoever types something else by now would answer a question that they have not seen.
      if (state.input !== undefined || state.isHelpOpen) return state
      return { ...state, plan: event.plan, scroll: 0, message: undefined }
    case 'written':
      return withWriteResult(state, event.written)
    case 'opened':
      return initialState(event.sessionInfo, state.size, state.now)
    case 'said':
      return { ...state, message: event.message }
  }
}

function handleClick(state: State, { column, row }: { column: number; row: number }): Transition {
  const { isSplit, listColumns, height } = computeLayout(state.size)
  const isOnList =
    row > 0 && row <= height && (isSplit ? column < listColumns : state.focus === 'list')
  // Something else stands there, or somebody types.
  const { view, plan, input, isHelpOpen, sourceCursor } = state
  const isListActive =
    plan === undefined && input === undefined && !isHelpOpen && sourceCursor === undefined
  if (view !== 'keys' || !isListActive || !isOnList) return state
  const index = state.cursor.top + row - 1
  // A second click goes on into it.
  if (index === state.cursor.index) return handleKey(state, 'enter')
  return withCursor({ ...state, focus: 'list' }, index)
}

function handleWheel(state: State, { column, by }: { column: number; by: number }): State {
  const { isSplit, listColumns } = computeLayout(state.size)
  const isOnList = isSplit ? column < listColumns : state.focus === 'list'
  const lines = by * linesPerWheelStep
  if (state.view === 'keys' && state.plan === undefined && isOnList) {
    return withCursor(state, state.cursor.index + lines)
  }
  return { ...state, scroll: Math.max(0, state.scroll + lines) }
}

function withSearchBatch(
  state: State,
  text: string,
  { rows, scannedCount, isDone }: SearchBatch,
): State {
  const { search } = state
  if (search === undefined || search.text !== text) return state
  const allRows = rows.length === 0 ? search.rows : [...search.rows, ...rows]
  return { ...state, search: { text, rows: allRows, scannedCount, isDone } }
}

function withWriteResult(state: State, result: WriteResult): State {
  const { skippedKeys, revision, title } = result
  const count = result.undoableWrites + result.deleted
  const outcome =
    count === 0 ? 'Nothing was written' : `${title}: done at revision ${revision}, u undoes it`
  const skippedTexts = skippedKeys.map(({ key, reason }) => `${key} ${skipReasons[reason]}`)
  const othersText =
    skippedKeys.length > 1 ? ` and ${formatCount(skippedKeys.length - 1, 'other key')}` : ''
  const message = skippedKeys.length === 0 ? outcome : `${outcome}; ${skippedTexts[0]}${othersText}`
  const writes = count === 0 ? state.writes : [result, ...state.writes]
  return { ...state, plan: undefined, writes, message, now: state.now }
}

const skipReasons = {
  changed: 'was changed by somebody else meanwhile and is kept',
  denied: 'stays: this user may not write it',
}
