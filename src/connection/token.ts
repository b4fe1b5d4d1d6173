// This module exchanges a user name and password for an auth token, which is then sent with every
// call. It is loaded only when there is a user. A cluster without authentication is not an error:
// calls are then sent without a token.
import { AuthenticateRequest, AuthenticateResponse } from '../protocol/etcd/gen/rpc.js'
import { etcdErrorCode } from '../protocol/etcd/rpc-errors.js'
import { RpcError } from '../protocol/grpc/status.js'

export interface User {
  name: string
  password: string
}

/**
 * Sends one encoded request. The implementation applies the timeout, and the caller of
 * `authenticate` converts errors.
 */
export type SendRequest = (path: string, request: Uint8Array) => Promise<Buffer>

/** Returns a token, or undefined if authentication is not enabled. */
export async function authenticate(user: User, send: SendRequest): Promise<string | undefined> {
  const request = AuthenticateRequest.encode({ name: user.name, password: user.password }).finish()
  try {
    const response = await send('/etcdserverpb.Auth/Authenticate', request)
    return AuthenticateResponse.decode(response).token
  } catch (error) {
    const code = error instanceof RpcError ? etcdErrorCode(error.details) : undefined
    if (code === 'authNotEnabled') return undefined
    throw error
  }
}
