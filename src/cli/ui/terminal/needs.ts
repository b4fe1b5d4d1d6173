// needs.ts: what the source has to be asked so that the screen can be drawn. It follows from the
// state alone: nobody has to remember what is under way, and an answer that came too late is not
// looked at.
import type { Change, Name } from '../model/protocol.js'
import { layoutOf } from './layout.js'
import { answerTo, chosen, listed, type Need, needKey, type State } from './state.js'

/** The next page is asked for when the cursor is so near to the end. */
const aheadMax = 300

/** Names that are kept of one level. Behind them a path or a search leads on. */
const listMax = 100_000

/** All that is still to be asked, the most urgent first. */
export function needs(state: State): Need[] {
  return wanted(state).filter((need) => {
    const known = state.answers.get(needKey(need))
    // A list that is to be read needs its names again, although they were answered before.
    const isList = need.question === 'names' && !state.list.isRead
    return known === undefined || known.isStale || (isList && known.problem === undefined)
  })
}

function wanted(state: State): Need[] {
  const { view, prefix, at, start, source } = state
  if (source !== undefined) return [{ question: 'sources', ask: {} }]
  const health: Need[] = start.kind === 'cluster' ? [{ question: 'cluster', ask: {} }] : []
  switch (view) {
    case 'keys':
      return [...pages(state), ...ofChosen(state), ...glances(state), ...health]
    case 'space':
      return [{ question: 'space', ask: { prefix, at } }, ...health]
    case 'cluster':
      return [...health, { question: 'findings', ask: {} }]
    case 'access':
      return [{ question: 'access', ask: {} }, ...health]
  }
}

function pages({ list, prefix, at, cursor, search, answers }: State): Need[] {
  const { names, hasMore, isRead, after, wanted, isToEnd } = list
  if (!isRead) {
    if (isToEnd) return [{ question: 'names', ask: { prefix, after, at, before: '' } }]
    // The first picture, and nothing in particular is looked for.
    const isShort = answers.size === 0 && wanted === undefined
    return [{ question: 'names', ask: { prefix, after, at, ...(isShort && { isShort }) } }]
  }
  const [first] = names
  const isFull = search !== undefined || names.length >= listMax
  if (!isFull && after !== undefined && cursor.at < aheadMax && first !== undefined) {
    return [{ question: 'names', ask: { prefix, after: undefined, at, before: first.path } }]
  }
  const isNear = cursor.at > names.length - aheadMax
  const last = names.at(-1)
  if (isFull || !hasMore || !isNear || last === undefined) return []
  return [{ question: 'names', ask: { prefix, after: last.path, at } }]
}

/** The value under the cursor and its past, or what stands below a name. */
function ofChosen(state: State): Need[] {
  const { at, compared, uncovered } = state
  const name = chosen(state)
  if (name === undefined) return []
  const { path: key, isLevel } = name
  if (isLevel) return [{ question: 'names', ask: { prefix: key, after: undefined, at } }]
  const needed: Need[] = [
    { question: 'value', ask: { key, at, isUncovered: uncovered === key } },
    { question: 'history', ask: { key } },
  ]
  const ends = comparedEnds(state)
  if (ends !== undefined) needed.push({ question: 'difference', ask: { key, ...ends } })
  else if (compared !== undefined) {
    needed.push({ question: 'difference', ask: { key, from: compared, to: at } })
  }
  return needed
}

/** Of the change that is looked at: what was there before it, and after it. */
export function comparedEnds(state: State): { from: string; to: string } | undefined {
  const change = chosenChange(state)
  if (state.focus !== 'history' || change === undefined) return undefined
  return { from: String(change.from), to: String(change.to) }
}

/** New changes come above it, and it stays. */
export function changeAt({ change }: State, changes: readonly Change[]): number {
  const at = changes.findIndex(({ revision }) => revision === change)
  return Math.max(0, at)
}

export function chosenChange(state: State): Change | undefined {
  const key = chosen(state)?.path ?? ''
  const { answer } = answerTo(state, 'history', { key })
  return answer?.changes[changeAt(state, answer.changes)]
}

/** Names are looked at together, always in the same groups, so that scrolling asks for few. */
const groupSize = 64

export interface Group {
  readonly levels: string[]
  readonly keys: string[]
}

export function groupAt(names: readonly Name[], at: number): Group {
  const first = at - (at % groupSize)
  const group = names.slice(first, first + groupSize)
  const paths = (isLevel: boolean): string[] =>
    group.filter((name) => name.isLevel === isLevel).map(({ path }) => path)
  return { levels: paths(true), keys: paths(false) }
}

/** How many keys names have, and how values begin, for what is on the screen. */
function glances(state: State): Need[] {
  const { at, cursor, size, search } = state
  // What a search has found came with its values.
  if (search !== undefined) return []
  const names = listed(state)
  const last = Math.min(names.length, cursor.top + layoutOf(size).height) - 1
  const needed: Need[] = []
  for (let first = cursor.top - (cursor.top % groupSize); first <= last; first += groupSize) {
    const { levels, keys } = groupAt(names, first)
    if (keys.length > 0) needed.push({ question: 'previews', ask: { keys, at } })
    if (levels.length > 0) needed.push({ question: 'counts', ask: { prefixes: levels, at } })
  }
  return needed
}
