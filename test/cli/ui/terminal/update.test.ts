// What events make of the state of the screen: lists of events, without a terminal or a source.
import { expect, test } from 'vitest'
import { textWidth } from '../../../../src/cli/output/text-width.js'
import type { Plan, SessionInfo } from '../../../../src/cli/ui/model/protocol.js'
import { pendingQueries } from '../../../../src/cli/ui/terminal/queries.js'
import { truncateToWidth } from '../../../../src/cli/ui/terminal/spans.js'
import {
  initialState,
  listedEntries,
  type State,
  selectedEntry,
} from '../../../../src/cli/ui/terminal/state.js'
import { type Event, update } from '../../../../src/cli/ui/terminal/update.js'

const start: SessionInfo = {
  version: '',
  name: 'c',
  kind: 'cluster',
  command: 'tsctl',
  from: undefined,
  prefix: '',
  key: undefined,
  at: undefined,
  canWrite: true,
  refusal: undefined,
  protected: [],
  revision: 1,
  writes: [],
}

const deletion: Plan = {
  id: 1,
  title: 'Delete k',
  items: [],
  lines: [],
  undoableWrites: 0,
  deleted: 1,
  notes: [],
  refusal: undefined,
  command: 'tsctl del k',
}

/** None of them does anything outside. */
function after(events: readonly Event[]): State {
  let state: State = initialState(start, { columns: 80, rows: 24 }, 0)
  for (const event of events) {
    const next = update(state, event)
    if (Array.isArray(next)) throw new Error(`${JSON.stringify(next[1])} is done`)
    state = next as State
  }
  return state
}

/** A thousand names of the level that everything is in. */
function page(after: string | undefined, first: number, hasMore: boolean): Event {
  const names = Array.from({ length: 1000 }, (_, at) => ({
    path: `/${first + at}`,
    isLevel: false,
  }))
  const need = { method: 'names', params: { prefix: '', after, at: undefined } } as const
  return { what: 'answered', query: need, result: { names, hasMore } }
}

test('a page down and up again, as in a pager', () => {
  const keys = ['ctrl-f', 'ctrl-d', 'ctrl-b'].map((key): Event => ({ what: 'key', key }))
  expect(after([page(undefined, 1000, true), ...keys]).cursor.index).toBe(20)
})

test('the last key of a large level is a question away, and the first one, too', () => {
  const end = after([page(undefined, 1000, true), { what: 'key', key: 'G' }])
  const [need] = pendingQueries(end)
  expect(need?.params).toEqual({ prefix: '', after: undefined, at: undefined, before: '' })
  // What was asked before comes in between.
  const late = page('/1999', 2000, true)
  const names = [
    { path: '/8', isLevel: true },
    { path: '/9', isLevel: false },
  ]
  const last = { what: 'answered', query: need, result: { names, hasMore: true } } as Event
  const next = (state: State, event: Event): State => update(state, event) as State
  const there = [late, last].reduce(next, end)
  expect(selectedEntry(there)?.path).toBe('/9')
  // On the way up those before come in time, and move nothing.
  const [more] = pendingQueries(there)
  expect(more?.params).toMatchObject({ before: '/8' })
  const above = { names: [{ path: '/7', isLevel: false }], hasMore: false }
  const up = next(there, { what: 'answered', query: more, result: above } as Event)
  expect([
    selectedEntry(up)?.path,
    listedEntries(up).length,
    pendingQueries(up)[0]?.method,
  ]).toEqual(['/9', 3, 'value'])
  const back = next(there, { what: 'key', key: 'g' })
  expect(pendingQueries(back)[0]?.params).toEqual({ prefix: '', after: undefined, at: undefined })
  expect(selectedEntry(next(back, page(undefined, 1000, true)))?.path).toBe('/1000')
})

test('what others write is in its place once, and not above a list that begins further down', () => {
  const wrote = (key: string): Event => {
    const row = { key, size: 1, revision: 2, value: { text: '1', isDescription: false } }
    return { what: 'news', liveUpdate: { revision: 2, rows: [row] } }
  }
  const need = { method: 'names', params: { prefix: '', after: undefined, at: undefined } } as const
  // In the order of bytes, which is not that of a text in memory.
  const names = ['/5', '/\uffff', '/😀'].map((path) => ({ path, isLevel: false }))
  const pathsAfter = (events: readonly Event[]) =>
    listedEntries(after(events)).map(({ path }) => path)
  const read: Event = { what: 'answered', query: need, result: { names, hasMore: false } }
  expect(pathsAfter([read, wrote('/😀'), wrote('/2')])).toEqual(['/2', '/5', '/\uffff', '/😀'])
  const toEnd = { method: 'names', params: { ...need.params, before: '' } } as const
  const end: Event = { what: 'answered', query: toEnd, result: { names, hasMore: true } }
  const there = [page(undefined, 1000, true), { what: 'key', key: 'G' } as const, end]
  expect(pathsAfter([...there, wrote('/2')])).toEqual(['/5', '/\uffff', '/😀'])
})

test('a path leads to a key far down, and g back to the first, as often as one likes', () => {
  const first = page(undefined, 1000, true)
  const jump = [...'//9500', 'enter'].map((key): Event => ({ what: 'key', key }))
  const there = [first, ...jump, first, page('/950', 9500, false)]
  const back: Event = { what: 'key', key: 'g' }
  const asked = [[first, ...jump], there, [...there, back], [...there, back, first, ...jump]].map(
    (events) => pendingQueries(after(events)).find(({ method }) => method === 'names')?.params,
  )
  const list = { prefix: '', after: undefined }
  expect(asked).toMatchObject([list, { ...list, before: '/9500' }, list, list])
  expect(selectedEntry(after(there))?.path).toBe('/9500')
})

test('a text is never wider than its room', () => {
  for (const text of ['plain', '漢字漢字', '🎉🎉']) {
    for (const columns of [0, 1, 2, 3, 5]) {
      expect(textWidth(truncateToWidth(text, columns)), `${text} ${columns}`).toBeLessThanOrEqual(
        columns,
      )
    }
  }
})

test('a question that comes while something is typed is not answered by that', () => {
  const events: Event[] = [
    { what: 'key', key: '/' },
    { what: 'planned', plan: deletion },
    { what: 'key', key: 'y' },
  ]
  expect(after(events).input?.text).toBe('y')
})

test('what this user may not read is asked for when a key is pressed, and else left alone', () => {
  const need = { method: 'names', params: { prefix: '', after: undefined, at: undefined } } as const
  const isAsked = (isPassing: boolean, next: Event): boolean => {
    const failed = {
      what: 'failed',
      query: need,
      problem: 'permission denied',
      isTransient: isPassing,
    } as const
    return pendingQueries(after([failed, next])).some(({ method }) => method === 'names')
  }
  const tick = { what: 'tick', now: 2000 } as const
  expect([isAsked(false, tick), isAsked(true, tick)]).toEqual([false, true])
  expect(isAsked(false, { what: 'key', key: 'j' })).toBe(true)
})

test('b puts back the moment that a value is compared with', () => {
  const names = [{ path: '/k', isLevel: false }]
  const need = { method: 'names', params: { prefix: '', after: undefined, at: undefined } } as const
  const listed: Event = { what: 'answered', query: need, result: { names, hasMore: false } }
  const typed = ['D', '7', 'enter'].map((key): Event => ({ what: 'key', key }))
  expect(update(after([listed, ...typed]), { what: 'key', key: 'b' })).toMatchObject([
    {},
    { do: 'plan', intent: { what: 'putBack', key: '/k', at: '17' } },
  ])
})
