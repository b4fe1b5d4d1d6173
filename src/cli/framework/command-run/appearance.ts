// This module decides whether the output of a run has colors, and to which width it is fitted.

import { isDumbTerminal } from '../../../platform/environment.js'
import { terminalColumns } from '../../../platform/terminal-size.js'
import { loadPaint } from '../../output/colors.js'
import type { GlobalOptions } from '../flags/global-flags.js'
import type { Io, OutputState } from './io.js'

/**
 * Returns the terminal width to fit the output to, or undefined if there is no terminal or the
 * output must match etcdctl's.
 */
export function terminalWidth(io: Io): number | undefined {
  if (io.stdout.isTTY !== true || !isTsctl(io)) return undefined
  return terminalColumns(io.stdout) ?? terminalColumns(io.stderr)
}

/** Returns the width that a table must fit, or undefined if it may have any width. */
export const tableWidth = ({ width }: GlobalOptions, io: Io): number | undefined =>
  width || terminalWidth(io)

/**
 * Returns whether the CLI was invoked as tsctl. When it is invoked as etcdctl or etcdutl, its
 * output must match that program's exactly.
 */
export const isTsctl = ({ program = 'tsctl' }: Io): boolean => program === 'tsctl'

/** Colors the "Error:" prefix of an error text for a terminal. */
export async function colorizeError(
  text: string,
  { env }: Io,
  { color }: OutputState,
): Promise<string> {
  const hasColors = color !== 'never' && !env.NO_COLOR && !isDumbTerminal(env)
  const paint = await loadPaint(hasColors)
  return text.replace(/^Error:/gm, (prefix) => paint('bad', prefix))
}

/**
 * Decides whether to use color: by --color, then NO_COLOR and FORCE_COLOR, then whether standard
 * output is a terminal.
 */
export function shouldUseColor({ color }: GlobalOptions, { env, stdout }: Io): boolean {
  if (color !== 'auto') return color === 'always'
  if (env.NO_COLOR) return false
  if (env.FORCE_COLOR) return env.FORCE_COLOR !== '0'
  return stdout.isTTY === true && env.TERM !== 'dumb'
}
