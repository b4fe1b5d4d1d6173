// This module is the reducer of the terminal UI: it maps a state and an event to the next state and
// an optional effect. It is pure, so a test is just a list of events.

import { formatSkippedKeys } from '../model/editing/write-message.js'
import type {
  LiveUpdate,
  PathLocation,
  Plan,
  SearchBatch,
  SessionInfo,
  WriteResult,
} from '../model/protocol.js'
import {
  applyLocation,
  applyRevision,
  handleKeyPress,
  type MomentPrompt,
  type Transition,
} from './actions.js'
import { computeLayout, headerLines } from './layout.js'
import { insertText } from './prompt.js'
import { selectedChange } from './queries.js'
import { isRestoreView, keepRowSelection, moveRowCursor } from './restore-views.js'
import {
  withCursor,
  withFailure,
  withLiveUpdate,
  withResult,
  withSlowQueriesReloaded,
  withTick,
} from './results.js'
import {
  draftOfPlan,
  draftsWithout,
  initialState,
  type Query,
  type QueryResult,
  resumeHint,
  type State,
  showsPanes,
  type TerminalSize,
} from './state.js'

/**
 * An input to `update()`. Besides user input and the timer, there are these events:
 *
 *     what       meaning
 *     answered   a query returned its result
 *     failed     a query failed
 *     news       the watch delivered a live update
 *     found      a search returned a batch of results
 *     planned    the preview of a change (a plan) is ready
 *     edited     the editor has returned a value, which has a plan or cannot be written
 *     reverted   the editor has returned the stored value
 *     resolved   a time from a prompt was resolved to its revision
 *     located    a path from the search prompt was looked up
 *     written    a plan was executed
 *     stopped    a write has failed, possibly halfway
 *     opened     the UI switched to another cluster or backup
 *     said       a status message should be shown
 */
export type Event =
  /** `key` is a character such as `j`, or a key name such as `down` or `ctrl-c`. */
  | { readonly what: 'key'; readonly key: string }
  | { readonly what: 'pasted'; readonly text: string }
  /** A mouse click, at zero-based coordinates. */
  | { readonly what: 'click'; readonly column: number; readonly row: number }
  | { readonly what: 'wheel'; readonly column: number; readonly by: number }
  | { readonly what: 'resized'; readonly size: TerminalSize }
  | { readonly what: 'tick'; readonly now: number }
  | ({ readonly what: 'answered'; readonly durationMs?: number } & QueryResult)
  | {
      readonly what: 'failed'
      readonly query: Query
      readonly problem: string
      readonly isTransient: boolean
    }
  | { readonly what: 'news'; readonly liveUpdate: LiveUpdate }
  | { readonly what: 'found'; readonly text: string; readonly found: SearchBatch }
  | { readonly what: 'planned'; readonly plan: Plan }
  | {
      readonly what: 'edited'
      readonly key: string
      readonly value: string
      readonly isNew: boolean
      readonly outcome: Plan | { readonly problem: string; readonly isConflict: boolean }
    }
  | { readonly what: 'reverted'; readonly key: string }
  | { readonly what: 'resolved'; readonly prompt: MomentPrompt; readonly revision: number }
  | { readonly what: 'located'; readonly path: string; readonly location: PathLocation | undefined }
  | { readonly what: 'written'; readonly written: WriteResult; readonly planId: number }
  | { readonly what: 'stopped'; readonly message: string; readonly writes: readonly WriteResult[] }
  | { readonly what: 'opened'; readonly sessionInfo: SessionInfo }
  | { readonly what: 'said'; readonly message: string }

const linesPerWheelStep = 3

export function update(state: State, event: Event): Transition {
  switch (event.what) {
    case 'key':
      return handleKeyPress({ ...state, message: undefined }, event.key)
    case 'pasted':
      // Ignore a paste outside a prompt, so that text meant for another window cannot trigger
      // shortcuts.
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
      return keepSelection(state, withResult(state, event))
    case 'failed':
      return withFailure(state, event)
    case 'news':
      return withLiveUpdate(state, event.liveUpdate)
    case 'found':
      return withSearchBatch(state, event.text, event.found)
    case 'planned':
      // Discard the preview of the change if the user has since opened a prompt or the help.
      // Otherwise the next keystroke could confirm a change that the user has not seen.
      if (state.input !== undefined || state.isHelpOpen) return state
      return { ...state, plan: event.plan, scrollOffset: 0, message: undefined }
    case 'written':
      return withWriteResult(state, event)
    case 'edited':
      return withEdit(state, event)
    case 'reverted': {
      const drafts = new Map([...state.drafts].filter(([key]) => key !== event.key))
      return { ...state, drafts, message: 'Nothing was changed' }
    }
    case 'resolved':
      return applyRevision(state, event.prompt, String(event.revision))
    case 'located':
      return applyLocation(state, event.path, event.location)
    case 'stopped':
      return { ...state, message: event.message, writes: event.writes }
    case 'opened':
      return { ...initialState(event.sessionInfo, state.size, state.now), drafts: state.drafts }
    case 'said':
      return { ...state, message: event.message }
  }
}

/** A reloaded list must not move the selection, because `b` restores what is selected. */
function keepSelection(previous: State, next: State): State {
  if (isRestoreView(next)) return keepRowSelection(previous, next)
  if (next.focus !== 'history' || next.cursor.index !== previous.cursor.index) return next
  return { ...next, selectedRevision: selectedChange(previous)?.revision ?? next.selectedRevision }
}

function handleClick(state: State, { column, row }: { column: number; row: number }): Transition {
  const { isSplit, listWidth, height } = computeLayout(state.size)
  const isOnList =
    row >= headerLines &&
    row < headerLines + height &&
    (isSplit ? column < listWidth : state.focus === 'list')
  // Ignore clicks while something covers the list or a prompt is open.
  if (!showsPanes(state) || state.input !== undefined || !isOnList) return state
  const index = state.cursor.top + row - headerLines
  // A click on the selected entry opens it.
  if (index === state.cursor.index) return handleKeyPress(state, 'enter')
  return withCursor({ ...state, focus: 'list' }, index)
}

function handleWheel(state: State, { column, by }: { column: number; by: number }): State {
  const { isSplit, listWidth } = computeLayout(state.size)
  const isOnList = isSplit ? column < listWidth : state.focus === 'list'
  const lines = by * linesPerWheelStep
  if (isRestoreView(state) && state.plan === undefined) return moveRowCursor(state, lines)
  if (state.view === 'keys' && state.plan === undefined && isOnList) {
    return withCursor(state, state.cursor.index + lines)
  }
  return { ...state, scrollOffset: Math.max(0, state.scrollOffset + lines) }
}

function withSearchBatch(
  state: State,
  text: string,
  { rows, scannedCount, isDone, warning }: SearchBatch,
): State {
  const { search } = state
  if (search === undefined || search.text !== text) return state
  const allRows = rows.length === 0 ? search.rows : [...search.rows, ...rows]
  const message = warning ?? state.message
  return { ...state, message, search: { ...search, rows: allRows, scannedCount, isDone } }
}

/** Keeps an edited value as a draft until it is written or the user declines to write it. */
function withEdit(state: State, event: Event & { what: 'edited' }): Transition {
  const { key, value, isNew, outcome } = event
  const status = 'problem' in outcome ? { isConflict: outcome.isConflict } : { planId: outcome.id }
  const draft = { value, isNew, ...status }
  const next = { ...state, drafts: new Map(state.drafts).set(key, draft) }
  if (!('problem' in outcome)) return update(next, { what: 'planned', plan: outcome })
  return { ...next, message: `Not written (${resumeHint(draft)}): ${outcome.problem}` }
}

function withWriteResult(
  state: State,
  { written: result, planId }: Event & { what: 'written' },
): State {
  const { revision, title } = result
  const count = result.writtenCount + result.deletedCount
  const drafts = draftsWithout(state, planId)
  const draft = draftOfPlan(state, planId)
  const draftNote = draft === undefined ? '' : `; ${resumeHint(draft)}`
  const outcome =
    count === 0
      ? `Nothing was written${draftNote}`
      : `${title}: done at revision ${revision}; press u to undo`
  const message = outcome + formatSkippedKeys(result)
  const otherWrites = state.writes.filter(({ id }) => id !== result.id)
  const writes = count === 0 ? state.writes : [result, ...otherWrites]
  return {
    ...withSlowQueriesReloaded(state),
    plan: undefined,
    writes,
    message,
    drafts: count === 0 ? state.drafts : drafts,
  }
}
