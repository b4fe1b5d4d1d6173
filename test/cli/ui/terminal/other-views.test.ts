// These tests check that the Space, Cluster and Access views of the terminal UI tell outdated or
// unknown data from current data.
import { expect, test } from 'vitest'
import { noPaint } from '../../../../src/cli/output/text/colors.js'
import type { SessionInfo } from '../../../../src/cli/ui/model/protocol.js'
import { pendingQueries } from '../../../../src/cli/ui/terminal/queries.js'
import { withFailure, withResult, withTick } from '../../../../src/cli/ui/terminal/results.js'
import { initialState, type State } from '../../../../src/cli/ui/terminal/state.js'
import { update } from '../../../../src/cli/ui/terminal/update.js'
import { renderFrame } from '../../../../src/cli/ui/terminal/view.js'

const sessionInfo: SessionInfo = {
  version: '',
  name: 'c',
  kind: 'cluster',
  command: 'tsctl',
  from: undefined,
  prefix: '',
  key: undefined,
  at: undefined,
  canWrite: false,
  refusal: undefined,
  protected: [],
  revision: 7,
  writes: [],
}

const stateOf = (view: State['view']): State => ({
  ...initialState(sessionInfo, { columns: 80, rows: 24 }, 0),
  view,
})

const screenOf = (state: State): string => JSON.stringify(renderFrame(state, noPaint))

const total = { name: '', label: '', isDirectory: true, keyCount: 2, bytes: 30, pastBytes: 500 }

const spaceState = withResult(stateOf('space'), {
  query: { method: 'space', params: { prefix: '', at: undefined } },
  result: { entries: [], rest: { ...total, keyCount: 0 }, total, revision: 7, isFromCopy: false },
})

test('Space shows the size of old revisions, and names its revision after a write', () => {
  expect(screenOf(spaceState)).toContain('30 B in 2 keys, 500 B in old revisions')
  expect(screenOf(spaceState)).not.toContain('As of')
  expect(screenOf({ ...spaceState, revision: 8 })).toContain('As of revision 7')
})

test('Access does not count the users and leases that it could not read', () => {
  const result = { permissions: { problem: 'no root' }, leases: { problem: 'no keys' }, readAt: 0 }
  const screen = screenOf(
    withResult(stateOf('access'), { query: { method: 'access', params: {} }, result }),
  )
  expect(screen).toMatch(/Users and roles are unknown.*no root.*Leases are unknown.*no keys/)
  expect(screen).not.toMatch(/0 (users|roles|leases)/)
})

test.each(['findings', 'backup'] as const)('Cluster reports that the query %s failed', (method) => {
  const failure = { query: { method, params: {} }, problem: 'timed out', isTransient: true }
  expect(screenOf(withFailure(stateOf('cluster'), failure))).toContain('timed out')
})

const pendingMethods = (state: State) => pendingQueries(state).map(({ method }) => method)

const checkedState = withResult(stateOf('cluster'), {
  query: { method: 'findings', params: {} },
  result: { findings: [], checkedAt: 0 },
})

test.each([
  { key: '2', method: 'space', state: spaceState },
  { key: '3', method: 'findings', state: checkedState },
])('the key $key repeats the query $method', ({ key, method, state }) => {
  expect(pendingMethods(state)).not.toContain(method)
  expect(pendingMethods(update(state, { what: 'key', key }) as State)).toContain(method)
})

test('Access is polled', () => {
  const result = { permissions: { problem: '' }, leases: { listed: [], count: 0 }, readAt: 0 }
  const state = withResult(stateOf('access'), { query: { method: 'access', params: {} }, result })
  expect(pendingMethods(state)).not.toContain('access')
  expect(pendingMethods(withTick(state, 2000))).toContain('access')
})
