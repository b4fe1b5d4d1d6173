// What events make of the state of the screen: lists of events, without a terminal or a source.
import { expect, test } from 'vitest'
import { textWidth } from '../../../../src/cli/output/text-width.js'
import type { Plan, Start } from '../../../../src/cli/ui/model/protocol.js'
import { needs } from '../../../../src/cli/ui/terminal/needs.js'
import { shortTo } from '../../../../src/cli/ui/terminal/spans.js'
import { beginning, chosen, listed, type State } from '../../../../src/cli/ui/terminal/state.js'
import { type Event, update } from '../../../../src/cli/ui/terminal/update.js'

const start: Start = {
  ...{ version: '', name: 'c', kind: 'cluster', command: 'tsctl', from: undefined },
  ...{ prefix: '', key: undefined, at: undefined, canWrite: true },
  ...{ refusal: undefined, protected: [], revision: 1, writes: [] },
}

const deletion: Plan = {
  ...{ id: 1, title: 'Delete k', items: [], lines: [], written: 0, deleted: 1, notes: [] },
  ...{ refusal: undefined, command: 'tsctl del k' },
}

/** None of them does anything outside. */
function after(events: readonly Event[]): State {
  let state: State = beginning(start, { columns: 80, rows: 24 }, 0)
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
    ...{ path: `/${first + at}`, isLevel: false },
  }))
  const need = { question: 'names', ask: { prefix: '', after, at: undefined } } as const
  return { what: 'answered', need, answer: { names, hasMore } }
}

test('a page down and up again, as in a pager', () => {
  const keys = ['ctrl-f', 'ctrl-d', 'ctrl-b'].map((key): Event => ({ what: 'key', key }))
  expect(after([page(undefined, 1000, true), ...keys]).cursor.at).toBe(20)
})

test('the last key of a large level is a question away, and the first one, too', () => {
  const end = after([page(undefined, 1000, true), { what: 'key', key: 'G' }])
  const [need] = needs(end)
  expect(need?.ask).toEqual({ prefix: '', after: undefined, at: undefined, before: '' })
  // What was asked before comes in between.
  const late = page('/1999', 2000, true)
  const names = [
    { path: '/8', isLevel: true },
    { path: '/9', isLevel: false },
  ]
  const last = { what: 'answered', need, answer: { names, hasMore: true } } as Event
  const next = (state: State, event: Event): State => update(state, event) as State
  const there = [late, last].reduce(next, end)
  expect(chosen(there)?.path).toBe('/9')
  // On the way up those before come in time, and move nothing.
  const [more] = needs(there)
  expect(more?.ask).toMatchObject({ before: '/8' })
  const above = { names: [{ path: '/7', isLevel: false }], hasMore: false }
  const up = next(there, { what: 'answered', need: more, answer: above } as Event)
  expect([chosen(up)?.path, listed(up).length, needs(up)[0]?.question]).toEqual(['/9', 3, 'value'])
  const back = next(there, { what: 'key', key: 'g' })
  expect(needs(back)[0]?.ask).toEqual({ prefix: '', after: undefined, at: undefined })
  expect(chosen(next(back, page(undefined, 1000, true)))?.path).toBe('/1000')
})

test('what others write is in its place once, and not above a list that begins further down', () => {
  const wrote = (key: string): Event => {
    const row = { key, size: 1, revision: 2, value: { text: '1', isNote: false } }
    return { what: 'news', news: { revision: 2, rows: [row] } }
  }
  const need = { question: 'names', ask: { prefix: '', after: undefined, at: undefined } } as const
  // In the order of bytes, which is not that of a text in memory.
  const names = ['/5', '/\uffff', '/😀'].map((path) => ({ path, isLevel: false }))
  const pathsAfter = (events: readonly Event[]) => listed(after(events)).map(({ path }) => path)
  const read: Event = { what: 'answered', need, answer: { names, hasMore: false } }
  expect(pathsAfter([read, wrote('/😀'), wrote('/2')])).toEqual(['/2', '/5', '/\uffff', '/😀'])
  const toEnd = { question: 'names', ask: { ...need.ask, before: '' } } as const
  const end: Event = { what: 'answered', need: toEnd, answer: { names, hasMore: true } }
  const there = [page(undefined, 1000, true), { what: 'key', key: 'G' } as const, end]
  expect(pathsAfter([...there, wrote('/2')])).toEqual(['/5', '/\uffff', '/😀'])
})

test('a path leads to a key far down, and g back to the first, as often as one likes', () => {
  const first = page(undefined, 1000, true)
  const jump = [...'//9500', 'enter'].map((key): Event => ({ what: 'key', key }))
  const there = [first, ...jump, first, page('/950', 9500, false)]
  const back: Event = { what: 'key', key: 'g' }
  const asked = [[first, ...jump], there, [...there, back], [...there, back, first, ...jump]].map(
    (events) => needs(after(events)).find(({ question }) => question === 'names')?.ask,
  )
  const list = { prefix: '', after: undefined }
  expect(asked).toMatchObject([list, { ...list, before: '/9500' }, list, list])
  expect(chosen(after(there))?.path).toBe('/9500')
})

test('a text is never wider than its room', () => {
  for (const text of ['plain', '漢字漢字', '🎉🎉']) {
    for (const columns of [0, 1, 2, 3, 5]) {
      expect(textWidth(shortTo(text, columns)), `${text} ${columns}`).toBeLessThanOrEqual(columns)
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
  const need = { question: 'names', ask: { prefix: '', after: undefined, at: undefined } } as const
  const isAsked = (isPassing: boolean, next: Event): boolean => {
    const failed = { what: 'failed', need, problem: 'permission denied', isPassing } as const
    return needs(after([failed, next])).some(({ question }) => question === 'names')
  }
  const tick = { what: 'tick', now: 2000 } as const
  expect([isAsked(false, tick), isAsked(true, tick)]).toEqual([false, true])
  expect(isAsked(false, { what: 'key', key: 'j' })).toBe(true)
})

test('b puts back the moment that a value is compared with', () => {
  const names = [{ path: '/k', isLevel: false }]
  const need = { question: 'names', ask: { prefix: '', after: undefined, at: undefined } } as const
  const listed: Event = { what: 'answered', need, answer: { names, hasMore: false } }
  const typed = ['D', '7', 'enter'].map((key): Event => ({ what: 'key', key }))
  expect(update(after([listed, ...typed]), { what: 'key', key: 'b' })).toMatchObject([
    {},
    { do: 'plan', intent: { what: 'putBack', key: '/k', at: '17' } },
  ])
})
