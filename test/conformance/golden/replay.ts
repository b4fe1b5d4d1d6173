// This module replays a recorded case, including its setup and the steps performed while it ran.
//
// Where the recording slept, the replay waits for the condition behind the sleep: the server's
// first response to a client that prints nothing, the output of the previous step, or all expected
// lines before a signal.

import { bytesToArg } from '../../../src/cli/command.js'
import { systemClock } from '../../../src/platform/time/clock.js'
import { startResponseCountingProxy } from '../../support/network/response-counting-proxy.js'
import type { GoldenClient, RunningClient } from './clients.js'
import type { Command, GoldenCase, Outcome, Step } from './recording.js'
import { fromPythonPattern } from './text.js'

/** The state that the cases of one group share. */
export interface ReplayContext {
  client: GoldenClient
  /** The client that runs setup commands. */
  hands: GoldenClient
  server: 'etcd' | 'bundled'
  /** Maps each recorded address to the address used in this run. */
  addresses: ReadonlyMap<string, string>
  /** The values of the {{NAME}} placeholders. */
  captured: Map<string, string>
  cwd: string
  /** Waits for the effect of a case that would print its output only after half a minute. */
  effect?: () => Promise<void>
}

/** The longest wait for an expected event. */
const timeoutMs = 60_000

export async function runCase(testCase: GoldenCase, context: ReplayContext): Promise<Outcome> {
  const setupContext = { ...context, client: context.hands }
  for (const command of testCase.setup) {
    await runCommand(
      Array.isArray(command) ? { argv: command } : (command as Command),
      testCase,
      setupContext,
    )
  }
  const args =
    testCase.argv_b64?.map((arg) => bytesToArg(Buffer.from(arg, 'base64'))) ?? testCase.argv
  const steps =
    testCase.steps ??
    (context.client.name === 'tsctl' ? stepsForEndlessCommands[testCase.name] : undefined)
  const decodedCase = { ...testCase, argv: args }
  if (steps === undefined) return runCommand(decodedCase, testCase, context)
  return runWithSteps({ ...decodedCase, steps }, context)
}

/** Steps for commands that etcdctl rejects but that tsctl runs until it is interrupted. */
const stepsForEndlessCommands: Readonly<Record<string, readonly Step[]>> = {
  'watch/table': [{ await_stdout: '.' }, { signal: 'SIGINT' }],
}

/** Substitutes this run's addresses and captured values into recorded text. */
export function fillPlaceholders(text: string, { addresses, captured }: ReplayContext): string {
  return text
    .replace(/127\.0\.0\.1:\d+/g, (address) => addresses.get(address) ?? address)
    .replace(/\{\{(\w+)\}\}/g, (_, name) => captured.get(name) ?? '')
}

export async function runCommand(
  command: Omit<Command, 'stdin'> & { stdin?: string | null },
  testCase: Pick<GoldenCase, 'env' | 'tty' | 'exit'>,
  context: ReplayContext,
): Promise<Outcome> {
  const running = context.client.start({
    argv: command.argv.map((arg) => fillPlaceholders(arg, context)),
    env: environment({ ...testCase, argv: command.argv }, context),
    cwd: context.cwd,
    isTerminal: testCase.tty === true,
    runsCommands: runsCommands(command.argv),
  })
  const { text, count } = command.stdin_repeat ?? { text: command.stdin ?? '', count: 1 }
  if (text !== '') running.type(text.repeat(count))
  running.endInput()
  const outcome = await running.outcome
  capture(outcome.stdout, command.capture, context)
  return outcome
}

/**
 * A login, and the start of etcdctl's client, must finish within the dial timeout. A stall can
 * exceed its default of two seconds, so it is raised unless the command sets or prints it. So is
 * the command timeout of an etcdctl that must succeed, whose clock `ignoreStalls()` cannot stop.
 */
function environment(
  { env, argv, exit }: Pick<GoldenCase, 'env' | 'argv' | 'exit'>,
  context: ReplayContext,
): Record<string, string> {
  const logsIn = 'ETCDCTL_USER' in env || argv.some((arg) => /^--user(=|$)/.test(arg))
  const isRaised =
    (logsIn || context.client.name === 'etcdctl') &&
    !argv.some((arg) => /^--(dial-timeout|debug)/.test(arg))
  const mustSucceed =
    context.client.name === 'etcdctl' &&
    exit === 0 &&
    !argv.some((arg) => /^--(command-timeout|debug)/.test(arg))
  const variables = {
    ...(isRaised && { ETCDCTL_DIAL_TIMEOUT: '60s' }),
    ...(mustSucceed && { ETCDCTL_COMMAND_TIMEOUT: '60s' }),
    ...env,
  }
  return Object.fromEntries(
    Object.entries(variables).map(([name, value]) => [name, fillPlaceholders(value, context)]),
  )
}

function capture(
  output: Buffer,
  patterns: Command['capture'] = {},
  { captured }: ReplayContext,
): void {
  for (const [name, pattern] of Object.entries(patterns)) {
    captured.set(name, fromPythonPattern(pattern).exec(output.toString())?.[1] ?? '')
  }
}

/** Runs a long-running command and performs the case's steps while it runs. */
async function runWithSteps(testCase: GoldenCase, context: ReplayContext): Promise<Outcome> {
  const env = environment(testCase, context)
  const [host = '', port = ''] = (env.ETCDCTL_ENDPOINTS ?? '').split(':')
  await using proxy = await startResponseCountingProxy(Number(port))
  const running = context.client.start({
    argv: testCase.argv.map((arg) => fillPlaceholders(arg, context)),
    env: { ...env, ETCDCTL_ENDPOINTS: `${host}:${proxy.port}` },
    cwd: context.cwd,
    isTerminal: testCase.tty === true,
    runsCommands: runsCommands(testCase.argv) || typesCommands(testCase),
  })
  const isTyping = (testCase.steps ?? []).some((step) => 'send_stdin' in step)
  if (!isTyping) running.endInput()
  const watched = monitorActivity(running, proxy)
  for (const [at, step] of (testCase.steps ?? []).entries()) {
    const next = testCase.steps?.[at + 1]
    await runStep(step, { one: testCase, stage: context, running, watched, next })
  }
  const outcome = await withTimeout(running.outcome, testCase)
  capture(outcome.stdout, testCase.capture, context)
  return outcome
}

/** Returns whether the command starts child processes that share its output streams. */
function runsCommands(argv: readonly string[]): boolean {
  const [arg] = argv
  return (arg === 'watch' && argv.includes('--')) || (arg === 'lock' && argv.length > 2)
}

const typesCommands = ({ steps = [] }: GoldenCase): boolean =>
  steps.some((step) => 'send_stdin' in step && step.send_stdin.includes(' -- '))

interface StepContext {
  one: GoldenCase
  stage: ReplayContext
  running: RunningClient
  watched: ActivityMonitor
  next: Step | undefined
}

async function runStep(step: Step, stepContext: StepContext): Promise<void> {
  const { one: testCase, stage: context, running, watched, next } = stepContext
  if ('sleep_ms' in step) {
    if (testCase.tty) {
      // Terminal echo is turned off during this time.
      await watched.until(() => false, step.sleep_ms)
      return
    }
    await watched.until(() => isSettled(stepContext), timeoutMs)
    // A silent command may not have installed its signal handler yet. It is ready once its traffic
    // stops.
    if (isSilent(stepContext)) await watched.waitForIdle()
  } else if ('timeout' in step) await context.effect?.()
  else if ('await_stdout' in step) {
    const pattern = fromPythonPattern(step.await_stdout, 's')
    const isShown = await watched.until(() => pattern.test(running.stdout().toString()), timeoutMs)
    if (!isShown)
      throw new Error(`${testCase.name} shows no ${step.await_stdout}: ${combinedOutput(running)}`)
  } else if ('capture_stdout' in step) capture(running.stdout(), step.capture_stdout, context)
  else if ('send_stdin' in step) {
    watched.mark()
    running.type(step.send_stdin)
  } else if ('close_stdin' in step) running.endInput()
  else if ('signal' in step) running.signal(step.signal)
  else {
    // Consecutive commands with no wait between them are waited for as one.
    if (next === undefined || 'sleep_ms' in next || 'await_stdout' in next) watched.mark()
    await runCommand(step, testCase, { ...context, client: context.hands })
  }
}

/** Returns whether the condition for which the recording slept has been met. */
function isSettled({ one: testCase, running, watched, next }: StepContext): boolean {
  const isLast = next !== undefined && ('signal' in next || 'close_stdin' in next)
  if (!isLast || testCase.stdout_b64 === undefined) return watched.hasActivity()
  const expected = Buffer.from(testCase.stdout_b64, 'base64')
  if (expected.length === 0) return watched.hasActivity()
  // Varints in a message may be a byte or two shorter than in the recording.
  if (testCase.format === 'protobuf') return running.stdout().length > expected.length * 0.95 - 4
  return lineCount(running.stdout()) >= lineCount(expected)
}

const isSilent = ({ one: testCase, next }: StepContext): boolean =>
  testCase.stdout_b64 === '' && next !== undefined && 'signal' in next

const lineCount = (output: Buffer): number => output.toString('latin1').split('\n').length

interface ActivityMonitor {
  /** Resets the baseline for `hasActivity`. */
  mark(): void
  /** Returns whether there was output or a server response since the last `mark()`. */
  hasActivity(): boolean
  /**
   * Evaluates the condition after each activity, and resolves with whether it became true in time.
   */
  until(condition: () => boolean, limitMs: number): Promise<boolean>
  /** Waits until there has been no activity for a while. */
  waitForIdle(): Promise<void>
}

function monitorActivity(
  running: RunningClient,
  proxy: { responseCount: number; onAnswer: () => void },
): ActivityMonitor {
  const position = (): number =>
    running.stdout().length + running.stderr().length + proxy.responseCount
  let marked = 0
  let recheck = (): void => undefined
  running.onOutput = () => recheck()
  proxy.onAnswer = () => recheck()
  const watched: ActivityMonitor = {
    mark() {
      marked = position()
    },
    hasActivity: () => position() > marked,
    async waitForIdle() {
      do watched.mark()
      while (await watched.until(watched.hasActivity, idleMs))
    },
    until: (condition, limitMs) =>
      new Promise((resolve) => {
        const settle = (isTrue: boolean): void => {
          timer.cancel()
          recheck = () => undefined
          resolve(isTrue)
        }
        // Under `ignoreStalls()`, this clock does not mistake a stall for an idle command.
        const timer = systemClock.after(limitMs, () => settle(condition()))
        recheck = () => {
          if (condition()) settle(true)
        }
        recheck()
      }),
  }
  return watched
}

const idleMs = 250

async function withTimeout(outcome: Promise<Outcome>, { name }: GoldenCase): Promise<Outcome> {
  let timer: NodeJS.Timeout | undefined
  const limit = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error(`${name} does not end`)), timeoutMs)
  })
  return Promise.race([outcome, limit]).finally(() => clearTimeout(timer))
}

const combinedOutput = (running: RunningClient): string => `${running.stdout()}${running.stderr()}`
