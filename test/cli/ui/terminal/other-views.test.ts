// These tests check that the Space, Cluster and Access views of the terminal UI tell outdated or
// unknown data from current data.
import { expect, test } from 'vitest'
import { noPaint } from '../../../../src/cli/output/text/colors.js'
import type { SessionInfo } from '../../../../src/cli/ui/model/protocol.js'
import { withFailure, withResult } from '../../../../src/cli/ui/terminal/results.js'
import { initialState, type State } from '../../../../src/cli/ui/terminal/state.js'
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
