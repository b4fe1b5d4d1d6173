// This module lists the bugs that `npm run sim -- leases --mutations` injects, one at a time.
import type { SourceMutation } from '../source-mutation.js'

export const leaseMutations: readonly SourceMutation[] = [
  {
    name: 'a grant that has outlasted its TTL is used as it is',
    file: '../connection/lease/fresh-lease.ts',
    original: 'maxRefreshes = 3',
    replacement: 'maxRefreshes = 0',
  },
  {
    name: 'a lease that expired before its grant arrived is not replaced',
    file: '../connection/lease/fresh-lease.ts',
    original: '(await grant(remainingMs()))',
    replacement: '{ ...lease, sentAt: readClocks(clock) }',
  },
  {
    name: 'a sleep during the grant is ignored',
    file: '../connection/lease/fresh-lease.ts',
    original: ' + (jumpedMs - sentAt.jumpedMs)',
    replacement: '',
  },
  {
    name: 'the wall clock ends a lease at once',
    file: '../connection/lease/lease-expiry.ts',
    original: 'defaultConfirmationTimeoutMs = 1000',
    replacement: 'defaultConfirmationTimeoutMs = 0',
  },
  {
    name: 'an unconfirmed lease lasts too long',
    file: '../connection/lease/lease-expiry.ts',
    original: 'defaultConfirmationTimeoutMs = 1000',
    replacement: 'defaultConfirmationTimeoutMs = 3000',
  },
  {
    name: 'a renewal from before the jump confirms the lease',
    file: '../connection/lease/lease-expiry.ts',
    original: 'this.#ttlStart = sentAt',
    replacement: 'this.#ttlStart = { ...this.#jumps.read(), now: sentAt.now }',
  },
  {
    name: 'a step backward hides a sleep',
    file: '../platform/time/clock-jumps.ts',
    original: 'if (jumpMs > 0) {',
    replacement: 'if (jumpMs !== 0) {',
  },
  {
    name: 'jumps are detected late',
    file: '../platform/time/clock-jumps.ts',
    original: 'jumpCheckIntervalMs = 250',
    replacement: 'jumpCheckIntervalMs = 250_000',
  },
  {
    name: 'a jump causes no renewal',
    file: '../connection/lease/lease-keep-alive.ts',
    original: "round.phase === 'waiting' || this.#isOutdated",
    replacement: "round.phase !== 'waiting' && this.#isOutdated",
  },
  {
    name: 'the confirmation waits for an older renewal',
    file: '../connection/lease/lease-keep-alive.ts',
    original: "round.phase === 'waiting' || this.#isOutdated(round)",
    replacement: "round.phase === 'waiting'",
  },
  {
    name: 'keep-alive prints a renewal from before a sleep',
    file: '../connection/lease/lease-keep-alive.ts',
    original: 'if (!expiry.isUnconfirmed) yield',
    replacement: 'yield',
  },
  {
    name: 'keep-alive gives up after a second',
    file: '../cli/commands/lease/keep-alive.ts',
    original: 'Number.POSITIVE_INFINITY',
    replacement: '1000',
  },
  {
    name: 'the signal of the client claims an unconfirmed lease',
    file: '../sdk/client/lock.ts',
    original: 'session.publicLost',
    replacement: 'session.lost',
  },
  {
    name: 'a registration claims an unconfirmed lease',
    file: '../connection/concurrency/session.ts',
    original: '!expiry.hasTtlElapsed && ',
    replacement: '',
  },
  {
    name: 'a lock is acquired with an unconfirmed lease',
    file: '../connection/concurrency/lease-queue.ts',
    original: '(await session.confirm(signal))',
    replacement: '!session.lost.aborted',
  },
  {
    name: 'lock --wait starts its job with an unconfirmed lease',
    file: '../connection/concurrency/lease-queue.ts',
    original: 'candidate.session.confirm(signal)',
    replacement: 'Promise.resolve(true)',
  },
  {
    name: 'lock prints its key with an unconfirmed lease',
    file: '../cli/commands/lock.ts',
    original: 'if (!(await session.confirm()))',
    replacement: 'if (false)',
  },
  {
    name: 'a job succeeds with an unconfirmed lease',
    file: '../cli/commands/lock.ts',
    original: ' || !(await session.confirm())',
    replacement: '',
  },
  {
    name: 'elect prints its key with an unconfirmed lease',
    file: '../cli/commands/elect.ts',
    original: 'if (!(await session.confirm()))',
    replacement: 'if (false)',
  },
]

export const leaseSimulation = {
  entryPoint: 'test/simulation/leases/simulation.ts',
  exportName: 'simulateLeases',
  mutations: leaseMutations,
  models: { 'process/supervisor.js': 'test/simulation/leases/model-supervisor.ts' },
}
