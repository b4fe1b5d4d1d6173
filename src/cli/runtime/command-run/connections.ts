// This module opens the connections of one run of a command on first use, and closes them at the
// end. Callers share one connection for each cluster, unless they override an option.

import {
  createSingleClusterCheck,
  type EndpointCluster,
} from '../../../connection/channel/single-cluster-channel.js'
import type { Connection } from '../../../connection/connect.js'
import { onceForEach } from '../../../platform/once.js'
import { causeChain, hasErrorCode, OperatingError } from '../../../platform/operating-error.js'
import type { CommandContext, ConnectOverrides, SecondCluster } from '../../command.js'
import { CommandError } from '../../errors.js'
import { withFastPathResult } from '../streams/fast-path-result.js'
import type { Io } from '../streams/io.js'
import type { ConnectProgress } from '../terminal/connect-progress.js'
import type { ClusterOptions } from './cluster-options.js'
import { RoundTrips } from './round-trips.js'

interface RunConnectionsDeps {
  readonly signal: AbortSignal
  readonly resolveOptions: ClusterOptions['resolve']
  readonly forgetOptions: ClusterOptions['forget']
  /** Returns undefined if the run shows no progress line for a connection that fails. */
  loadProgress(): Promise<ConnectProgress | undefined>
}

interface RunConnections
  extends Pick<CommandContext, 'connect' | 'connectTo' | 'roundTripMs' | 'forgetFailedLogin'> {
  closeAll(): Promise<void>
}

export function createRunConnections(
  io: Io,
  { signal, resolveOptions, forgetOptions, loadProgress }: RunConnectionsDeps,
): RunConnections {
  const { env, clock, random, lookup } = io
  const openConnections = new Set<Promise<Connection>>()
  const roundTripsOf = onceForEach((_cluster: SecondCluster | undefined) => new RoundTrips())
  const sharedLoginOf = onceForEach((_cluster: SecondCluster | undefined) => ({}))
  /**
   * The result of the request that the fast path has already sent. Only the first connection
   * receives it.
   */
  let { fastPathResult } = io

  async function openConnection(
    cluster: SecondCluster | undefined,
    { logsInLazily = false, ...overrides }: ConnectOverrides = {},
  ): Promise<Connection> {
    const options = { ...(await resolveOptions(cluster)), ...overrides }
    const result = fastPathResult
    fastPathResult = undefined
    const dial = io.connect ?? (await import('../../../connection/connect.js')).connect
    // After the fast path has received the response, the connection serves only lookups for hints.
    const progress = result && 'response' in result ? undefined : await loadProgress()
    const onError = (error: unknown): void => {
      if (cluster !== undefined && error instanceof OperatingError) error.cluster = cluster
    }
    const check =
      options.endpoints.length > 1 ? createSingleClusterCheck(mixedClustersError) : undefined
    const pendingConnection = dial(options, {
      clock,
      random,
      env,
      lookup,
      wrapChannel(channel) {
        const observed = progress?.observe(channel) ?? channel
        const checked = check?.wrap(observed) ?? observed
        return result ? withFastPathResult(checked, result) : checked
      },
      // Do not share the token with another user or cluster.
      sharedLogin: 'user' in overrides ? undefined : sharedLoginOf(cluster),
      logsInLazily,
      signal,
      onError,
    })
    openConnections.add(pendingConnection)
    try {
      const connection = await pendingConnection
      if (check !== undefined) stopWhenFollowing(connection, check.stop)
      roundTripsOf(cluster).onOpen(connection)
      const { close } = connection
      // Forget closed connections, because a long-running command may open any number of them.
      return Object.assign(connection, {
        close() {
          openConnections.delete(pendingConnection)
          roundTripsOf(cluster).onClose(connection, options.endpoints)
          return close()
        },
      })
    } catch (error) {
      onError(error)
      openConnections.delete(pendingConnection)
      throw error
    }
  }

  /** The failure of each cluster's shared connection. */
  const failureOf = onceForEach((_cluster: SecondCluster | undefined): { error?: unknown } => ({}))
  const sharedConnection = onceForEach((cluster: SecondCluster | undefined) =>
    openConnection(cluster).catch((error) => {
      failureOf(cluster).error = error
      throw error
    }),
  )
  const connectTo = (cluster: SecondCluster | undefined, overrides?: ConnectOverrides) =>
    overrides === undefined ? sharedConnection(cluster) : openConnection(cluster, overrides)

  return {
    connect: (overrides) => connectTo(undefined, overrides),
    connectTo,
    forgetFailedLogin(cluster) {
      const { error } = failureOf(cluster)
      if (error === undefined) return
      failureOf.forget(cluster)
      sharedConnection.forget(cluster)
      // After an outage the password may be right, so the user is not prompted again.
      if (causeChain(error).some((each) => hasErrorCode(each, 'authFailed'))) forgetOptions(cluster)
    },
    roundTripMs: (cluster) => roundTripsOf(cluster).longestMs,
    async closeAll() {
      for (const connection of await Promise.allSettled(openConnections)) {
        if (connection.status === 'fulfilled') await connection.value.close()
      }
    },
  }
}

async function mixedClustersError(ids: readonly EndpointCluster[]): Promise<Error> {
  const { describeMixedClusters } = await import('../cluster/single-cluster.js')
  return new CommandError(`${await describeMixedClusters(ids)}`)
}

/**
 * A connection that follows its cluster may outlive a restore, which can change the cluster ID.
 * Each of these streams detects another history by itself.
 */
function stopWhenFollowing(connection: Connection, stop: () => void): void {
  for (const name of ['watch', 'changeStream', 'keepAlive'] as const) {
    const open: (...args: never[]) => unknown = connection[name]
    Object.assign(connection, {
      [name](...args: never[]) {
        stop()
        return open(...args)
      },
    })
  }
}
