// actions.ts: what each key does. The letters are those of the page of `tsctl ui`.
import type { Intent, Moment } from '../model/protocol.js'
import { above } from '../model/shown.js'
import { withCursor, withFailuresAgain } from './answers.js'
import { layoutOf } from './layout.js'
import { changeAt, chosenChange } from './needs.js'
import { answerTo, chosen, chosenKey, type Input, type State, unread } from './state.js'
import { edited, inputOf, inputWith } from './typing.js'

/** What is done once, and not as long as it is needed. */
export type Act =
  | { readonly do: 'plan'; readonly intent: Intent }
  | { readonly do: 'write'; readonly plan: number }
  /** In the user's editor. */
  | { readonly do: 'edit'; readonly key: string; readonly value: string; readonly revision: number }
  | { readonly do: 'copy'; readonly text: string }
  /** Another cluster or backup; undefined: the one that the screen was started for. */
  | { readonly do: 'open'; readonly source: string | undefined }
  | { readonly do: 'redraw' | 'suspend' | 'quit' }

/** The next state; with something to do, both. */
export type Next = State | readonly [State, Act]

/** For the box behind `?`. */
export const keyTexts: readonly (readonly [keys: string, what: string])[] = [
  ['j k ↓ ↑', 'next, previous; Page and g G for more'],
  ['Enter →', 'into a level, into a value'],
  ['← Backspace', 'the level above'],
  ['/', 'find in names and values, or go to a path'],
  ['h', 'history: each change and what it did'],
  ['b', 'put back the value of that change or moment'],
  ['D', 'compare with another moment'],
  ['@', 'another moment'],
  ['c', 'another cluster or backup'],
  ['e n d u', 'edit, new, delete, undo'],
  ['y Y', 'copy the value, copy the key'],
  ['1 2 3 4', 'keys, space, cluster, access'],
  ['Esc', 'back'],
  ['Ctrl-Z  q', 'to the shell for a while, and for good'],
]

export function keyPressed(state: State, key: string): Next {
  if (key === 'ctrl-c') return [state, { do: 'quit' }]
  if (key === 'ctrl-z') return [state, { do: 'suspend' }]
  if (key === 'ctrl-l') return [state, { do: 'redraw' }]
  if (state.plan !== undefined) return answeredPlan(state, state.plan.id, key)
  if (state.input !== undefined) return typed(state, state.input, key)
  if (state.isHelp) return { ...state, isHelp: false }
  if (state.source !== undefined) return chosenSource(state, state.source, key)
  const next = withFailuresAgain(state)
  return (
    moved(next, key) ?? (Object.hasOwn(actions, key) ? actions[key]?.(next) : undefined) ?? next
  )
}

function answeredPlan(state: State, plan: number, key: string): Next {
  const lines = { down: 1, j: 1, up: -1, k: -1, pagedown: 10, pageup: -10 }[key]
  if (lines !== undefined) return { ...state, scroll: Math.max(0, state.scroll + lines) }
  const isRefused = state.plan?.refusal !== undefined
  const left = { ...state, plan: undefined, scroll: 0 }
  if (key === 'y' && !isRefused)
    return [
      { ...left, message: 'Writing…' },
      { do: 'write', plan },
    ]
  return isRefused || /^(n|q|escape|enter)$/.test(key)
    ? { ...left, message: 'Nothing was changed' }
    : state
}

function chosenSource(state: State, at: number, key: string): Next {
  const names = sourceNames(state)
  const step = { down: 1, j: 1, up: -1, k: -1 }[key]
  if (step !== undefined) {
    return { ...state, source: Math.max(0, Math.min(names.length - 1, at + step)) }
  }
  const left = { ...state, source: undefined }
  if (key !== 'enter') return /^(escape|q|left|c)$/.test(key) ? left : state
  return at < names.length ? [left, { do: 'open', source: names[at] }] : state
}

/** In the order in which they are listed; undefined: what the screen was started for. */
function sourceNames(state: State): readonly (string | undefined)[] {
  const { answer } = answerTo(state, 'sources', {})
  if (answer === undefined) return []
  return [
    ...(answer.home === undefined ? [] : [undefined]),
    ...answer.clusters.map(({ name }) => name),
    ...answer.backups.map(({ folder }) => folder),
  ]
}

function moved(state: State, key: string): State | undefined {
  const { height } = layoutOf(state.size)
  const steps: Readonly<Record<string, number>> = {
    ...{ down: 1, j: 1, up: -1, k: -1, pagedown: height, ' ': height, pageup: -height },
    // As in pagers and in vi.
    ...{ 'ctrl-f': height, 'ctrl-d': height, 'ctrl-b': -height, 'ctrl-u': -height },
    ...{ home: -Infinity, g: -Infinity, end: Infinity, G: Infinity },
  }
  const step = Object.hasOwn(steps, key) ? steps[key] : undefined
  if (step === undefined) return undefined
  if (state.view === 'keys' && state.focus === 'list') {
    const { list, search, cursor } = state
    if (step === -Infinity && list.after !== undefined && search === undefined) {
      return withCursor({ ...state, list: unread() }, 0)
    }
    if (step === Infinity && list.hasMore && search === undefined) {
      const unread = { ...list, after: undefined, isRead: false, wanted: undefined, isToEnd: true }
      return { ...state, list: unread }
    }
    return withCursor(state, cursor.at + step)
  }
  if (state.view === 'keys' && state.focus === 'history') {
    return changeBy(state, step)
  }
  // view.ts knows how many lines there are, and stops at the last.
  const scroll = Math.max(0, Math.min(1e6, state.scroll + step))
  return { ...state, scroll }
}

function changeBy(state: State, step: number): State {
  const { answer } = answerTo(state, 'history', { key: chosen(state)?.path ?? '' })
  const changes = answer?.changes ?? []
  const at = Math.max(0, Math.min(changes.length - 1, changeAt(state, changes) + step))
  return { ...state, change: changes[at]?.revision ?? 0, scroll: 0 }
}

const actions: Readonly<Record<string, (state: State) => Next>> = {
  q: (state) => [state, { do: 'quit' }],
  '?': (state) => ({ ...state, isHelp: true }),
  escape: back,
  enter: into,
  right: into,
  l: into,
  left: out,
  backspace: out,
  '1': (state) => viewed(state, 'keys'),
  '2': (state) => viewed(state, 'space'),
  '3': (state) => viewed(state, 'cluster'),
  '4': (state) => viewed(state, 'access'),
  '/': (state) => asking(state, inputOf('find')),
  c: (state) => ({ ...state, source: 0 }),
  '@': (state) => asking(state, inputOf('moment', state.at)),
  h: (state) =>
    chosenKey(state) === undefined
      ? said(state, 'Levels have no history: choose a key')
      : { ...state, focus: 'history', change: 0, scroll: 0, compared: undefined },
  '[': (state) => stepped(state, 1),
  ']': (state) => stepped(state, -1),
  D: (state) => {
    if (state.compared !== undefined) return { ...state, compared: undefined }
    return chosenKey(state) === undefined
      ? said(state, 'Choose a key to compare')
      : asking(state, inputOf('compare', String(Math.max(1, state.revision - 1))))
  },
  y: (state) => {
    const { answer } = chosenValue(state)
    if (answer === undefined || answer.isCovered) return said(state, 'There is no value to copy')
    return [said(state, 'Copied the value'), { do: 'copy', text: answer.stored }]
  },
  Y: (state) => {
    const name = chosen(state)
    return name === undefined
      ? state
      : [said(state, 'Copied the key'), { do: 'copy', text: name.path }]
  },
  s: (state) => ({ ...state, uncovered: chosenKey(state) }),
  e: changing(editing),
  n: changing((state) => asking(state, inputOf('newKey', state.prefix))),
  d: changing((state) => {
    const name = chosen(state)
    if (name === undefined) return state
    const { path, isLevel } = name
    return [
      state,
      {
        do: 'plan',
        intent: isLevel ? { what: 'deleteLevel', prefix: path } : { what: 'delete', key: path },
      },
    ]
  }),
  u: changing((state) => {
    const [last] = state.writes
    if (last === undefined) return said(state, 'Nothing was changed here')
    return [state, { do: 'plan', intent: { what: 'undo', write: last.id } }]
  }),
  b: changing(puttingBack),
}

const said = (state: State, message: string): State => ({ ...state, message })

const asking = (state: State, input: Input): State => ({ ...state, view: 'keys', input })

const viewed = (state: State, view: State['view']): State => ({ ...state, view, scroll: 0 })

const chosenValue = (state: State) => {
  const key = chosenKey(state) ?? ''
  return answerTo(state, 'value', { key, at: state.at, isUncovered: state.uncovered === key })
}

/** One step: the comparison, the pane, the search, the moment, the view. */
function back(state: State): State {
  if (state.view !== 'keys') return viewed(state, 'keys')
  if (state.compared !== undefined) return { ...state, compared: undefined, scroll: 0 }
  if (state.focus !== 'list') return { ...state, focus: 'list', scroll: 0 }
  if (state.search !== undefined) return withCursor({ ...state, search: undefined }, 0)
  return state.at === undefined ? state : atMoment(state, undefined)
}

function into(state: State): State {
  const name = chosen(state)
  if (name === undefined || state.view !== 'keys') return state
  if (!name.isLevel) return { ...state, focus: 'value', scroll: 0 }
  return onLevel(state, name.path)
}

function out(state: State): State {
  if (state.view !== 'keys') return viewed(state, 'keys')
  if (state.focus !== 'list') return { ...state, focus: 'list', scroll: 0 }
  const name = chosen(state)
  // What was found is shown where it stands.
  if (state.search !== undefined && name !== undefined) return toPath(state, name.path)
  return state.prefix === '' ? state : onLevel(state, above(state.prefix), state.prefix)
}

/** What was read before is there at once, and read again if it has changed. */
function onLevel(state: State, prefix: string, wanted?: string): State {
  const { answer } = answerTo(state, 'names', { prefix, after: undefined, at: state.at })
  const names = answer?.names ?? []
  const found = names.findIndex(({ path }) => path === wanted)
  const isRead = answer !== undefined && (wanted === undefined || found >= 0)
  const known = { names, after: undefined, hasMore: answer?.hasMore ?? false, isRead }
  const list = isRead ? known : unread(wanted)
  const next: State = { ...state, prefix, list, search: undefined, focus: 'list' }
  return withCursor({ ...next, cursor: { at: -1, top: 0 } }, Math.max(0, found))
}

const toPath = (state: State, path: string): State => onLevel(state, above(path), path)

const atMoment = (state: State, moment: Moment): State => {
  const wanted = chosen(state)?.path
  return { ...state, at: moment, list: unread(wanted), focus: 'list', compared: undefined }
}

/** From the list into the changes, and on. */
function stepped(state: State, by: number): State {
  if (chosenKey(state) === undefined) return state
  if (state.focus !== 'history') return { ...state, focus: 'history', change: 0, scroll: 0 }
  return changeBy(state, by)
}

function changing(work: (state: State) => Next): (state: State) => Next {
  return (state) => {
    const { start, view } = state
    if (view !== 'keys') return state
    if (start.refusal !== undefined) return said(state, start.refusal)
    if (start.canWrite) return work(state)
    const other = 'You can only change the cluster that this screen was started for'
    return said(state, start.kind === 'cluster' ? other : 'Only a cluster can be changed')
  }
}

const isPast = 'This is the past: Esc returns to now, b puts back what is shown'

function editing(state: State): Next {
  if (state.at !== undefined) return said(state, isPast)
  const { answer } = chosenValue(state)
  if (answer === undefined) return said(state, 'Choose a key to edit')
  const { key, stored: value, revision, isText, isCovered, managedBy } = answer
  if (managedBy !== undefined) return said(state, `An object of Kubernetes: ${managedBy}`)
  if (isCovered) return said(state, 'This is a secret: s shows it')
  if (!isText) return said(state, 'An editor would change this value, because it is not text')
  return [state, { do: 'edit', key, value, revision }]
}

function puttingBack(state: State): Next {
  const name = chosen(state)
  const change = state.focus === 'history' ? chosenChange(state) : undefined
  const moment = change === undefined ? (state.compared ?? state.at) : String(change.to)
  if (name === undefined || moment === undefined) {
    return said(state, 'First choose what to put back: h for a change, @ for a moment')
  }
  const { path, isLevel } = name
  const which = isLevel ? { key: undefined, prefix: path } : { key: path, prefix: '' }
  return [state, { do: 'plan', intent: { what: 'putBack', ...which, at: moment } }]
}

function typed(state: State, input: Input, key: string): Next {
  if (key === 'escape') return { ...state, input: undefined }
  if (key === 'enter') return entered({ ...state, input: undefined }, input)
  const next = edited(input, key)
  if (next !== undefined) return { ...state, input: next }
  // The names of other keys are longer than one character.
  return [...key].length === 1 ? inputWith(state, input, key) : state
}

function entered(state: State, { what, text, key }: Input): Next {
  switch (what) {
    case 'find':
      return found(state, text)
    case 'moment': {
      const moment = text.trim().replace(/^@/, '')
      return atMoment(state, moment === '' || moment === 'now' ? undefined : moment)
    }
    case 'compare':
      return { ...state, compared: text.trim().replace(/^@/, ''), scroll: 0, focus: 'list' }
    case 'newKey':
      if (text === '') return said(state, 'A key needs a name')
      return { ...state, input: inputOf('newValue', '', text) }
    case 'newValue':
      return [
        state,
        { do: 'plan', intent: { what: 'put', key: key ?? '', value: text, revision: 0 } },
      ]
  }
}

function found(state: State, text: string): State {
  if (text === '') return { ...state, search: undefined }
  // Keys mostly begin with a slash, and words that somebody looks for do not.
  if (text.startsWith('/')) return text.endsWith('/') ? onLevel(state, text) : toPath(state, text)
  const search = { text, rows: [], lookedAt: 0, isDone: false }
  return withCursor({ ...state, search, focus: 'list' }, 0)
}
