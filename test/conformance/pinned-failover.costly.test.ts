// Checks that a client leaves the member that it has been using when that member freezes, is cut
// off or loses its leader. scripts/check/failover.ts measures how long that takes.
import { describe, test } from 'vitest'
import * as client from '../../src/sdk/client/client.js'
import { repetitions } from '../support/runner/repetitions.js'
import type { Program } from '../support/servers/cluster.js'
import { describeWithEtcd } from '../support/servers/real-etcd.js'
import { faults, runFailover } from '../support/workloads/failover.js'

/**
 * A renewal is due after a third of this time, and the rest outlasts a stall. Without
 * failover the lease is lost, because an unanswered keepalive ping takes 16 s to end a connection.
 */
const ttlSeconds = 12

/** etcd's own request timeout, and an unanswered ping, end an attempt without any failover. */
const lastResorts = /request timed out|\bping\b/

describeWithEtcd('a client of etcd', () => defineTests('etcd'))
if (repetitions({ always: false, all: true }))
  describe('a client of the bundled server', () => defineTests('tsctl'))

function defineTests(program: Program): void {
  for (const [index, fault] of faults.entries()) {
    for (const isSecure of repetitions({ always: [index % 3 === 0], all: [false, true] })) {
      const name = `is served when ${fault.name}${isSecure ? ', with TLS and a password' : ''}`
      // Many bundled servers that start at once starve a small machine.
      test(name, { concurrent: program === 'etcd' }, async ({ expect }) => {
        const sizes = { clientCount: 1, ttlSeconds, timeoutMs: 60_000 }
        // If a stall made the other two members hold elections, none could serve the client.
        const cluster = { program, isSecure, avoidsElections: fault.victim === 'follower' }
        const outcomes = await runFailover({ ...cluster, fault, builds: [client], ...sizes })
        const calls = outcomes.flatMap(({ reads, grants }) => [...reads, ...grants])
        const errors = calls.flatMap((call) => call.errors)
        expect(
          calls.filter(({ durationMs }) => durationMs === Infinity),
          `${errors}`,
        ).toEqual([])
        expect(
          errors.filter((error) => lastResorts.test(error)),
          `${errors}`,
        ).toEqual([])
        expect(outcomes).toMatchObject([{ lostLeaseCount: 0, grantedLeaseCount: 1 }])
      })
    }
  }
}
