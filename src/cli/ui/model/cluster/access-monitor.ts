// This module serves the access view. etcd has no watch for users, roles or leases, so the UIs poll
// them. A result is reused until a reload is due, also by `whoCan` for each typed character.
import type { Connection } from '../../../../connection/connect.js'
import type { CallOptions } from '../../../../connection/contracts/calls.js'
import { errorMessage } from '../../../../platform/error-message.js'
import type { Clock } from '../../../../platform/time/clock.js'
import { isEtcdError } from '../../../../protocol/etcd/rpc-errors.js'
import type { ClusterMethods, Unknown } from '../protocol.js'
import { rejectRequest } from '../screen-error.js'
import type { Handlers } from '../session/handler-types.js'
import { reloadDelayMs } from '../session/repeated-query.js'
import { buildPermissionTable, findAllowedUsers, readEffectiveAccess } from './access.js'
import { loadLeases } from './leases.js'

interface AccessMonitorDeps {
  readonly clock: Clock
  connect(): Promise<Connection>
}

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
      expiresAtMs = clock.now() + reloadDelayMs(clock.now() - startMs)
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
