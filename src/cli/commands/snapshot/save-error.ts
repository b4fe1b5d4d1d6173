// This module gives the failures of `snapshot save` the texts and the exit code of etcdctl.

import { ConnectionError } from '../../../connection/errors.js'
import { ExitCode } from '../../../platform/process/exit-codes.js'
import { EtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { type CommandContext, CommandError } from '../../command.js'
import { isFatalError } from '../../runtime/cluster/endpoints.js'

export const rethrowAsNotSaved =
  (ctx: Pick<CommandContext, 'out' | 'signal'>) =>
  async (error: Error): Promise<never> => {
    // A failure of standard output aborts `ctx.signal`, just like Ctrl-C. This empty write throws
    // that failure, so that it is not reported as an interruption.
    await ctx.out.write('')
    if (ctx.signal.aborted) throw saveError('interrupted, nothing was saved', error)
    // Configuration errors, such as an invalid TLS file, output format or discovery domain, keep
    // their own message and exit code, as in every other command.
    const isConnectionFailure =
      error instanceof ConnectionError && error.exitCode === ExitCode.noConnection
    if (isFatalError(error) && !isConnectionFailure) throw error
    throw saveError(streamErrorMessage(error), error)
  }

/**
 * Returns the full gRPC message. Go's client does not convert errors on this stream to etcd's short
 * error texts.
 */
function streamErrorMessage(error: Error): string {
  const { cause } = error
  return error instanceof EtcdError && cause instanceof Error ? cause.message : error.message
}

/** Creates the error for a failed save, which has exit code 5 as in etcdctl. */
export const saveError = (message: string, cause?: unknown): CommandError =>
  new CommandError(message, { code: 'interrupted', cause })
