// `tsctl lock <lockname> [command args…]` holds a distributed lock until it receives a signal, or
// while a command runs. The lock is a key under the lock name, attached to a lease that is kept
// alive. It is compatible with the locks of etcdctl and of the Go client.

import { waitForLogin } from '../../connection/auth/login.js'
import {
  createMutex,
  LockTimeout,
  type Mutex,
  type WaitLimit,
} from '../../connection/concurrency/lease-queue.js'
import {
  defaultSessionTtlSeconds,
  revokeLease,
  type TimedSession,
} from '../../connection/concurrency/session.js'
import type { Connection } from '../../connection/connect.js'
import { ContextError } from '../../platform/abort/context-error.js'
import type { ChildExit } from '../../platform/process/child-process.js'
import { ExitCode } from '../../platform/process/exit-codes.js'
import {
  argToBytes,
  bytesToArg,
  type CommandContext,
  CommandError,
  CommandExit,
  defineCommand,
  etcdctl,
  goQuote,
  UsageError,
} from '../command.js'
import {
  anyText,
  parseSafeInt,
  parseShortDurationMs,
} from '../command-line/arguments/flag-values.js'
import { durationToSeconds } from '../command-line/arguments/ttl-argument.js'
import { describeChildFailure } from '../runtime/process/child-process.js'
import { type InterruptHandler, waitForAbort } from '../runtime/process/interrupts.js'
import { supervise } from '../runtime/process/supervisor.js'
import { createQueueNotice, reportOutages } from '../runtime/waiting-notice.js'
import { watchForLoss } from './lock/loss.js'
import { withQueuedSession } from './lock/queued-session.js'

export interface LockOptions {
  name: string
  /**
   * The command to run while the lock is held. If empty, the lock is held until a signal arrives.
   */
  command: readonly string[]
  /** The value of --ttl. Zero or a negative value selects `defaultSessionTtlSeconds`. */
  ttlSeconds: number
  /** The value of --wait, or undefined to wait without a limit. */
  waitMs: number | undefined
  /** The value of --stdin: whether the command gets the standard input of tsctl. */
  passesStdin: boolean | undefined
}

export const lockCommand = defineCommand({
  origin: etcdctl('ttl'),
  declareArgs: (command) =>
    command
      .argument('<lockname>', anyText)
      .argument('[exec-command arg1 arg2 ...]', 'childCommand')
      .option(
        '--ttl <int>',
        'time until the lock is freed if its holder dies: seconds, or 30s, 5m',
        (text) => parseSafeInt(durationToSeconds(text)),
        10,
      )
      .option(
        '--wait <duration>',
        'exit with 7 if the lock is not free within this time; 0 tries once',
        parseShortDurationMs,
      )
      .option('--stdin', 'pass standard input to the command; --stdin=false gives it none'),
  options: parseLockOptions,
  effect: 'acquire',
  outcome: { kind: 'get' },
  isLongRunning: true,
  async run(ctx, options) {
    const { name, command, ttlSeconds, waitMs } = options
    // Without --wait, the login has only the dial timeout, as in etcdctl.
    const connection = await ctx.connect(waitMs ? { logsInLazily: true } : undefined)
    using _outages = reportOutages(ctx, connection)
    const { dialTimeoutMs } = ctx.globals
    const remainingMs = waitMs && (await waitForLogin(connection, { waitMs, dialTimeoutMs }))
    const getLimit = startWaitLimit(ctx, remainingMs)
    if (ttlSeconds <= 0) {
      ctx.mistake(
        `--ttl=${ttlSeconds} is not positive, ` +
          `so the default of ${defaultSessionTtlSeconds} seconds is used`,
      )
    }
    const sessionOptions = {
      connection,
      ttlSeconds: ttlSeconds > 0 ? ttlSeconds : defaultSessionTtlSeconds,
      claim: 'the lock',
      getDeadlineMs: () => getLimit()?.joinTimeoutMs,
    } as const
    await withQueuedSession(ctx, sessionOptions, async (session, interrupts) => {
      const mutex = createMutex(connection, session, argToBytes(name))
      const lockState = { connection, session, mutex, interrupts }
      const revision = await acquire(ctx, lockState, { ...options, limit: getLimit() })
      if (command.length > 0) await runLocked(ctx, lockState, { ...options, revision })
      else await holdLock(ctx, lockState)
    })
  },
})

interface LockFlags {
  ttl: number
  wait?: number | undefined
  stdin?: boolean | undefined
}

export function parseLockOptions(
  { ttl, wait: waitMs, stdin: passesStdin }: LockFlags,
  args: readonly string[],
): LockOptions {
  const [name, ...command] = args
  if (name === undefined) {
    throw new UsageError('lock takes a lock name argument and an optional command to execute')
  }
  if (waitMs !== undefined && waitMs < 0) throw new UsageError('--wait must not be negative')
  if (passesStdin && command.length === 0) throw new UsageError('--stdin needs a command')
  return { name, command, ttlSeconds: ttl, waitMs, passesStdin }
}

/**
 * Starts the time of --wait, and returns a function that gives the current limit. However short
 * that time is, the cluster has --command-timeout to say whether the lock is free.
 */
function startWaitLimit(
  { clock, globals }: CommandContext,
  waitMs: number | undefined,
): () => WaitLimit | undefined {
  if (waitMs === undefined) return () => undefined
  const startMs = clock.now()
  const joinEndMs = startMs + Math.max(waitMs, globals.commandTimeoutMs)
  return () => ({ endMs: startMs + waitMs, joinTimeoutMs: Math.max(0, joinEndMs - clock.now()) })
}

interface LockState {
  connection: Connection
  session: TimedSession
  mutex: Mutex
  interrupts: InterruptHandler
}

/** Waits for the lock, and returns the revision at which it was obtained. */
async function acquire(
  ctx: CommandContext,
  lockState: LockState,
  { name, command, waitMs = 0, limit }: LockOptions & { limit: WaitLimit | undefined },
): Promise<string> {
  const { connection, session, mutex, interrupts } = lockState
  const survivesDeletion = command.length > 0 && allowsEarlyRelease(ctx)
  const onKeyGone = survivesDeletion ? () => void handleMissingKey(ctx, lockState) : undefined
  const notice = createQueueNotice(ctx, `waiting for the lock ${goQuote(name)}`)
  const lock = async (): Promise<string> => {
    const lockOptions = { onKeyGone, onBlocked: notice.schedule, limit }
    const header = await mutex.lock(interrupts.signal, lockOptions).finally(notice.cancel)
    // A signal that arrived together with the lock would not reach the command.
    if (interrupts.signal.aborted) throw new ContextError('canceled')
    return header?.revision ?? '0'
  }
  if (limit === undefined) return unlockOnFailure(ctx, lockState, lock)
  try {
    return await lock()
  } catch (error) {
    // Revoking the lease deletes the key too, even if its write is still under way.
    await session.close()
    const revoked = revokeLease(connection, session.leaseId, ctx.commandTimeout())
    if (!(error instanceof LockTimeout)) {
      await revoked.catch(() => undefined)
      throw error
    }
    // If the cluster does not respond, the lock may be free, so that failure is reported instead.
    await revoked
    const state = waitMs === 0 ? 'is held' : `is still held after ${waitMs / 1000}s`
    throw new CommandError(`the lock ${goQuote(name)} ${state}`, { code: 'conditionNotMet' })
  }
}

/**
 * Runs `work` and releases the lock if `work` fails. If the release fails too, the lock key is
 * deleted when its lease ends.
 */
async function unlockOnFailure<T>(
  ctx: CommandContext,
  { mutex, session }: LockState,
  work: () => Promise<T>,
): Promise<T> {
  try {
    return await work()
  } catch (error) {
    if (!session.lost.aborted) await mutex.unlock(ctx.commandTimeout()).catch(() => undefined)
    throw error
  }
}

/** In etcdctl, a command may delete $ETCD_LOCK_KEY to release the lock early. */
const allowsEarlyRelease = ({ isDropIn }: CommandContext): boolean => isDropIn

/**
 * Ends the command only if the lease is gone too. If that cannot be determined, the next renewal
 * decides.
 */
async function handleMissingKey(
  ctx: CommandContext,
  { connection, session }: LockState,
): Promise<void> {
  const lease = await connection.lease
    .leaseTimeToLive({ ID: session.leaseId }, { signal: session.lost })
    .catch(() => undefined)
  if (lease?.TTL === '-1') session.abandon(sessionExpiredError())
  if (!session.lost.aborted)
    ctx.warning(
      "Warning: the lock's key is gone, " +
        'so another client can take the lock while the command is still running',
    )
}

async function holdLock(ctx: CommandContext, lockState: LockState): Promise<void> {
  const { connection, session, mutex, interrupts } = lockState
  await unlockOnFailure(ctx, lockState, async () => {
    const response = await connection.kv
      .range({ key: mutex.key }, { signal: session.lost })
      .catch((error: unknown) => {
        throw session.lost.aborted ? sessionExpiredError() : error
      })
    if (response.kvs.length === 0) throw new CommandError('lock lost on init')
    if (!(await session.confirm())) throw sessionExpiredError()
    await ctx.out.print({ kind: 'get', response })
  })
  await waitForAbort(interrupts.signal, session.lost)
  if (!interrupts.signal.aborted) throw sessionExpiredError()
  await mutex.unlock(ctx.commandTimeout())
}

async function runLocked(
  ctx: CommandContext,
  { session, mutex }: LockState,
  { command, passesStdin, revision }: LockOptions & { revision: string },
): Promise<void> {
  // As in etcdctl, an existing environment variable takes precedence.
  const env = { ETCD_LOCK_KEY: bytesToArg(mutex.key), ETCD_LOCK_REV: revision, ...ctx.env }
  using loss = watchForLoss(session, ctx.clock)
  if (loss.isDetected) throw sessionExpiredError()
  // etcdctl gives the command no input.
  const stdin = (passesStdin ?? !ctx.isDropIn) ? ctx.input.forChild : 'ignore'
  const exitStatus = await supervise(ctx, command, env, { stdin, termination: loss.detected })
  if (loss.isDetected) {
    const cause = session.lost.aborted
      ? 'the lock was lost (its lease ended, or its key was deleted)'
      : 'the lock could not be renewed'
    ctx.warning(`${cause}, so the command was terminated`)
  }
  // If the machine slept, the command may have finished without the lock.
  if (loss.isDetected || !(await session.confirm())) throw sessionExpiredError()
  const unlockPromise = mutex.unlock(ctx.commandTimeout())
  const failure = describeChildFailure(exitStatus)
  if (failure === undefined) {
    const { wasMissing } = await unlockPromise.catch((error: unknown) => {
      ctx.warning(
        'the command has succeeded, but the lock may stay held until its --ttl has passed',
      )
      throw error
    })
    // The command may have ended before the watch could report the deletion of the key.
    if (wasMissing && !allowsEarlyRelease(ctx)) throw sessionExpiredError()
    return
  }
  await unlockPromise.catch(() => undefined)
  throw new CommandExit(exitCodeOf(exitStatus), { message: failure })
}

/**
 * Returns the exit code for a failed child process: its own code, 255 if a signal killed it, or 1
 * if it could not be started.
 */
function exitCodeOf(exitStatus: ChildExit): number {
  if (exitStatus.kind === 'exit') return exitStatus.code
  return exitStatus.kind === 'signal' ? 255 : ExitCode.failure
}

const sessionExpiredError = (): CommandError => new CommandError('session expired')
