// This module reads what an embedded server stores, for tests which check that a command changed
// nothing. It sends no request, so it costs far less than the commands that would list the same.
import type { EmbeddedServer } from './embedded.js'

/** Every write to a key raises `revision`, and every change to a user or role `authRevision`. */
export function readStoredState({ server }: EmbeddedServer) {
  const { store, lessor, auth, membership, alarms } = server.service
  return structuredClone({
    revision: store.revision,
    compactRevision: store.compactRevision,
    leases: lessor.leaseIds(),
    authRevision: auth.revision,
    isAuthEnabled: auth.isEnabled,
    members: membership.list(),
    alarms: alarms.list(),
  })
}
