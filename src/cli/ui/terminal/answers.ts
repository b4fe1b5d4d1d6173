// answers.ts: what has been answered, and what others have changed since, becomes a part of the
// state. Nothing moves under the reader's eyes: names come and go in their places.
import { inOrder } from '../model/listing.js'
import type { Name, Names, News } from '../model/protocol.js'
import { layoutOf, topFor } from './layout.js'
import {
  type Answered,
  chosen,
  type List,
  listed,
  type Need,
  needKey,
  type State,
  unread,
} from './state.js'

/** Answers that are kept. The oldest were for what is long off the screen. */
const answersMax = 80

export function withAnswer(state: State, need: Need, answer: unknown): State {
  // Only the first page is looked for again: when somebody comes back to a level.
  const isPage = need.question === 'names' && need.ask.after !== undefined
  const answers = isPage ? state.answers : kept(state, { need, answer })
  const next = { ...state, answers }
  if (need.question === 'counts' && need.ask.at === undefined) {
    // A level is there as long as keys are below it.
    const { counts } = answer as { counts: readonly number[] }
    const gone = new Set(need.ask.prefixes.filter((_, at) => counts[at] === 0))
    const names = gone.size === 0 ? state.list.names : without(state.list.names, gone)
    return names === state.list.names ? next : withList(next, { ...state.list, names })
  }
  if (need.question !== 'names') return next
  const { prefix, at, after, before } = need.ask
  if (prefix !== state.prefix || at !== state.at) return next
  if (before !== undefined) return withNamesBefore(next, before, answer as Names)
  // The names are those that the question was for.
  return withNames(next, after, answer as Names)
}

type Failure = Required<Pick<Answered, 'need' | 'problem' | 'isPassing'>>

export function withFailure(state: State, { need, problem, isPassing }: Failure): State {
  const answers = kept(state, { need, problem, isPassing })
  const isList = need.question === 'names' && need.ask.prefix === state.prefix
  if (!isList || state.list.isRead) return { ...state, answers }
  return { ...state, answers, list: { ...state.list, problem } }
}

function kept(
  { answers, revision }: State,
  found: Omit<Answered, 'isStale' | 'revision'>,
): ReadonlyMap<string, Answered> {
  const name = needKey(found.need)
  const next = new Map(answers)
  next.delete(name)
  next.set(name, { ...found, revision, isStale: false })
  const [oldest] = next.keys()
  if (next.size > answersMax && oldest !== undefined) next.delete(oldest)
  return next
}

function withNames(state: State, after: string | undefined, found: Names): State {
  const { list } = state
  const { names, hasMore } = found
  if (list.isRead) {
    if (after === undefined || after !== list.names.at(-1)?.path) return state
    return { ...state, list: { ...list, names: [...list.names, ...names], hasMore } }
  }
  if (after !== list.after || list.isToEnd) return state
  const { wanted } = list
  const last = names.at(-1)?.path ?? ''
  if (wanted !== undefined && hasMore && after === undefined && inOrder(last, wanted) < 0) {
    // It is further down: the list begins there instead.
    const before = wanted.slice(0, -1)
    if (before.length > state.prefix.length && !before.endsWith('/')) {
      return { ...state, list: { ...unread(wanted), after: before } }
    }
  }
  return withList(state, { names, hasMore, after, isRead: true }, wanted)
}

/** The list begins in the middle of a level, and grows at its upper end. */
function withNamesBefore(state: State, before: string, { names, hasMore }: Names): State {
  const { list, cursor } = state
  const after = hasMore ? names[0]?.path.slice(0, -1) : undefined
  if (before === '') {
    if (!list.isToEnd) return state
    return withCursor({ ...state, list: { names, after, hasMore: false, isRead: true } }, Infinity)
  }
  if (!list.isRead || list.names[0]?.path !== before) return state
  const { at, top } = cursor
  return {
    ...state,
    list: { ...list, names: [...names, ...list.names], after },
    cursor: { at: at + names.length, top: top + names.length },
  }
}

/** The cursor stays on its name, or where that was. */
function withList(state: State, list: List, wanted = chosen(state)?.path): State {
  const next = { ...state, list }
  if (state.search !== undefined) return next
  const found = wanted === undefined ? -1 : list.names.findIndex(({ path }) => path === wanted)
  return withCursor(next, found >= 0 ? found : state.cursor.at)
}

/** The cursor on one of the names, as near as there is one. */
export function withCursor(state: State, wanted: number): State {
  const at = Math.max(0, Math.min(wanted, listed(state).length - 1))
  const { height } = layoutOf(state.size)
  const cursor = { at, top: topFor({ at, top: state.cursor.top }, height) }
  if (at === state.cursor.at) return { ...state, cursor }
  return { ...state, cursor, scroll: 0, change: 0, compared: undefined }
}

/** More keys than that are not counted anew at each change. */
const countedMax = 20_000

/** Changes after which even a large count is looked at again. */
const countedRevisions = 1000

export function withNews(state: State, { revision, rows }: News): State {
  const changed = rows?.map(({ key }) => key)
  const answers = new Map(state.answers)
  for (const [name, one] of answers) {
    if (!one.isStale && isTouched(one, changed, revision))
      answers.set(name, { ...one, isStale: true })
  }
  const next = { ...state, answers, revision: Math.max(revision, state.revision) }
  if (state.at !== undefined) return next
  if (rows === undefined) {
    const isShort = state.list.after === undefined && !state.list.hasMore
    return isShort ? { ...next, list: { ...state.list, isRead: false } } : next
  }
  let { names } = state.list
  for (const { key, value } of rows)
    names = withKey(names, key, { ...state, isThere: value !== undefined })
  return names === state.list.names ? next : withList(next, { ...state.list, names })
}

function isTouched(
  { need, answer, revision: known }: Answered,
  changed: readonly string[] | undefined,
  revision: number,
): boolean {
  const isChanged = (is: (key: string) => boolean): boolean => changed?.some(is) ?? true
  const { question, ask } = need
  switch (question) {
    case 'value':
    case 'difference':
    case 'history':
      return isChanged((key) => key === ask.key)
    case 'previews':
      return ask.at === undefined && isChanged((key) => ask.keys.includes(key))
    case 'names':
      return ask.at === undefined && isChanged((key) => key.startsWith(ask.prefix))
    case 'counts': {
      const { counts } = (answer ?? { counts: [] }) as { counts: readonly number[] }
      const isLarge = counts.some((count) => count > countedMax)
      if (ask.at !== undefined || (isLarge && revision - known < countedRevisions)) return false
      return isChanged((key) => ask.prefixes.some((prefix) => key.startsWith(prefix)))
    }
    default:
      return false
  }
}

function withKey(
  names: readonly Name[],
  key: string,
  { prefix, list, isThere }: Pick<State, 'prefix' | 'list'> & { isThere: boolean },
): readonly Name[] {
  if (!key.startsWith(prefix)) return names
  const end = key.indexOf('/', prefix.length + (key.startsWith('/', prefix.length) ? 1 : 0))
  const name: Name =
    end < 0 ? { path: key, isLevel: false } : { path: key.slice(0, end + 1), isLevel: true }
  const at = placeOf(names, name.path)
  const isKnown = names[at]?.path === name.path
  // Whether others are left below a name, its count will tell.
  if (!isThere) return isKnown && !name.isLevel ? without(names, new Set([key])) : names
  // What stands before or behind those that were read comes with its neighbours.
  const isOutside = at === 0 ? list.after !== undefined : at === names.length && list.hasMore
  if (isKnown || isOutside) return names
  return [...names.slice(0, at), name, ...names.slice(at)]
}

const without = (names: readonly Name[], gone: ReadonlySet<string>): readonly Name[] =>
  names.filter(({ path }) => !gone.has(path))

/** Where a name stands, or would stand. */
function placeOf(names: readonly Name[], path: string): number {
  let [from, to] = [0, names.length]
  while (from < to) {
    const middle = (from + to) >> 1
    if (inOrder(names[middle]?.path ?? '', path) < 0) from = middle + 1
    else to = middle
  }
  return from
}

/** Things that are looked at again although nobody tells of them: failures, and the members. */
export const withTick = (state: State, now: number): State => ({
  ...again(state, ({ isPassing, need }) => isPassing === true || need.question === 'cluster'),
  now,
})

/** Whoever presses a key may have got the permission that was missing. */
export const withFailuresAgain = (state: State): State =>
  again(state, ({ problem }) => problem !== undefined)

function again(state: State, isDue: (one: Answered) => boolean): State {
  const answers = new Map(state.answers)
  for (const [name, one] of answers) if (isDue(one)) answers.set(name, { ...one, isStale: true })
  return { ...state, answers }
}
