// This module gives a command that takes over the terminal, such as `browse` or `top`, its keyboard
// and screen.

import { screenSize } from '../../../platform/streams/terminal-size.js'
import type { Clock } from '../../../platform/time/clock.js'
import { pause } from '../../../platform/time/pause.js'
import type { CommandContext } from '../../command.js'
import type { Paint } from '../../output/text/colors.js'
import type { TerminalSize } from './state.js'
import type { KeyboardStream } from './terminal.js'

export interface ScreenDeps {
  readonly clock: Clock
  readonly paint: Paint
  readonly keyboard: KeyboardStream
  write(text: string): void
  size(): TerminalSize
  /** Calls `callback` on every resize, and returns a function that unsubscribes it. */
  onResize(callback: () => void): () => void
  /** Suspends the process, as Ctrl-Z does, and resolves when it resumes. */
  suspend(): Promise<void>
  /** A signal that is aborted when the process should exit. */
  readonly signal: AbortSignal
}

export async function screenDeps(ctx: CommandContext): Promise<ScreenDeps> {
  const { stderr, clock, signal } = ctx
  const stdin = ctx.input.stream()
  return {
    clock,
    signal,
    paint: await ctx.out.loadPaint(),
    keyboard: stdin,
    write(text) {
      ctx.out.reserveScreen()
      stderr.write(text)
    },
    size: () => screenSize(stderr),
    onResize(callback) {
      stderr.on('resize', callback)
      return () => stderr.off('resize', callback)
    },
    suspend: () => suspendProcess(clock),
  }
}

/** A delay that is longer than the system needs to suspend the process. */
const suspendDelayMs = 100

/**
 * Suspends the foreground process group with SIGTSTP, as Ctrl-Z does outside raw mode. If no shell
 * could resume the group, as in `ssh -t HOST tsctl browse`, the system ignores the signal.
 * Windows cannot suspend a process.
 */
async function suspendProcess(clock: Clock): Promise<void> {
  if (process.platform === 'win32') return
  process.kill(0, 'SIGTSTP')
  await pause({ clock }, suspendDelayMs)
}
