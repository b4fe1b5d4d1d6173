// This module reads what an embedded server stores, for tests which check that a command changed
// nothing. It sends no request, so it costs far less than the commands that would list the same.
import type { EmbeddedServer } from './embedded.js'

type Lessor = EmbeddedServer['server']['service']['lessor']

/** A lease with at most this TTL can expire during a test. `lock` leaves one of 10 s. */
const shortTtlSecondsMax = 60

const shortLeasesByLessor = new WeakMap<Lessor, Set<bigint>>()

/** A short lease stays in the result after its end, so that an expiry is not taken for a change. */
function listLeases(lessor: Lessor): Set<bigint> {
  const shortLeases = shortLeasesByLessor.get(lessor) ?? new Set()
  shortLeasesByLessor.set(lessor, shortLeases)
  for (const { id, ttlSeconds } of lessor.records()) {
    if (ttlSeconds <= shortTtlSecondsMax) shortLeases.add(id)
  }
  return new Set([...lessor.leaseIds(), ...shortLeases])
}

/** Every write to a key raises `revision`, and every change to a user or role `authRevision`. */
export function readStoredState({ server }: EmbeddedServer) {
  const { store, lessor, auth, membership, alarms } = server.service
  return structuredClone({
    revision: store.revision,
    compactRevision: store.compactRevision,
    leases: listLeases(lessor),
    authRevision: auth.revision,
    isAuthEnabled: auth.isEnabled,
    members: membership.list(),
    alarms: alarms.list(),
  })
}
