// This module supervises the command of `lock`, `put --while`, `env`, `run` and `watch --`. The
// command and the processes that it starts are the job.
//
//   event                       what the supervisor does
//   a signal arrives            It forwards the signal to the command, which decides what to do.
//   the command exits           It returns, and leaves background processes running.
//   it exits after a signal     It passes the signal on to the rest of the job, and waits for that.
//   `termination` is reached    It sends SIGTERM to the whole job, and then SIGKILL.
//
// The caller releases its lock, key or server only after `supervise` has returned.
import { isatty } from 'node:tty'
import {
  type Child,
  type ChildExit,
  type ChildOptions,
  startChild,
} from '../../../platform/process/child-process.js'
import {
  type GroupSignalDetector,
  startGroupSignalDetector,
  terminalSignals,
} from '../../../platform/process/group-signals.js'
import { inheritance } from '../../../platform/process/inheritance.js'
import { ProcessTree } from '../../../platform/process/process-tree.js'
import type { Clock, Timer } from '../../../platform/time/clock.js'
import { pause } from '../../../platform/time/pause.js'
import type { CommandContext, Environment } from '../../command.js'

type SupervisorContext = Pick<
  CommandContext,
  'clock' | 'files' | 'hint' | 'onInterrupt' | 'random' | 'stderr' | 'warning'
>

export interface SuperviseOptions extends Pick<ChildOptions, 'stdin'> {
  /** Called for each signal that this process receives while the job runs. */
  onSignal?(signal: NodeJS.Signals): void
  /** Resolves when the job must end, with the time between SIGTERM and SIGKILL. */
  termination?: Promise<{ graceMs: number }>
}

/** The usual time between SIGTERM and SIGKILL. */
export const defaultGraceMs = 2000

/** The signals with which users, service managers and time limits cancel a job. */
const stopSignals: readonly NodeJS.Signals[] = [...terminalSignals, 'SIGTERM', 'SIGALRM', 'SIGXCPU']

const forwardedSignals: readonly NodeJS.Signals[] = [...stopSignals, 'SIGUSR1', 'SIGUSR2']

/** Under nohup, a hangup concerns neither this process nor the job. */
const isNotIgnored = (signal: NodeJS.Signals): boolean =>
  signal !== 'SIGHUP' || !inheritance().ignoresHangup

/** Runs a command, and returns how it ended. */
export async function supervise(
  ctx: SupervisorContext,
  command: readonly string[],
  env: Environment,
  options: SuperviseOptions,
): Promise<ChildExit> {
  using supervisor = new Supervisor(ctx)
  return await supervisor.run(command, env, options)
}

/** Runs jobs one after the other. They share the detector, which is a process of its own. */
export class Supervisor implements Disposable {
  readonly #ctx: SupervisorContext
  /**
   * Windows has only the events of the console, which reach the whole job too. Sending a signal
   * would kill the command.
   */
  readonly #isWindows = process.platform === 'win32'
  readonly #caughtSignals: readonly NodeJS.Signals[]
  readonly #detector: GroupSignalDetector | undefined

  constructor(ctx: SupervisorContext, startDetector = startGroupSignalDetector) {
    this.#ctx = ctx
    this.#caughtSignals = this.#isWindows
      ? ['SIGINT', 'SIGBREAK']
      : forwardedSignals.filter(isNotIgnored)
    const hasTerminal = ctx.stderr.isTTY === true || [0, 1, 2].some((stream) => isatty(stream))
    this.#detector = hasTerminal && !this.#isWindows ? startDetector() : undefined
  }

  /** Runs a command, and returns how it ended. Signals are caught only during this call. */
  async run(
    command: readonly string[],
    env: Environment,
    { onSignal, termination, ...childOptions }: SuperviseOptions,
  ): Promise<ChildExit> {
    const ctx = this.#ctx
    // A signal that the group has received between two jobs concerns neither of them.
    this.#detector?.reset()
    let job: Job | undefined
    // Catch signals before the child exists, so that none can end this process without the job.
    const stopCatching = ctx.onInterrupt((signal) => {
      onSignal?.(signal)
      if (!this.#isWindows) job?.forward(signal)
    }, this.#caughtSignals)
    try {
      const marker = ctx.random.bytes(8).toString('hex')
      // A job inside another job belongs to both.
      const TSCTL_JOB = env.TSCTL_JOB ? `${env.TSCTL_JOB},${marker}` : marker
      const child = startChild(command, { ...env, TSCTL_JOB }, childOptions)
      const { pid, isRunning } = child
      if (pid === undefined) {
        const exit = await child.exited
        await this.#suggestShell(exit)
        return exit
      }
      const tree = new ProcessTree({ root: { pid, isRunning }, marker, clock: ctx.clock })
      job = new Job(ctx, child, tree, this.#detector)
      return await job.waitForEnd(termination)
    } finally {
      stopCatching()
    }
  }

  /** The hint does not repeat the command line, which may contain a password. */
  async #suggestShell(exit: ChildExit): Promise<void> {
    if (exit.kind !== 'unstarted' || exit.error.code !== 'ENOENT' || !exit.file.includes(' '))
      return
    // A script whose interpreter is missing fails with ENOENT too.
    if (await this.#ctx.files.exists(exit.file).catch(() => false)) return
    const shell = this.#isWindows ? 'cmd /c "COMMAND"' : "sh -c 'COMMAND'"
    const problem = 'the whole argument, with its spaces, was taken as the name of a program'
    this.#ctx.hint(`${problem}; to run a command line, use \`-- ${shell}\``)
  }

  [Symbol.dispose](): void {
    this.#detector?.stop()
  }
}

interface ReceivedSignal {
  readonly signal: NodeJS.Signals
  /**
   * Whether our whole process group has received it, as after Ctrl-C. It is then not sent to that
   * group again, because many programs treat a second SIGINT as a request to exit immediately.
   */
  readonly hasReachedGroup: boolean
}

/** The time that the rest of a job may take to end before the user is told about it. */
const noticeDelayMs = 2000

/** This limit is reached only if a signal was sent to the detector's shell alone. */
const signalDeliveryTimeoutMs = 5000

class Job {
  readonly #ctx: SupervisorContext
  readonly #child: Child
  readonly #tree: ProcessTree
  readonly #detector: GroupSignalDetector | undefined
  /** Set while the detector has reported a signal that our own handler has not yet received. */
  #onLateSignal: (() => void) | undefined
  /** The last signal that has canceled the job. */
  #cancellation: ReceivedSignal | undefined
  /** What the supervisor waits for. In the last phase, it has said that the rest still runs. */
  #phase: 'command' | 'rest' | 'reportedRest' = 'command'
  /** Signals are sent one at a time, so that the job receives them in order. */
  #lastStep: Promise<void> = Promise.resolve()

  constructor(
    ctx: SupervisorContext,
    child: Child,
    tree: ProcessTree,
    detector?: GroupSignalDetector,
  ) {
    this.#ctx = ctx
    this.#child = child
    this.#tree = tree
    this.#detector = detector
  }

  forward(signal: NodeJS.Signals): void {
    const isStop = stopSignals.includes(signal)
    if (isStop) this.#tree.retainMembers()
    void this.#inOrder(async () => {
      const received = { signal, hasReachedGroup: await this.#hasReachedGroup(signal) }
      if (isStop) this.#cancellation = received
      if (this.#phase === 'reportedRest' && isStop) return this.#tree.terminate(defaultGraceMs)
      if (this.#phase !== 'command') return this.#signalRest(received)
      // Record the descendants while the command is still their parent.
      await this.#tree.scan()
      if (!received.hasReachedGroup) this.#child.kill(signal)
    })
  }

  async waitForEnd(termination: SuperviseOptions['termination']): Promise<ChildExit> {
    const scanTimer = scanPeriodically(this.#tree, this.#ctx.clock)
    const ended = new AbortController()
    let terminated: Promise<void> | undefined
    void termination?.then(({ graceMs }) => {
      if (ended.signal.aborted) return
      terminated = this.#tree.terminate(graceMs).finally(() => ended.abort())
    })
    const exit = await this.#child.exited
    scanTimer.cancel()
    await this.#waitForGroupSignal()
    const isInterrupted = this.#cancellation !== undefined || exit.kind === 'signal'
    if (isInterrupted && terminated === undefined) await this.#endRest(ended.signal)
    ended.abort()
    await terminated
    return exit
  }

  async #hasReachedGroup(signal: NodeJS.Signals): Promise<boolean> {
    if (this.#detector === undefined || !terminalSignals.includes(signal)) return false
    if (this.#onLateSignal === undefined) return (await this.#detector.wasSignaled()) ?? true
    this.#onLateSignal()
    return true
  }

  /**
   * Waits until our handler has received a signal for the whole group, if that has ended the
   * command. The runtime may report the exit first, because any of its threads can take a signal.
   */
  async #waitForGroupSignal(): Promise<void> {
    await pause(this.#ctx, 0)
    let delivered: Promise<void> | undefined
    await this.#inOrder(async () => {
      if (this.#cancellation !== undefined || !(await this.#detector?.wasSignaled())) return
      delivered = new Promise((resolve) => {
        const finish = (): void => {
          this.#onLateSignal = undefined
          timer.cancel()
          resolve()
        }
        const timer = this.#ctx.clock.after(signalDeliveryTimeoutMs, finish)
        this.#onLateSignal = finish
      })
    })
    await delivered
    await this.#lastStep
  }

  /** Signals the processes that have outlived the command, and waits for them. */
  async #endRest(signal: AbortSignal): Promise<void> {
    this.#tree.retainMembers()
    await this.#inOrder(() => {
      this.#phase = 'rest'
      return this.#signalRest(this.#cancellation ?? { signal: 'SIGTERM', hasReachedGroup: false })
    })
    const noticeTimer = this.#ctx.clock.after(noticeDelayMs, () => void this.#reportRest())
    await this.#tree.waitUntilEmpty(signal)
    noticeTimer.cancel()
  }

  #signalRest({ signal, hasReachedGroup }: ReceivedSignal): Promise<void> {
    return this.#tree.signal(signal, ({ isInOwnGroup }) => !(hasReachedGroup && isInOwnGroup))
  }

  async #reportRest(): Promise<void> {
    const pids = (await this.#tree.scan()).map(({ pid }) => pid)
    if (pids.length === 0) return
    this.#phase = 'reportedRest'
    this.#ctx.warning(
      `waiting for the processes that the command left running (PID ${pids.join(', ')}); ` +
        'press Ctrl-C or send SIGTERM to kill them',
    )
  }

  #inOrder(step: () => Promise<void>): Promise<void> {
    this.#lastStep = this.#lastStep.then(step)
    return this.#lastStep
  }
}

const scanIntervalMinMs = 1000

/** With many processes, scans are less frequent, so that they take at most this share of time. */
const scanShareMax = 0.01

/**
 * Keeps the tree up to date, because a signal for the whole group can end the command before its
 * descendants have been recorded.
 */
function scanPeriodically(tree: ProcessTree, clock: Clock): Timer {
  let isCanceled = false
  const scan = async (): Promise<void> => {
    const startMs = clock.now()
    await tree.scan()
    const delayMs = Math.max(scanIntervalMinMs, (clock.now() - startMs) / scanShareMax)
    if (!isCanceled) timer = clock.after(delayMs, () => void scan())
  }
  let timer = clock.after(scanIntervalMinMs, () => void scan())
  return {
    cancel() {
      isCanceled = true
      timer.cancel()
    },
  }
}
