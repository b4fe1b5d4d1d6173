// This module recognizes the errors that servers send with a generic status code and without a name
// in etcd's API. They arrive as an `RpcError`, and only their text on the wire identifies them.

import { isEtcdError } from '../protocol/etcd/rpc-errors.js'
import { RpcError, Status } from '../protocol/grpc/status.js'
import { UnsupportedError } from './errors.js'

const codesByWireText = new Map<string, 'noPasswordUser' | 'permissionDenied' | 'userNotFound'>([
  ['auth: authentication failed, password was given for no password user', 'noPasswordUser'],
  // Before 3.6, etcd sends these for maintenance calls such as Defragment and Snapshot.
  ['auth: permission denied', 'permissionDenied'],
  ['auth: user not found', 'userNotFound'],
])

export const unnamedErrorCode = (error: unknown) =>
  error instanceof RpcError ? codesByWireText.get(error.details) : undefined

/** Returns whether the server does not implement the request. */
export const isUnsupported = (error: unknown): boolean =>
  error instanceof UnsupportedError ||
  (error instanceof RpcError && error.code === Status.unimplemented)

/** Returns whether a login failed because the user does not exist or has another or no password. */
export const isPasswordRejected = (error: unknown): boolean =>
  isEtcdError(error, 'authFailed') || unnamedErrorCode(error) === 'noPasswordUser'
