// Tests as tables what follows an idle or failed stream, for a watch and for a read of past events.
import { expect, test } from 'vitest'
import { CompactedError, UnsupportedError } from '../../../src/connection/errors.js'
import { decideResume } from '../../../src/connection/watch/live/resume-decision.js'
import {
  decideAfterFailure,
  decideWhenIdle,
  firstMode,
} from '../../../src/connection/watch/past/span-decisions.js'
import { StreamFailure } from '../../../src/connection/watch/stream/shared-stream.js'
import { bugsOfVersion } from '../../../src/connection/watch/workarounds/server-bugs.js'
import { status } from '../../support/servers/fake-server.js'

const lost = status('unavailable', 'connection lost')
const noLeader = status('unavailable', 'etcdserver: no leader')
const tooLarge = status('resourceExhausted', 'received message larger than max')

const transient = (cause: Error) =>
  new StreamFailure(cause, { isRecoverable: true, wasShared: true })
const final = (cause: Error, { wasShared = true } = {}) =>
  new StreamFailure(cause, { isRecoverable: false, wasShared })

test.each([
  ['a lost stream', transient(lost), {}, 'resume'],
  ['a lost check', lost, {}, 'resumeIfTransient'],
  ['no leader', transient(noLeader), {}, 'cancel'],
  ['no leader, if it waits', transient(noLeader), { waitsForLeader: true }, 'resume'],
  ['a denial', final(status('permissionDenied', 'denied')), {}, 'cancel'],
  ['a large message on a shared stream', final(tooLarge), {}, 'resumeApart'],
  ['a large message of its own', final(tooLarge, { wasShared: false }), {}, 'cancel'],
  ['an unsupported request', final(new UnsupportedError('kine')), {}, 'throw'],
])('a watch after %s', (_name, error, options, expected) => {
  expect(decideResume(error, options)).toBe(expected)
})

const bugs = bugsOfVersion('3.7.0')
const span = {
  mode: firstMode,
  bugs,
  isLastKnown: false,
  eventCount: 10_000,
  completeRevision: 9,
  isDone: false,
}
const mode = { name: 'fragments', stallMs: 1000, tooLargeAfter: 8 } as const
const progress = { action: 'checkForEnd', usesProgress: true }
const probe = { action: 'checkForEnd', usesProgress: false }

test.each([
  ['before any response', { bugs: undefined }, { action: 'wait' }],
  ['on a new server', {}, progress],
  ['on an old server', { bugs: bugsOfVersion('3.4.23') }, probe],
  ['through a proxy', { bugs: { ...bugs, isGrpcProxy: true } }, probe],
  ['whose last event is known', { isLastKnown: true }, { action: 'checkCompaction' }],
  ['at a stalled fragment', { mode }, { action: 'reopen', mode: { name: 'whole', stallMs: 2000 } }],
  ['at a fragment that has more time', { mode: { ...mode, stallMs: 2000 } }, progress],
  ['at the response that was too large', { mode, completeRevision: 8 }, progress],
  ['at a fragment of a short history', { mode, eventCount: 9999 }, progress],
])('an idle span %s', (_name, fields, expected) => {
  expect(decideWhenIdle({ ...span, ...fields }, 1500)).toEqual(expected)
})

test.each([
  ['a large response', { completeRevision: 8 }, tooLarge, { action: 'reopen', mode }],
  ['a large fragment', { mode }, tooLarge, { action: 'retryIfTransient' }],
  ['a lost stream', {}, lost, { action: 'retryIfTransient' }],
  ['a lost final check', { isDone: true }, lost, { action: 'giveUp' }],
  ['a compaction', {}, new CompactedError(5), { action: 'giveUp' }],
])('a span after %s', (_name, fields, error, expected) => {
  expect(decideAfterFailure({ ...span, ...fields }, error)).toEqual(expected)
})
