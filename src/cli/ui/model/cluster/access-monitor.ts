// This module serves the access view. etcd has no watch for users, roles or leases, so the UIs poll
// them. A result is reused for a time that grows with its cost, which limits the cluster's load.
import type { Connection } from '../../../../connection/connect.js'
import type { CallOptions } from '../../../../connection/contracts/calls.js'
import { errorMessage } from '../../../../platform/error-message.js'
import type { Clock } from '../../../../platform/time/clock.js'
import { isEtcdError } from '../../../../protocol/etcd/rpc-errors.js'
import type { ClusterMethods, Unknown } from '../protocol.js'
import { rejectRequest } from '../screen-error.js'
import type { Handlers } from '../session/handler-types.js'
import { buildPermissionTable, findAllowedUsers, readEffectiveAccess } from './access.js'
import { loadLeases } from './leases.js'

interface AccessMonitorDeps {
  readonly clock: Clock
  connect(): Promise<Connection>
}

/** Typing a key calls `whoCan` for each character, which must not read all users each time. */
const minReuseMs = 1000

/** A revoked permission must not stay on the screen, and a read that timed out must be retried. */
const maxReuseMs = 10_000

/** Within those limits, a result is reused for this many times as long as it took to read. */
const reuseFactor = 10

export function createAccessMonitor(
  deps: AccessMonitorDeps,
  callOptions: CallOptions,
): Pick<Handlers<ClusterMethods>, 'access' | 'whoCan'> {
  const { clock } = deps
  let latest: ReturnType<typeof readAccess> | undefined
  let expiresAtMs = 0
  const readUnlessRecent = (): ReturnType<typeof readAccess> => {
    const startMs = clock.now()
    if (latest !== undefined && startMs < expiresAtMs) return latest
    // Requests that arrive during the read share it.
    expiresAtMs = Infinity
    latest = readAccess(deps, callOptions).finally(() => {
      const backoffMs = reuseFactor * (clock.now() - startMs)
      expiresAtMs = clock.now() + Math.min(maxReuseMs, Math.max(minReuseMs, backoffMs))
    })
    return latest
  }
  return {
    access: async () => (await readUnlessRecent()).overview,
    async whoCan(params) {
      const { access } = await readUnlessRecent()
      return 'problem' in access ? rejectRequest(access.problem) : findAllowedUsers(access, params)
    },
  }
}

async function readAccess(deps: AccessMonitorDeps, callOptions: CallOptions) {
  const connection = await deps.connect()
  const readAt = deps.clock.wall()
  const [access, leases] = await Promise.all([
    readEffectiveAccess(connection, callOptions).catch((error) =>
      toUnknown(error, 'Viewing users and their permissions requires the root role'),
    ),
    loadLeases(connection, callOptions).catch((error) =>
      toUnknown(error, 'Viewing the leases requires permission to read all of their keys'),
    ),
  ])
  const permissions = 'problem' in access ? access : buildPermissionTable(access)
  return { access, overview: { permissions, leases, readAt } }
}

const toUnknown = (error: unknown, denial: string): Unknown => ({
  problem: isEtcdError(error, 'permissionDenied') ? denial : errorMessage(error),
})
