// A login that was given for endpoints with TLS is not sent over TCP without TLS. The user has not
// chosen that: a member advertises such a URL, or it is that of a second cluster.

import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import type { ConnectOptions } from '../connection.js'
import { parseEndpoints } from '../endpoints.js'

/** Returns whether the connection must leave out its password and its token. */
export function withholdsLogin(options: ConnectOptions): boolean {
  const { endpoints, loginEndpoints, tls, user, token } = options
  if (loginEndpoints === undefined || (user ?? token) === undefined) return false
  if (endpoints.every((endpoint) => loginEndpoints.includes(endpoint))) return false
  const { addresses, secure } = parseEndpoints(endpoints, tls)
  return !secure && addresses.some((address) => !('path' in address))
}

/** The server needs the login that `withholdsLogin()` has left out. */
export class LoginWithheldError extends EtcdError {
  constructor(endpoints: readonly string[]) {
    const problem = `${endpoints.join(',')} needs a login but has no TLS, so the login was not sent`
    const advice = 'to log in without TLS, name that URL in --endpoints or in a context'
    super('userEmpty', { message: `${problem}; ${advice}` })
  }
}
