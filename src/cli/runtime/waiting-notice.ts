// This module prints the notices of a command that waits, because a silent command looks hung: what
// it is waiting for, when it cannot reach its cluster, and when it cannot keep its lease or key.
import type { SessionErrorListener, SessionTask } from '../../connection/concurrency/session.js'
import type { Connection } from '../../connection/connection.js'
import { isTransientFailure } from '../../connection/failure-rules.js'
import type { Log } from '../../platform/log.js'
import type { CommandContext } from '../command.js'
import { checkNoKeys, mayReportNoKeys } from './guards/no-keys.js'
import type { NoKeys } from './outcome.js'

export const noticeDelayMs = 400

/** Schedules the notice for a person, and returns a function that cancels it. */
export function scheduleWaitingNotice(
  ctx: Pick<CommandContext, 'clock' | 'audience' | 'hint'>,
  message: string,
): () => void {
  if (!ctx.audience.gets('remedy')) return () => undefined
  const timer = ctx.clock.after(noticeDelayMs, () => ctx.hint(`${message}; press Ctrl-C to cancel`))
  return () => timer.cancel()
}

/**
 * Prepares the notice of a command that may have to wait for another client. Its delay begins with
 * `schedule`, so that a slow cluster does not cause it.
 */
export function createQueueNotice(
  ctx: Pick<CommandContext, 'clock' | 'audience' | 'hint'>,
  message: string,
): { schedule(): void; cancel(): void } {
  let cancel: (() => void) | undefined
  return {
    schedule() {
      cancel = scheduleWaitingNotice(ctx, message)
    },
    cancel: () => cancel?.(),
  }
}

/** A command that has seen its key or has ended by this time makes no request for a hint. */
const silenceMs = 1000

interface NoKeysHint extends AsyncDisposable {
  /**
   * Skips the delay for a key that looks like a directory, once the command has found it missing.
   * Under --strict the delay stays, because an earlier check would refuse a command that sees its
   * key in the meantime.
   */
  checkDirectoryNow(): void
}

/**
 * Calls `checkNoKeys` if the command `isSilent` after a while. Disposing cancels that, but
 * --strict then checks at once, so that the exit code does not depend on the command's timeout.
 */
export function scheduleNoKeysHint(
  ctx: CommandContext,
  options: NoKeys,
  isSilent: () => boolean,
): NoKeysHint {
  const { key, end, hasRangeFlag } = options
  const expectsKeysBelow =
    key.endsWith('/') && end === undefined && !hasRangeFlag && ctx.audience.gets('screenDetail')
  const mayExplain = mayReportNoKeys(ctx, options)
  let explanation: Promise<void> | undefined
  function explain(): Promise<void> | undefined {
    if (!isSilent() || !mayExplain || ctx.signal.aborted) return explanation
    // Under --strict, a mistake ends the command through `ctx.signal`.
    explanation ??= checkNoKeys(ctx, { ...options, expectsKeysBelow }).catch(() => undefined)
    return explanation
  }
  const timer = mayExplain ? ctx.clock.after(silenceMs, () => void explain()) : undefined
  return {
    checkDirectoryNow() {
      if (expectsKeysBelow && !ctx.isStrict) void explain()
    },
    async [Symbol.asyncDispose]() {
      timer?.cancel()
      if (ctx.isStrict) await explain()
    },
  }
}

const checkIntervalMs = 1000

/** A quick restart or a change of leader is over before this many checks, and is not reported. */
const checksBeforeNotice = 3

/** A stream that cannot be established fails again within this time. */
const streamRetryMs = 2000

type WatchedConnection = Pick<Connection, 'lastConnectError' | 'lastStreamFailure'>

/** Prints the outages of a connection until the result is disposed. */
export const reportOutages = (
  { clock, warning, hint }: Pick<CommandContext, 'clock' | 'warning' | 'hint'>,
  connection: WatchedConnection,
  clusterName = 'the cluster',
): Disposable =>
  observeOutages(clock, connection, {
    onCause: (cause) => warning(`${clusterName} is unavailable, retrying: ${cause.message}`),
    onEnd: () => hint(`reconnected to ${clusterName}`),
  })

/** Logs the outages of a connection until the result is disposed. */
export const logOutages = (
  { clock, log }: Pick<CommandContext, 'clock'> & { log: Log },
  connection: WatchedConnection,
  clusterName = 'the cluster',
): Disposable =>
  observeOutages(clock, connection, {
    onCause: (cause) =>
      log.warn(`${clusterName} is unavailable; retrying`, { error: cause.message }),
    onEnd: () => log.info(`reconnected to ${clusterName}`),
  })

interface Outage {
  readonly startMs: number
  checkCount: number
  /** How many checks have found each cause, by its message. */
  readonly causeCounts: Map<string, number>
  readonly reportedCauses: Set<string>
}

/** Calls `onCause` once for each lasting cause of an outage, even if the causes alternate. */
function observeOutages(
  clock: CommandContext['clock'],
  connection: WatchedConnection,
  { onCause, onEnd }: { onCause(cause: Error): void; onEnd(): void },
): Disposable {
  let outage: Outage | undefined
  const timer = clock.every(checkIntervalMs, () => {
    const { lastConnectError, lastStreamFailure: failure } = connection
    const isFailing = failure !== undefined && clock.now() - failure.atMs < streamRetryMs
    const cause = lastConnectError ?? (isFailing ? failure.error : undefined)
    if (cause === undefined) {
      if (outage?.reportedCauses.size) onEnd()
      outage = undefined
      return
    }
    const failedAtMs = isFailing ? failure.atMs : clock.now()
    outage ??= {
      startMs: failedAtMs,
      checkCount: 0,
      causeCounts: new Map(),
      reportedCauses: new Set(),
    }
    const { causeCounts, reportedCauses } = outage
    const causeCount = (causeCounts.get(cause.message) ?? 0) + 1
    causeCounts.set(cause.message, causeCount)
    const count = reportedCauses.size === 0 ? ++outage.checkCount : causeCount
    if (count < checksBeforeNotice || reportedCauses.has(cause.message)) return
    // Several streams may each fail once within a short time, and continue on another member.
    if (lastConnectError === undefined && failedAtMs - outage.startMs < streamRetryMs) return
    reportedCauses.add(cause.message)
    onCause(cause)
  })
  return { [Symbol.dispose]: () => timer.cancel() }
}

const taskDescriptions: Record<SessionTask, string> = {
  renewal: 'renew the lease',
  keyCheck: 'check that the key still exists',
}

const taskRisks: Record<SessionTask, (claim: string) => string> = {
  renewal: (claim) => `${claim} is lost when it expires`,
  keyCheck: (claim) => `a loss of ${claim} may go unnoticed`,
}

/**
 * Returns a listener that prints the errors that waiting does not resolve, such as a rejected
 * login. It does not repeat an error, and leaves the transient ones to `reportOutages`.
 * `claim` names what depends on the lease, so that the warning can say what is at risk.
 */
export function createSessionErrorReporter(
  { warning }: Pick<CommandContext, 'warning'>,
  claim?: 'leadership' | 'the key' | 'the lock',
): SessionErrorListener {
  const lastMessages = new Map<SessionTask, string>()
  return (error, task) => {
    if (!(error instanceof Error) || isTransientFailure(error)) return
    if (lastMessages.get(task) === error.message) return
    lastMessages.set(task, error.message)
    const risk = claim === undefined ? '' : ` (${taskRisks[task](claim)})`
    warning(`Warning: cannot ${taskDescriptions[task]}${risk}, retrying: ${error.message}`)
  }
}

/** Explains the loss of a lease that was unconfirmed after a jump of the clock. */
export function warnOfClockJump({ warning }: Pick<CommandContext, 'warning'>): void {
  warning('the machine slept or its clock was set forward, and etcd did not confirm the lease')
}

/** Explains the end of a lease that no renewal has reached in time, so that it may still exist. */
export function warnOfUnconfirmedEnd(
  { warning }: Pick<CommandContext, 'warning'>,
  cause: unknown,
): void {
  const reason = cause instanceof Error ? cause.message : 'no response arrived in time'
  warning(`the lease could not be renewed, and no server has confirmed its end: ${reason}`)
}
