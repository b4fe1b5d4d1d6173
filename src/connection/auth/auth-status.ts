// This module finds out whether a cluster has authentication enabled, on every version of etcd.

import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import type { Connection } from '../connection.js'
import type { CallOptions } from '../contracts/calls.js'
import { isTransientFailure } from '../failure-rules.js'

/**
 * Returns whether authentication is enabled, or undefined if that is unknown. etcd 3.4 has no
 * AuthStatus RPC, so the fallback is to attempt a login and check for the "authentication is not
 * enabled" error.
 */
export async function isAuthEnabled(
  auth: Connection['auth'],
  callOptions: CallOptions,
): Promise<boolean | undefined> {
  try {
    return (await auth.authStatus(callOptions)).enabled
  } catch {
    const rejection = await auth
      .authenticate({ name: '', password: '' }, callOptions)
      .catch((error) => error)
    if (!(rejection instanceof EtcdError) || isTransientFailure(rejection)) return undefined
    return rejection.code !== 'authNotEnabled'
  }
}
