// This module defines what each key press does in the terminal UI, as pure functions from a state
// to the next state. The shortcuts match those of the web UI (`tsctl ui`).

import { ownValue } from '../../../platform/own-value.js'
import { toggleKind } from '../model/editing/restore-options.js'
import { parentDirectory, splitKey } from '../model/format.js'
import { valueToCopy } from '../model/keys/clipboard.js'
import type { ChangeIntent, Moment, PathLocation, PutIntent } from '../model/protocol.js'
import { missingViewReason, readOnlyReason } from '../model/session/capabilities.js'
import type { Shortcut } from './hints.js'
import { computeLayout } from './layout.js'
import { applyEditingKey, createPrompt, insertText } from './prompt.js'
import { selectedChange, selectedChangeIndex } from './queries.js'
import {
  isRestoreView,
  keyUnderCursor,
  moveRowCursor,
  optionKeys,
  restoreIntent,
  toggleDeletedKey,
} from './restore-views.js'
import { withCursor, withFailuresRetried, withMethodReloaded, withoutResults } from './results.js'
import {
  cachedResult,
  draftOfPlan,
  draftsWithout,
  type Prompt,
  resumeHint,
  type State,
  selectedEntry,
  selectedKey,
  unloadedList,
  valueParams,
} from './state.js'

/**
 * A side effect that a key press triggers once. Loading data for display is not an effect:
 * `pendingQueries()` derives those requests from the state.
 */
export type Effect =
  | { readonly do: 'plan'; readonly intent: ChangeIntent }
  | { readonly do: 'write'; readonly plan: number }
  /** Opens the value in the user's editor, or the `draft` of an earlier edit if there is one. */
  | {
      readonly do: 'edit'
      readonly key: string
      readonly value: string
      readonly draft: string | undefined
      readonly revision: PutIntent['revision']
    }
  /** Plans a new key, and keeps its value as a draft until it is written. */
  | { readonly do: 'create'; readonly key: string; readonly value: string }
  /** Resolves a time to its revision, for the prompt in which it was typed. */
  | { readonly do: 'resolve'; readonly time: string; readonly prompt: MomentPrompt }
  /** Finds out whether a text that was typed in the search prompt is a key or a directory. */
  | { readonly do: 'locate'; readonly path: string }
  | { readonly do: 'copy'; readonly text: string }
  /** Switches to another cluster or backup, or to the initial source if `source` is undefined. */
  | { readonly do: 'open'; readonly source: string | undefined }
  | { readonly do: 'redraw' | 'suspend' | 'quit' }

export type MomentPrompt = 'moment' | 'compare'

/** The next state, optionally with an effect to run. */
export type Transition = State | readonly [State, Effect]

/** The shortcuts and their descriptions, for the help that `?` opens. */
export const shortcutHelp: readonly Shortcut[] = [
  ['j k ↓ ↑', 'move down, up'],
  ['PgDn PgUp g G', 'go to the next page, previous page, first row, last row'],
  ['Enter →', 'open the prefix or the value'],
  ['← Backspace', 'go to the parent prefix'],
  ['/', 'search keys and values, or go to a path'],
  ['h [ ]', 'show the history; select an earlier or a later change'],
  ['x', 'list deleted keys; Space selects them'],
  ['b B S', 'restore the selection, all keys, or all deleted since the row'],
  ['D', 'compare a key or a prefix with another revision or time'],
  ['@', 'go to a revision or time'],
  ['c', 'switch to another cluster or backup'],
  ['e n d u', 'edit, create, delete, undo'],
  ['y Y', 'copy the value, copy the key'],
  ['s', 'reveal a Kubernetes Secret'],
  ['1 2 3 4', 'switch view: keys, space, cluster, access'],
  ['Esc', 'go back'],
  ['Ctrl-Z', 'suspend'],
  ['q', 'quit'],
]

export function handleKeyPress(state: State, keyName: string): Transition {
  if (keyName === 'ctrl-c') return [state, { do: 'quit' }]
  if (keyName === 'ctrl-z') return [state, { do: 'suspend' }]
  if (keyName === 'ctrl-l') return [state, { do: 'redraw' }]
  if (state.plan !== undefined) return handlePlanKey(state, state.plan.id, keyName)
  if (state.input !== undefined) return handlePromptKey(state, state.input, keyName)
  if (state.isHelpOpen) return { ...state, isHelpOpen: false }
  if (state.sourceCursor !== undefined)
    return handleSourceListKey(state, state.sourceCursor, keyName)
  const next = withFailuresRetried(state)
  return (
    (isRestoreView(next) ? handleRestoreViewKey(next, keyName) : undefined) ??
    handleMovementKey(next, keyName) ??
    ownValue(actions, keyName)?.(next) ??
    next
  )
}

function handlePlanKey(state: State, planId: number, keyName: string): Transition {
  const lines = { down: 1, j: 1, up: -1, k: -1, pagedown: 10, pageup: -10 }[keyName]
  if (lines !== undefined)
    return { ...state, scrollOffset: Math.max(0, state.scrollOffset + lines) }
  const isRejected = state.plan?.refusal !== undefined
  const closedState = { ...state, plan: undefined, scrollOffset: 0 }
  const restore = state.plan?.restore
  const option = restore?.options.find(({ kind }) => optionKeys[kind] === keyName)
  // The preview closes until the next one is ready, so that `y` cannot confirm the outdated plan.
  if (restore !== undefined && option !== undefined)
    return [closedState, { do: 'plan', intent: toggleKind(restore.intent, option.kind) }]
  if (keyName === 'y' && !isRejected)
    return [
      { ...closedState, message: 'Writing…' },
      { do: 'write', plan: planId },
    ]
  if (!isRejected && !/^(n|q|escape|enter)$/.test(keyName)) return state
  // Only an explicit no discards an edit.
  const drafts = keyName === 'n' && !isRejected ? draftsWithout(state, planId) : state.drafts
  const kept = draftOfPlan({ ...state, drafts }, planId)
  const message = `Nothing was changed${kept === undefined ? '' : `; ${resumeHint(kept)}`}`
  return { ...closedState, drafts, message }
}

const restoreScopes = { b: 'selection', B: 'all', S: 'since' } as const

/** Handles the keys of the views `deleted` and `changes`, or returns undefined for another key. */
function handleRestoreViewKey(state: State, keyName: string): Transition | undefined {
  const scope = ownValue(restoreScopes, keyName)
  if (scope !== undefined && (scope !== 'since' || state.view === 'deleted')) {
    const intent = restoreIntent(state, scope)
    if (intent === undefined && keyUnderCursor(state) !== undefined)
      return withMessage(state, 'No key is selected; press Space to select one')
    if (intent === undefined) return withMessage(state, 'There is nothing to restore')
    return ifWritable((current) => [current, { do: 'plan', intent }], 'any')(state)
  }
  if (keyName === ' ' && state.view === 'deleted') return toggleDeletedKey(state)
  // These keys act on the selection of the keys view, which is hidden.
  if (/^[hDyYs[\]]$/.test(keyName)) return state
  const key = keyUnderCursor(state)
  if (!/^(enter|right|l)$/.test(keyName) || key === undefined) return undefined
  // The key may exist on only one side, so it is opened like a search result.
  const row = { key, size: 0, revision: 0, value: undefined }
  const search = { text: undefined, rows: [row], scannedCount: 1, isDone: true }
  // Only a new result of `previews` is merged into the search results.
  const opened = withCursor(
    { ...withView(withMethodReloaded(state, 'previews'), 'keys'), search },
    0,
  )
  return focusHistory(opened)
}

function handleSourceListKey(state: State, index: number, keyName: string): Transition {
  const names = sourceNames(state)
  const step = { down: 1, j: 1, up: -1, k: -1 }[keyName]
  if (step !== undefined) {
    return { ...state, sourceCursor: Math.max(0, Math.min(names.length - 1, index + step)) }
  }
  const closedState = { ...state, sourceCursor: undefined }
  if (keyName !== 'enter') return /^(escape|q|left|c)$/.test(keyName) ? closedState : state
  return index < names.length ? [closedState, { do: 'open', source: names[index] }] : state
}

/**
 * Returns the sources in the order in which they are listed. Undefined stands for the initial
 * source.
 */
function sourceNames(state: State): readonly (string | undefined)[] {
  const { result } = cachedResult(state, 'sources', {})
  if (result === undefined) return []
  return [
    ...(result.initialSource === undefined ? [] : [undefined]),
    ...result.clusters.map(({ name: contextName }) => contextName),
    ...result.backups.map(({ folder }) => folder),
  ]
}

function handleMovementKey(state: State, keyName: string): State | undefined {
  const { height } = computeLayout(state.size)
  const steps: Readonly<Record<string, number>> = {
    down: 1,
    j: 1,
    up: -1,
    k: -1,
    pagedown: height,
    ' ': height,
    pageup: -height,
    // These keys work as in pagers and in vi.
    'ctrl-f': height,
    'ctrl-d': height,
    'ctrl-b': -height,
    'ctrl-u': -height,
    home: -Infinity,
    g: -Infinity,
    end: Infinity,
    G: Infinity,
  }
  const step = ownValue(steps, keyName)
  if (step === undefined) return undefined
  if (isRestoreView(state)) return moveRowCursor(state, step)
  if (state.view === 'keys' && state.focus === 'list') {
    const { list, search, cursor } = state
    if (step === -Infinity && list.after !== undefined && search === undefined) {
      return withCursor({ ...state, list: unloadedList() }, 0)
    }
    if (step === Infinity && list.hasMore && search === undefined) {
      const reloadingList = {
        ...list,
        after: undefined,
        isLoaded: false,
        targetPath: undefined,
        shouldJumpToEnd: true,
      }
      return { ...state, list: reloadingList }
    }
    return withCursor(state, cursor.index + step)
  }
  if (state.view === 'keys' && state.focus === 'history') {
    return moveChangeSelection(state, step)
  }
  // The renderer limits the offset to the length of the content, because only the renderer has the
  // number of lines.
  const scroll = Math.max(0, Math.min(1e6, state.scrollOffset + step))
  return { ...state, scrollOffset: scroll }
}

function moveChangeSelection(state: State, step: number): State {
  const { result } = cachedResult(state, 'history', { key: selectedEntry(state)?.path ?? '' })
  const changes = result?.changes ?? []
  const index = Math.max(
    0,
    Math.min(changes.length - 1, selectedChangeIndex(state, changes) + step),
  )
  return { ...state, selectedRevision: changes[index]?.revision ?? 0, scrollOffset: 0 }
}

const actions: Readonly<Record<string, (state: State) => Transition>> = {
  q: (state) => [state, { do: 'quit' }],
  '?': (state) => ({ ...state, isHelpOpen: true }),
  escape: goBack,
  enter: enterSelection,
  right: enterSelection,
  l: enterSelection,
  left: leavePane,
  backspace: leavePane,
  '1': (state) => withView(state, 'keys'),
  '2': (state) => withView(withMethodReloaded(state, 'space'), 'space'),
  '3': (state) => withClusterView(withMethodReloaded(state, 'findings'), 'cluster'),
  '4': (state) => withClusterView(state, 'access'),
  x: (state) => {
    if (state.view === 'deleted') return withView(state, 'keys')
    const present = state.at === undefined ? state : withMoment(state, undefined)
    // A cached list may lack the newest deletion, which is the one to select.
    return withView(withoutResults(present, 'deleted'), 'deleted')
  },
  '/': (state) => withPrompt(state, createPrompt('find')),
  c: (state) => ({ ...state, sourceCursor: 0 }),
  '@': (state) => withPrompt(state, createPrompt('moment', state.at)),
  h: (state) =>
    selectedKey(state) === undefined
      ? withMessage(state, 'Select a key to see its history')
      : { ...focusHistory(state), comparedMoment: undefined },
  '[': (state) => stepThroughHistory(state, 1),
  ']': (state) => stepThroughHistory(state, -1),
  D: (state) => {
    if (state.comparedMoment !== undefined) return { ...state, comparedMoment: undefined }
    return withPrompt(state, createPrompt('compare', String(Math.max(1, state.revision - 1))))
  },
  y: (state) => {
    const { result } = selectedValue(state)
    if (result === undefined || result.isMasked)
      return withMessage(state, 'There is no value to copy')
    const text = valueToCopy(result)
    if (text === undefined)
      return withMessage(state, 'This value is binary or too large to copy; get --raw prints it')
    return [withMessage(state, 'Copied the value'), { do: 'copy', text }]
  },
  Y: (state) => {
    const entry = selectedEntry(state)
    return entry === undefined
      ? state
      : [withMessage(state, 'Copied the key'), { do: 'copy', text: entry.path }]
  },
  s: (state) => ({ ...state, revealedKey: selectedKey(state) }),
  e: ifWritable(editSelection),
  n: ifWritable((state) => {
    const [draftKey] = [...state.drafts].find(([, { isNew }]) => isNew) ?? []
    return withPrompt(state, createPrompt('newKey', draftKey ?? state.prefix, draftKey))
  }),
  d: ifWritable((state) => {
    const entry = selectedEntry(state)
    if (entry === undefined) return state
    const { path, isDirectory } = entry
    return [
      state,
      {
        do: 'plan',
        intent: isDirectory ? { what: 'deleteLevel', prefix: path } : { what: 'delete', key: path },
      },
    ]
  }),
  u: ifWritable((state) => {
    const [lastWrite] = state.writes
    if (lastWrite === undefined) return withMessage(state, 'There is nothing to undo')
    return [state, { do: 'plan', intent: { what: 'undo', write: lastWrite.id } }]
  }, 'any'),
  b: ifWritable(restoreSelection),
}

const withMessage = (state: State, message: string): State => ({ ...state, message })

const withPrompt = (state: State, input: Prompt): State => ({ ...state, view: 'keys', input })

const withView = (state: State, view: State['view']): State => ({
  ...state,
  view,
  scrollOffset: 0,
  rowIndex: 0,
  deletedChoice: undefined,
})

function withClusterView(state: State, view: 'cluster' | 'access'): State {
  const reason = missingViewReason(state.sessionInfo, view)
  return reason === undefined ? withView(state, view) : withMessage(state, reason)
}

const selectedValue = (state: State) =>
  cachedResult(state, 'value', valueParams(state, selectedKey(state) ?? ''))

/**
 * Handles Esc by undoing the first of these that applies: a view other than the keys view, a
 * comparison, the focus on the right pane, a search, or viewing a past revision.
 */
function goBack(state: State): State {
  if (state.view === 'changes') return withMoment(state, undefined)
  if (state.view !== 'keys') return withView(state, 'keys')
  if (state.comparedMoment !== undefined)
    return { ...state, comparedMoment: undefined, scrollOffset: 0 }
  if (state.focus !== 'list') return { ...state, focus: 'list', scrollOffset: 0 }
  if (state.search !== undefined) return withCursor({ ...state, search: undefined }, 0)
  return state.at === undefined ? state : withMoment(state, undefined)
}

function enterSelection(state: State): State {
  const entry = selectedEntry(state)
  if (entry === undefined || state.view !== 'keys') return state
  if (!entry.isDirectory) return { ...state, focus: 'value', scrollOffset: 0 }
  return openDirectory(state, entry.path)
}

function leavePane(state: State): State {
  if (state.view !== 'keys') return withView(state, 'keys')
  if (state.focus !== 'list') return { ...state, focus: 'list', scrollOffset: 0 }
  const entry = selectedEntry(state)
  // Leaving a search shows the selected match in its own directory.
  if (state.search !== undefined && entry !== undefined) return goToPath(state, entry.path)
  return state.prefix === ''
    ? state
    : openDirectory(state, parentDirectory(state.prefix), state.prefix)
}

/**
 * Opens a directory and selects `targetPath` in it. Cached entries are shown immediately, and are
 * reloaded if they have changed.
 */
function openDirectory(state: State, prefix: string, targetPath?: string): State {
  const { result } = cachedResult(state, 'names', { prefix, after: undefined, at: state.at })
  const names = result?.names ?? []
  const targetIndex = names.findIndex(({ path }) => path === targetPath)
  const isLoaded = result !== undefined && (targetPath === undefined || targetIndex >= 0)
  const cachedList = { names, after: undefined, hasMore: result?.hasMore ?? false, isLoaded }
  const list = isLoaded ? cachedList : unloadedList(targetPath)
  const next: State = { ...state, prefix, list, search: undefined, focus: 'list' }
  return withCursor({ ...next, cursor: { index: -1, top: 0 } }, Math.max(0, targetIndex))
}

const goToPath = (state: State, path: string): State =>
  openDirectory(state, parentDirectory(path), path)

/** Goes to a moment. A view of the past begins with the keys that differ from now. */
const withMoment = (state: State, moment: Moment): State => {
  const targetPath = selectedEntry(state)?.path
  return {
    ...withView(state, moment === undefined ? 'keys' : 'changes'),
    search: undefined,
    at: moment,
    list: unloadedList(targetPath),
    focus: 'list',
    comparedMoment: undefined,
  }
}

/**
 * Moves the focus to the history. If the history already has the focus, moves its selection by
 * `step` changes instead.
 */
function stepThroughHistory(state: State, step: number): State {
  if (selectedKey(state) === undefined) return state
  return state.focus === 'history' ? moveChangeSelection(state, step) : focusHistory(state)
}

function focusHistory(state: State): State {
  return { ...state, focus: 'history', selectedRevision: 0, scrollOffset: 0 }
}

function ifWritable(
  action: (state: State) => Transition,
  views: 'keys' | 'any' = 'keys',
): (state: State) => Transition {
  return (state) => {
    const { sessionInfo, view } = state
    if (views === 'keys' && view !== 'keys') return state
    const advice = 'Only the cluster that browse was started with can be changed'
    const reason = readOnlyReason(sessionInfo, advice)
    return reason === undefined ? action(state) : withMessage(state, reason)
  }
}

const pastRevisionMessage =
  'Past revisions are read-only; press Esc for the current keys, or b to restore'

function editSelection(state: State): Transition {
  if (state.at !== undefined) return withMessage(state, pastRevisionMessage)
  const { result } = selectedValue(state)
  if (result === undefined) return withMessage(state, 'Select a key to edit')
  const { key, stored: value, revision, isText, isMasked, kubectlHint } = result
  if (kubectlHint !== undefined)
    return withMessage(state, `This is a Kubernetes object: ${kubectlHint}`)
  if (isMasked) return withMessage(state, 'This is a secret; press s to reveal it')
  if (!isText) return withMessage(state, 'This value is not text, so it cannot be edited here')
  const draft = state.drafts.get(key)
  // An edit that is resumed after a conflict overwrites, or a busy key could never be written.
  const base = draft?.isConflict ? 'any' : revision
  return [state, { do: 'edit', key, value, draft: draft?.value, revision: base }]
}

function restoreSelection(state: State): Transition {
  const entry = selectedEntry(state)
  const change = state.focus === 'history' ? selectedChange(state) : undefined
  const moment = change === undefined ? (state.comparedMoment ?? state.at) : String(change.to)
  const isDeleted =
    change === undefined
      ? moment === undefined && state.search?.rows[state.cursor.index]?.mark === 'deleted'
      : change.isDeletion && state.at === undefined && selectedValue(state).result === undefined
  if (entry !== undefined && isDeleted) {
    const { path } = entry
    return [
      state,
      { do: 'plan', intent: { what: 'undelete', prefix: splitKey(path)[0], keys: [path] } },
    ]
  }
  if (entry === undefined || moment === undefined) {
    return withMessage(
      state,
      'To restore, first press x (deleted keys), h (history) or @ (revision or time)',
    )
  }
  const { path, isDirectory } = entry
  const target = isDirectory ? { key: undefined, prefix: path } : { key: path, prefix: '' }
  return [state, { do: 'plan', intent: { what: 'restore', ...target, at: moment } }]
}

function handlePromptKey(state: State, input: Prompt, keyName: string): Transition {
  if (keyName === 'escape') return { ...state, input: undefined }
  if (keyName === 'enter') return submitPrompt({ ...state, input: undefined }, input)
  const next = applyEditingKey(input, keyName)
  if (next !== undefined) return { ...state, input: next }
  // The names of special keys are longer than one character, so this inserts only printable ones.
  return [...keyName].length === 1 ? insertText(state, input, keyName) : state
}

function submitPrompt(state: State, { what, text, key }: Prompt): Transition {
  switch (what) {
    case 'find':
      return submitSearch(state, text)
    case 'moment':
    case 'compare': {
      const moment = text.trim().replace(/^@/, '')
      if (moment === '' || moment === 'now') {
        return what === 'moment' ? withMoment(state, undefined) : state
      }
      // A time such as `20m` is resolved once, so that the screen and the command below it keep
      // referring to the same revision.
      if (/^\d+$/.test(moment)) return applyRevision(state, what, moment)
      return [state, { do: 'resolve', time: moment, prompt: what }]
    }
    case 'newKey':
      return submitNewKey(state, { name: text, draftKey: key })
    case 'newValue':
      return [state, { do: 'create', key: key ?? '', value: text }]
  }
}

/** Asks for the value of a new key. A resumed draft moves to the name that was typed. */
function submitNewKey(
  state: State,
  { name, draftKey = '' }: { name: string; draftKey: string | undefined },
): State {
  if (name === '') return withMessage(state, 'The key must not be empty')
  const drafts = new Map(state.drafts)
  const draft = drafts.get(draftKey)
  drafts.delete(draftKey)
  if (drafts.has(name)) return withMessage(state, 'You have an unsaved edit of this key')
  if (draft !== undefined) drafts.set(name, draft)
  return { ...state, drafts, input: createPrompt('newValue', draft?.value, name) }
}

/** Applies the revision from a prompt. `compare` on a directory compares all keys below it. */
export function applyRevision(state: State, prompt: MomentPrompt, revision: string): State {
  if (prompt === 'moment') return withMoment(state, revision)
  if (selectedKey(state) !== undefined) {
    return { ...state, comparedMoment: revision, scrollOffset: 0, focus: 'list' }
  }
  const directory = selectedEntry(state)?.path ?? state.prefix
  return withMoment(openDirectory(state, directory), revision)
}

function submitSearch(state: State, text: string): Transition {
  if (text === '') return { ...state, search: undefined }
  // Text that starts with a slash may be a path to go to, because keys usually start with one.
  return text.startsWith('/') ? [state, { do: 'locate', path: text }] : withSearch(state, text)
}

/** Opens a typed path, or searches for it if there is no such path. */
export function applyLocation(
  state: State,
  path: string,
  location: PathLocation | undefined,
): State {
  if (location === undefined) return withSearch(state, path)
  const isKey = location.key !== undefined && !path.endsWith('/')
  return isKey ? goToPath(state, path) : openDirectory(state, location.prefix)
}

function withSearch(state: State, text: string): State {
  const search = { text, rows: [], scannedCount: 0, isDone: false, revision: state.revision }
  return withCursor({ ...state, search, focus: 'list' }, 0)
}
