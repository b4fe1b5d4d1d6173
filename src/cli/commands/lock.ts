// `tsctl lock <lockname> [command args…]` holds a distributed lock until it receives a signal, or
// while a command runs. The lock is a key under the lock name, attached to a lease that is kept
// alive. It is compatible with the locks of etcdctl and of the Go client.

import { createMutex, type Mutex } from '../../connection/concurrency/lease-queue.js'
import {
  defaultSessionTtlSeconds,
  openSession,
  type Session,
} from '../../connection/concurrency/session.js'
import type { Connection } from '../../connection/connect.js'
import type { Child, ChildExit } from '../../platform/child-process.js'
import { ExitCode } from '../../platform/exit-codes.js'
import { parseSafeInt } from '../framework/arguments/flag-values.js'
import { durationToSeconds } from '../framework/arguments/ttl-argument.js'
import {
  argToBytes,
  bytesToArg,
  type CommandContext,
  CommandError,
  defineCommand,
  goQuote,
  UsageError,
} from '../framework/command.js'
import {
  createSessionErrorReporter,
  reportOutages,
  scheduleWaitingNotice,
} from '../framework/hints/waiting-notice.js'
import { describeChildFailure, startWithSignals } from '../framework/process/child-process.js'
import {
  catchInterrupts,
  type InterruptHandler,
  waitForAbort,
} from '../framework/process/interrupts.js'

export interface LockOptions {
  name: string
  /**
   * The command to run while the lock is held. If empty, the lock is held until a signal arrives.
   */
  command: readonly string[]
  /** The value of --ttl. Zero or a negative value selects `defaultSessionTtlSeconds`. */
  ttlSeconds: number
}

export const lockCommand = defineCommand({
  declareArgs: (command) =>
    command
      .argument('<lockname>')
      .argument('[exec-command arg1 arg2 ...]')
      .option(
        '--ttl <int>',
        'time until the lock is freed if its holder dies: seconds, or 30s, 5m',
        (text) => parseSafeInt(durationToSeconds(text)),
        10,
      ),
  options: parseLockOptions,
  async run(ctx, options) {
    const { name, command, ttlSeconds } = options
    const connection = await ctx.connect()
    using _outages = reportOutages(ctx, connection)
    if (ttlSeconds <= 0) {
      ctx.warn(
        `--ttl=${ttlSeconds} is not positive, ` +
          `so the default of ${defaultSessionTtlSeconds} seconds is used\n`,
      )
    }
    const session = await openSession(
      connection,
      ttlSeconds > 0 ? ttlSeconds : defaultSessionTtlSeconds,
      { onError: createSessionErrorReporter(ctx, 'the lock') },
    )
    const interrupts = catchInterrupts(ctx)
    const mutex = createMutex(connection, session, argToBytes(name))
    const lockState = { connection, session, mutex, interrupts }
    const cancelWaitingNotice = scheduleWaitingNotice(ctx, `waiting for the lock ${goQuote(name)}`)
    const onKeyGone = command.length > 0 ? () => void handleMissingKey(ctx, lockState) : undefined
    try {
      const header = await unlockOnFailure(ctx, lockState, () =>
        mutex.lock(interrupts.signal, onKeyGone),
      ).finally(cancelWaitingNotice)
      const revision = header?.revision ?? '0'
      if (command.length > 0) await runLocked(ctx, lockState, { command, revision })
      else await holdLock(ctx, lockState)
    } finally {
      interrupts.stop()
      await session.close()
    }
  },
})

export function parseLockOptions({ ttl }: { ttl: number }, args: readonly string[]): LockOptions {
  const [name, ...command] = args
  if (name === undefined) {
    throw new UsageError('lock takes a lock name argument and an optional command to execute')
  }
  return { name, command, ttlSeconds: ttl }
}

interface LockState {
  connection: Connection
  session: Session
  mutex: Mutex
  interrupts: InterruptHandler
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
    if (!session.lost.aborted)
      await mutex.unlock(ctx.startCommandTimeout()()).catch(() => undefined)
    throw error
  }
}

/**
 * A command may delete $ETCD_LOCK_KEY to release the lock early, so a missing key ends the command
 * only if the lease is gone too. If that cannot be determined, the next renewal decides.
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
    ctx.warn(
      "Warning: the lock's key is gone, " +
        'so another client can take the lock while the command is still running\n',
    )
}

async function holdLock(ctx: CommandContext, lockState: LockState): Promise<void> {
  const { connection, session, mutex, interrupts } = lockState
  await unlockOnFailure(ctx, lockState, async () => {
    const response = await connection.kv.range({ key: mutex.key })
    if (response.kvs.length === 0)
      throw new CommandError('lock lost on init', { exitCode: ExitCode.failure })
    await ctx.print({ kind: 'get', response })
  })
  await waitForAbort(interrupts.signal, session.lost)
  if (!interrupts.signal.aborted) throw sessionExpiredError()
  await mutex.unlock(ctx.startCommandTimeout()())
}

async function runLocked(
  ctx: CommandContext,
  { session, mutex }: LockState,
  { command, revision }: { command: readonly string[]; revision: string },
): Promise<void> {
  // As in etcdctl, an existing environment variable takes precedence.
  const env = { ETCD_LOCK_KEY: bytesToArg(mutex.key), ETCD_LOCK_REV: revision, ...ctx.env }
  const exitStatus = await waitForChild(ctx, startWithSignals(ctx, command, env), session)
  if (session.lost.aborted) throw sessionExpiredError()
  const unlockPromise = mutex.unlock(ctx.startCommandTimeout()())
  const failure = describeChildFailure(exitStatus)
  if (failure === undefined) return unlockPromise
  await unlockPromise.catch(() => undefined)
  throw new CommandError(failure, { exitCode: exitCodeOf(exitStatus) })
}

/** The time between SIGTERM and SIGKILL for the child process after the lock is lost. */
const graceMs = 2000

/**
 * Waits for the child to exit. If the session is lost first, the child and its descendants are
 * terminated, because another client may now hold the lock.
 */
async function waitForChild(
  ctx: CommandContext,
  child: Child,
  { lost }: Session,
): Promise<ChildExit> {
  const childExited = new AbortController()
  const exitStatus = child.exited.finally(() => childExited.abort())
  await waitForAbort(childExited.signal, lost)
  if (lost.aborted) await child.endTree({ clock: ctx.clock, graceMs })
  return exitStatus
}

/**
 * Returns the exit code for a failed child process: its own code, 255 if a signal killed it, or 1
 * if it could not be started.
 */
function exitCodeOf(exitStatus: ChildExit): number {
  if (exitStatus.kind === 'exit') return exitStatus.code
  return exitStatus.kind === 'signal' ? 255 : ExitCode.failure
}

const sessionExpiredError = (): CommandError =>
  new CommandError('session expired', { exitCode: ExitCode.failure })
