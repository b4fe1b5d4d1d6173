// This module validates arguments that are sent as protobuf strings. Keys may be any bytes, but
// user names, role names and passwords must be valid UTF-8. An invalid argument is rejected here,
// because encoding it would silently send a different name.

import { UsageError } from '../../errors.js'

/** Returns `arg`, or throws etcdctl's marshaling error if it is not valid UTF-8. */
export function requireUtf8(arg: string): string {
  if (!/[\ud800-\udfff]/u.test(arg)) return arg
  const message = 'grpc: error while marshaling: string field contains invalid UTF-8'
  throw new UsageError(`rpc error: code = Internal desc = ${message}`, 'failure')
}

/**
 * Returns the command's only positional argument, a name. Throws `usageMessage` unless there is
 * exactly one.
 */
export const requireNameArg = (args: readonly string[], usageMessage: string): string =>
  requireUtf8(requireOneArg(args, usageMessage))

/** Returns the only positional argument. Throws `usageMessage` unless there is exactly one. */
export function requireOneArg(args: readonly string[], usageMessage: string): string {
  const [arg, ...rest] = args
  if (arg === undefined || rest.length > 0) throw new UsageError(usageMessage)
  return arg
}
