// These tests check the state that tells whether a UI is live, and what a session offers.
import { expect, test } from 'vitest'
import {
  missingViewReason,
  readOnlyReason,
} from '../../../../../src/cli/ui/model/session/capabilities.js'
import { describeLiveness } from '../../../../../src/cli/ui/model/session/liveness.js'

const sinceMs = new Date(2026, 11, 23, 14, 5).getTime()
const now = sinceMs + 600_000

test.each([
  [undefined, 'live', 'live'],
  ['connecting', 'connecting', 'connecting'],
  ['disconnected', 'outdated', 'disconnected, as of 14:05'],
  ['unreachable', 'outdated', 'unreachable, as of 14:05'],
  ['noQuorum', 'outdated', 'no quorum, as of 14:05'],
  ['interrupted', 'outdated', 'reconnecting, as of 14:05'],
  ['loginRejected', 'outdated', 'login rejected, as of 14:05'],
  ['watchDenied', 'outdated', 'watch denied, as of 14:05'],
] as const)('a cluster with the outage %s is %s', (cause, state, label) => {
  const facts = { kind: 'cluster', revision: 7, outage: cause && { cause, sinceMs } } as const
  expect(describeLiveness(facts, now)).toMatchObject({ state, label })
})

test.each([
  [7, [{ revision: 7, from: 0, to: sinceMs }], 'as of 14:05'],
  [7, [{ revision: 8, from: 0, to: sinceMs }], 'as of revision 7'],
  [0, [], 'not live'],
])('a file at revision %d with the times %j is "%s"', (revision, observations, label) => {
  const facts = { kind: 'file', revision, outage: undefined, observations } as const
  expect(describeLiveness(facts, now)).toMatchObject({ state: 'fixed', label })
})

test('a file has no views of a cluster, and gets no advice on how to write', () => {
  const views = ['keys', 'space', 'cluster', 'access'] as const
  const viewsOf = (kind: 'file' | 'cluster') =>
    views.filter((view) => missingViewReason({ kind }, view) === undefined)
  expect([viewsOf('file'), viewsOf('cluster')]).toEqual([['keys', 'space'], views])
  const session = { kind: 'cluster', canWrite: false, refusal: undefined } as const
  const sessions = [
    session,
    { ...session, kind: 'file' },
    { ...session, refusal: 'guarded' },
    { ...session, canWrite: true },
  ] as const
  expect(sessions.map((each) => readOnlyReason(each, 'advice'))).toEqual([
    'advice',
    'Backups and files are read-only',
    'guarded',
    undefined,
  ])
})
