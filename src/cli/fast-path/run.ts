// This module runs a simple command on the fast path, without loading the full CLI: it sends the
// request and prints a successful response. Error messages, retries and hints are left to the full
// CLI.

import type { OutputStream } from '../../platform/streams/descriptor-output.js'
import type { Clock } from '../../platform/time/clock.js'
import type { FastPathResult } from '../runtime/streams/fast-path-result.js'
import type { FastCommand } from './commands.js'
import { callOnce } from './single-call.js'
import type { FastPathEnvironment } from './target.js'

export interface FastPathIo extends FastPathEnvironment {
  readonly clock: Clock
  /** Returns true if standard error is a terminal on which the full CLI would print hints. */
  isInteractive(): boolean
  openStdout(): OutputStream
  /** Ignores the signals that the full CLI ignores while it runs a command. */
  ignoreSignals?(): void
}

/**
 * The outcome of the fast path. If the command is not complete, the full CLI must run it. If
 * `result` has a response or an error, the full CLI uses it instead of sending the request again.
 */
export type FastPathOutcome =
  | { readonly isComplete: true }
  | { readonly isComplete: false; readonly result: FastPathResult | undefined }

/** Sends the request of `command`, and prints the response if the call succeeds. */
export async function runFastCommand(
  command: FastCommand,
  io: FastPathIo,
): Promise<FastPathOutcome> {
  const result = await callOnce(command.request, io.clock)
  const isComplete = 'response' in result && (await printResponse(command, result.response, io))
  return isComplete ? { isComplete } : { isComplete, result }
}

/**
 * Prints a response and returns whether that completes the command. Returns false if the response
 * is malformed or standard output cannot be written. The full CLI then encounters the same failure
 * and reports it. It also returns false for a response to which the full CLI may add a hint.
 */
async function printResponse(
  command: FastCommand,
  response: Buffer,
  io: FastPathIo,
): Promise<boolean> {
  const text = await command.format(response).catch(() => undefined)
  if (text === undefined) return false
  // On a terminal and under --strict, an empty result is left to the full CLI, which explains it.
  if (text.length === 0) return !command.isStrict && !io.isInteractive()
  const isEmpty = command.isEmpty?.(response)
  if (isEmpty && command.isStrict) return false
  const stdout = io.openStdout()
  const mayGetHint = stdout.isTTY && io.isInteractive()
  if (mayGetHint && (isEmpty || (await command.mayNeedHint?.(response)))) return false
  const error = await new Promise<unknown>((resolve) => stdout.write(text, resolve))
  return !error
}
