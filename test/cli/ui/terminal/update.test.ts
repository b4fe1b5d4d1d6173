// These tests feed lists of events to the pure state update function of the terminal UI, without a
// terminal or a data source.
import { expect, test } from 'vitest'
import { noPaint } from '../../../../src/cli/output/text/colors.js'
import { textWidth } from '../../../../src/cli/output/text/text-width.js'
import type { Plan, SessionInfo } from '../../../../src/cli/ui/model/protocol.js'
import { pendingQueries } from '../../../../src/cli/ui/terminal/queries.js'
import { withTick } from '../../../../src/cli/ui/terminal/results.js'
import { truncateToWidth } from '../../../../src/cli/ui/terminal/spans.js'
import {
  initialState,
  listedEntries,
  queryKey,
  type State,
  selectedEntry,
} from '../../../../src/cli/ui/terminal/state.js'
import { type Event, update } from '../../../../src/cli/ui/terminal/update.js'
import { renderFrame } from '../../../../src/cli/ui/terminal/view.js'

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
  writtenCount: 0,
  addedCount: 0,
  deletedCount: 1,
  notes: [],
  refusal: undefined,
  command: 'tsctl del k',
}

/** Applies `events` to the initial state. Throws if one of them requests a side effect. */
function stateAfter(events: readonly Event[]): State {
  let state: State = initialState(start, { columns: 80, rows: 24 }, 0)
  for (const event of events) {
    const next = update(state, event)
    if (Array.isArray(next)) throw new Error(`${JSON.stringify(next[1])} is done`)
    state = next as State
  }
  return state
}

/** Returns the result event for a page of 1000 entries of the root directory. */
function pageEvent(afterKey: string | undefined, first: number, hasMore: boolean): Event {
  const names = Array.from({ length: 1000 }, (_, at) => ({
    path: `/${first + at}`,
    isDirectory: false,
  }))
  const need = { method: 'names', params: { prefix: '', after: afterKey, at: undefined } } as const
  return { what: 'answered', query: need, result: { names, hasMore } }
}

test('80 columns keep the guards, the ends of long keys, and the mark of a deleted key', () => {
  const sessionInfo = { ...start, name: '10.0.0.1:2379,'.repeat(7), canWrite: false }
  const rows = (['changed', 'deleted'] as const).map((mark, index) => {
    return { key: `/${'same-'.repeat(20)}${index}`, size: 0, revision: 1, value: undefined, mark }
  })
  const search = { text: 'same', rows, scannedCount: 2, isDone: true }
  const { lines } = renderFrame({ ...stateAfter([]), sessionInfo, search }, noPaint)
  const texts = lines.map(([segment]) => segment?.text.trim())
  expect(texts[0]).toMatch(/^10\.0\.0\.1.*… +revision 1 +READ ONLY$/)
  expect(texts[2]).toMatch(/….*-same-0$/)
  expect(texts[3]).toMatch(/….*-same-1 {2}\(deleted/)
  expect(texts.at(-1)).toMatch(/1-4 views {2}\? help {2}q quit$/)
})

test('scrolls down and up with the keys of a pager', () => {
  const keys = ['ctrl-f', 'ctrl-d', 'ctrl-b'].map((key): Event => ({ what: 'key', key }))
  expect(stateAfter([pageEvent(undefined, 1000, true), ...keys]).cursor.index).toBe(19)
})

test('jumps to the last or first key of a large directory with one request', () => {
  const end = stateAfter([pageEvent(undefined, 1000, true), { what: 'key', key: 'G' }])
  const [need] = pendingQueries(end)
  expect(need?.params).toEqual({ prefix: '', after: undefined, at: undefined, before: '' })
  // The result of an earlier request arrives in between.
  const staleResult = pageEvent('/1999', 2000, true)
  const names = [
    { path: '/8', isDirectory: true },
    { path: '/9', isDirectory: false },
  ]
  const last = { what: 'answered', query: need, result: { names, hasMore: true } } as Event
  const next = (state: State, event: Event): State => update(state, event) as State
  const afterJump = [staleResult, last].reduce(next, end)
  expect(selectedEntry(afterJump)?.path).toBe('/9')
  // The preceding entries are prefetched for scrolling up, and they do not move the selection.
  const [more] = pendingQueries(afterJump)
  expect(more?.params).toMatchObject({ before: '/8' })
  const above = { names: [{ path: '/7', isDirectory: false }], hasMore: false }
  const up = next(afterJump, { what: 'answered', query: more, result: above } as Event)
  expect([
    selectedEntry(up)?.path,
    listedEntries(up).length,
    pendingQueries(up)[0]?.method,
  ]).toEqual(['/9', 3, 'value'])
  const back = next(afterJump, { what: 'key', key: 'g' })
  expect(pendingQueries(back)[0]?.params).toEqual({ prefix: '', after: undefined, at: undefined })
  expect(selectedEntry(next(back, pageEvent(undefined, 1000, true)))?.path).toBe('/1000')
})

test('inserts a concurrently written key once and in order, but not before the loaded range', () => {
  const writeEvent = (key: string): Event => {
    const row = { key, size: 1, revision: 2, value: { text: '1', isDescription: false } }
    return { what: 'news', liveUpdate: { revision: 2, rows: [row] } }
  }
  const need = { method: 'names', params: { prefix: '', after: undefined, at: undefined } } as const
  // These paths are in UTF-8 byte order, which differs from the order of JavaScript strings.
  const names = ['/5', '/\uffff', '/😀'].map((path) => ({ path, isDirectory: false }))
  const pathsAfter = (events: readonly Event[]) =>
    listedEntries(stateAfter(events)).map(({ path }) => path)
  const read: Event = { what: 'answered', query: need, result: { names, hasMore: false } }
  expect(pathsAfter([read, writeEvent('/😀'), writeEvent('/2')])).toEqual([
    '/2',
    '/5',
    '/\uffff',
    '/😀',
  ])
  const toEnd = { method: 'names', params: { ...need.params, before: '' } } as const
  const end: Event = { what: 'answered', query: toEnd, result: { names, hasMore: true } }
  const afterJump = [pageEvent(undefined, 1000, true), { what: 'key', key: 'G' } as const, end]
  expect(pathsAfter([...afterJump, writeEvent('/2')])).toEqual(['/5', '/\uffff', '/😀'])
})

test('repeatedly jumps to a distant key by its path and back to the first with g', () => {
  const first = pageEvent(undefined, 1000, true)
  const jump: Event[] = [
    { what: 'located', path: '/9500', location: { prefix: '/', key: '/9500' } },
  ]
  const afterJump = [first, ...jump, first, pageEvent('/950', 9500, false)]
  const back: Event = { what: 'key', key: 'g' }
  const requests = [
    [first, ...jump],
    afterJump,
    [...afterJump, back],
    [...afterJump, back, first, ...jump],
  ].map(
    (events) => pendingQueries(stateAfter(events)).find(({ method }) => method === 'names')?.params,
  )
  const list = { prefix: '', after: undefined }
  expect(requests).toMatchObject([list, { ...list, before: '/9500' }, list, list])
  expect(selectedEntry(stateAfter(afterJump))?.path).toBe('/9500')
})

test('truncated text never exceeds the available width', () => {
  for (const text of ['plain', '漢字漢字', '🎉🎉']) {
    for (const columns of [0, 1, 2, 3, 5]) {
      expect(textWidth(truncateToWidth(text, columns)), `${text} ${columns}`).toBeLessThanOrEqual(
        columns,
      )
    }
  }
})

test('a confirmation that appears during text input does not consume that input', () => {
  const events: Event[] = [
    { what: 'key', key: '/' },
    { what: 'planned', plan: deletion },
    { what: 'key', key: 'y' },
  ]
  expect(stateAfter(events).input?.text).toBe('y')
})

test('retries a denied request only on a key press, and a transient failure on a tick', () => {
  const need = { method: 'names', params: { prefix: '', after: undefined, at: undefined } } as const
  const isRetried = (isTransient: boolean, next: Event): boolean => {
    const failed = {
      what: 'failed',
      query: need,
      problem: 'permission denied',
      isTransient,
    } as const
    return pendingQueries(stateAfter([failed, next])).some(({ method }) => method === 'names')
  }
  const tick = { what: 'tick', now: 2000 } as const
  expect([isRetried(false, tick), isRetried(true, tick)]).toEqual([false, true])
  expect(isRetried(false, { what: 'key', key: 'j' })).toBe(true)
})

test('a delayed reload does not wait longer after the clock was set back', () => {
  const query = {
    method: 'names',
    params: { prefix: '', after: undefined, at: undefined },
  } as const
  const results = new Map([['slow', { query, isStale: false, staleAtMs: 20_000 }]])
  const state = { ...stateAfter([{ what: 'tick', now: 10_000 }]), results }
  const isStaleAt = (now: number) => withTick(state, now).results.get('slow')?.isStale
  expect([11_000, 20_000, 5000].map(isStaleAt)).toEqual([false, true, true])
})

test('the b key restores the revision that the value is compared with', () => {
  const names = [{ path: '/k', isDirectory: false }]
  const need = { method: 'names', params: { prefix: '', after: undefined, at: undefined } } as const
  const listed: Event = { what: 'answered', query: need, result: { names, hasMore: false } }
  const typed = ['D', '7', 'enter'].map((key): Event => ({ what: 'key', key }))
  expect(update(stateAfter([listed, ...typed]), { what: 'key', key: 'b' })).toMatchObject([
    {},
    { do: 'plan', intent: { what: 'restore', key: '/k', at: '17' } },
  ])
})

test.each(['lists', 'omits'])('search results follow a live update that %s its keys', (kind) => {
  const rowOf = (text: string | undefined) => {
    const value = text === undefined ? undefined : { text, isDescription: false }
    return { key: 'k', size: 1, revision: 1, value }
  }
  const search = { text: 'k', rows: [rowOf('old')], scannedCount: 1, isDone: true }
  let state: State = { ...stateAfter([]), search }
  const lines = ['old', 'new', undefined, 'back'].map((text, index) => {
    const row = rowOf(text)
    const liveUpdate = { revision: index + 2, rows: kind === 'lists' ? [row] : undefined }
    state = update(state, { what: 'news', liveUpdate }) as State
    const query = pendingQueries(state).find(({ method }) => method === 'previews')
    const result = { rows: [text === undefined ? null : row] }
    if (query !== undefined) state = update(state, { what: 'answered', query, result }) as State
    return renderFrame(state, noPaint).lines[2]?.[0]?.text.trim()
  })
  expect(lines).toEqual(['▸ k  old', '▸ k  new', '▸ k  (deleted) new', '▸ k  back'])
})

const longKeys = [`/${'long-'.repeat(20)}end`, `/${'名前'.repeat(30)}end`]

test.each([80, 40].flatMap((columns) => longKeys.map((key) => ({ columns, key }))))(
  'the headers shorten a long key to keep what follows it in $columns columns',
  ({ columns, key }) => {
    const rows = [{ key, size: 4, revision: 1234567, value: undefined }]
    const search = { text: 'end', rows, scannedCount: 1, isDone: true }
    const sessionInfo = { ...start, protected: [key] }
    const size = { columns, rows: 24 }
    const state: State = { ...stateAfter([]), sessionInfo, size, search, focus: 'value' }
    const query = { method: 'value', params: { key, at: undefined, isRevealed: false } } as const
    for (const lease of [undefined, { id: '694d8a1b2c3d4e5f' }]) {
      const result = { kind: 'text', size: 4, revision: 1234567, stored: 'live', lease }
      const loaded = update(state, { what: 'answered', query, result }) as State
      const { lines } = renderFrame({ ...loaded, prefix: key }, noPaint)
      const [header, location, keyHeader] = lines.map((segments) => segments.at(-1)?.text)
      expect(keyHeader).toMatch(/….*end +4 B {2}revision 1234567$/)
      expect(location).toMatch(/Search results: .*….*end /)
      expect(header).toMatch(/revision 1 +PROTECTED .*….*end $/)
    }
  },
)

test('recounts a large directory a moment after a single change', () => {
  const params = { prefixes: ['/big/'], at: undefined }
  const query = { method: 'counts', params } as const
  const row = { key: '/big/k', size: 0, revision: 2, value: undefined }
  const state = stateAfter([
    { what: 'answered', durationMs: 1000, query, result: { counts: [30_000] } },
    { what: 'news', liveUpdate: { revision: 2, rows: [row] } },
  ])
  const isStaleAt = (now: number) => withTick(state, now).results.get(queryKey(query))?.isStale
  expect([500, 1000].map(isStaleAt)).toEqual([false, true])
})

const press = (key: string): Event => ({ what: 'key', key })

/** Returns the intent that `key` plans after `events`. */
function intentAfter(events: readonly Event[], key: string) {
  const next = update(stateAfter(events), press(key))
  return Array.isArray(next) ? next[1].intent : undefined
}

/** Returns the result event for keys that were deleted one by one, given with the newest first. */
function deletedEvent(keys: readonly string[]): Event {
  const value = { text: 'v', isDescription: false }
  const rows = keys.map((key, index) => {
    return { key, value, revisionBefore: keys.length - index, sinceCount: index + 1 }
  })
  const query = { method: 'deleted', params: { prefix: '', isRecent: false } }
  return { what: 'answered', query, result: { rows, count: keys.length, leasedCount: 0 } } as Event
}

test('a later deletion moves neither the selection nor the cursor among the deleted keys', () => {
  const events = [press('x'), deletedEvent(['/shown']), deletedEvent(['/later', '/shown'])]
  expect(intentAfter(events, 'b')).toMatchObject({ keys: ['/shown'] })
  expect(intentAfter(events, 'S')).toMatchObject({ since: 2 })
})

test('the deleted keys open on the newest deletion, not on that of a cached list', () => {
  const health = { what: 'answered', query: { method: 'backup', params: {} } } as Event
  const events = [deletedEvent(['/old']), press('x'), health, deletedEvent(['/new', '/old'])]
  expect(intentAfter(events, 'b')).toMatchObject({ keys: ['/new'] })
})

test('a later change does not move the cursor among the changed keys', () => {
  const query = { method: 'changedRows', params: { prefix: '', at: '1' } }
  const changed = (...keys: string[]) =>
    ({ what: 'answered', query, result: { rows: keys.map((key) => ({ key })) } }) as Event
  const past: Event = { what: 'resolved', prompt: 'moment', revision: 1 }
  const events = [past, changed('/shown'), changed('/later', '/shown')]
  expect(intentAfter(events, 'b')).toMatchObject({ key: '/shown' })
})

test('without a selection among the deleted keys, b says that no key is selected', () => {
  const events = [press('x'), deletedEvent(['/shown']), press(' '), press('b')]
  expect(stateAfter(events).message).toBe('No key is selected; press Space to select one')
})

function historyEvent(key: string, ...revisions: number[]): Event {
  const changes = revisions.map((revision) => ({ revision, from: revision - 1, to: revision }))
  const query = { method: 'history', params: { key } }
  return { what: 'answered', query, result: { changes } } as Event
}

function changeEvent(key: string, exists: boolean): Event {
  const value = exists ? { text: 'v', isDescription: false } : undefined
  return { what: 'news', liveUpdate: { revision: 9, rows: [{ key, size: 0, revision: 9, value }] } }
}

const inHistory = [pageEvent(undefined, 1000, false), historyEvent('/1000', 5), press('h')]

test.each([
  ['a later change', [historyEvent('/1000', 6, 5)]],
  ['a new sibling', [historyEvent('/1000', 6, 5), changeEvent('/0', true)]],
])('%s does not move the selection in the history', (_name, events) => {
  expect(intentAfter([...inHistory, ...events], 'b')).toMatchObject({ key: '/1000', at: '5' })
})

test('the history of a deleted key does not give way to that of the next key', () => {
  const events = [...inHistory, historyEvent('/1001', 3), changeEvent('/1000', false)]
  expect(intentAfter(events, 'b')).toBeUndefined()
})

test('a resumed edit overwrites the key only after a conflict', () => {
  const key = '/1000'
  const query = { method: 'value', params: { key, at: undefined, isRevealed: false } }
  const result = { key, stored: 'theirs', revision: 7, isText: true }
  const loaded = [pageEvent(undefined, 1000, false), { what: 'answered', query, result } as Event]
  const failed = (isConflict: boolean): Event[] => {
    const outcome = { problem: 'failed', isConflict }
    return [...loaded, { what: 'edited', key, value: 'mine', isNew: false, outcome }]
  }
  const edits = [loaded, failed(true), failed(false)].map((it) =>
    update(stateAfter(it), press('e')),
  )
  expect(edits).toMatchObject([
    [{}, { revision: 7 }],
    [{}, { revision: 'any', draft: 'mine' }],
    [{}, { revision: 7, draft: 'mine' }],
  ])
})
