// This module finds the remedy for the error that has ended a command, in `errorRemedies`.

import { failedCallOf, serverMessageOf } from '../../../connection/errors.js'
import {
  causeChain,
  clusterOf,
  hasErrorCode,
  OperatingError,
} from '../../../platform/operating-error.js'
import { waitAtMost } from '../../../platform/time/pause.js'
import { etcdErrorCode } from '../../../protocol/etcd/rpc-errors.js'
import type { CommandContext } from '../../command.js'
import { contextForCluster } from '../../runtime/cluster/cluster-context.js'
import { memberTimeoutMs } from '../../runtime/cluster/member-timeout.js'
import { commandArgs } from '../../runtime/suggested/command-args.js'
import { formatSuggestedCommand } from '../../runtime/suggested/suggested-command.js'
import { errorRemedies, findSizeRemedy } from './error-remedies.js'
import type { FailedCommand, Failure, Remedy } from './remedy.js'

/** The cluster has just responded, so a request that takes longer is not worth the wait. */
const requestTimeout = { timeoutMs: 1000, ignoresCommandTimeout: true }

/** A lookup of the members needs their list, a login at each, and their statuses. */
const requestsMax = 4

/** Returns undefined if the error needs no remedy, or has its own hint. */
export async function findRemedy(
  thrown: Error,
  ownCtx: CommandContext,
  command: FailedCommand,
): Promise<Remedy | undefined> {
  const chain = causeChain(thrown)
  if (chain.some((it) => it instanceof OperatingError && it.hint !== undefined)) return undefined
  const error = chain.find((it) => codeOf(it) !== undefined)
  const code = error && codeOf(error)
  if (error === undefined || code === undefined) return chain.map(findSizeRemedy).find(Boolean)
  const entry = errorRemedies[code]
  if (!('text' in entry)) return undefined

  // The error of a source already names its newest revision.
  if (code === 'futureRevision' && hasErrorCode(thrown, 'invalidSource')) return undefined

  const cluster = clusterOf(thrown)
  const ctx = cluster === undefined ? ownCtx : await contextForCluster(ownCtx, cluster)
  const call = failedCallOf(error)
  const deadlineMs = memberTimeoutMs(ctx, requestTimeout)
  const failure: Failure = {
    error,
    command,
    ctx,
    call: call && { method: call.path.replace(/.*\//, ''), request: call.request },
    callOptions: { deadlineMs },
    format: (...args) => formatSuggestedCommand(commandArgs(...args), ctx),
  }
  const lookup = Promise.resolve(failure)
    .then(entry.refine ?? (() => undefined))
    .catch(() => undefined)
  const refined = await waitAtMost(lookup, { clock: ctx.clock, ms: requestsMax * deadlineMs })
  return (
    refined ?? { text: entry.text, command: entry.args && formatSuggestedCommand(entry.args, ctx) }
  )
}

/**
 * The client also raises some of the named errors with a message of its own, such as that of a lost
 * lock. Those have no name here, because the remedy for the server's error does not fit them.
 */
const codeOf = (error: Error) => etcdErrorCode(serverMessageOf(error) ?? error.message)
