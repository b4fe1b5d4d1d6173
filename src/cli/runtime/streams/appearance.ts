// This module decides whether the output of a run has colors, and to which width it is fitted.

import { isDumbTerminal } from '../../../platform/process/environment.js'
import { terminalColumns } from '../../../platform/streams/terminal-size.js'
import type { GlobalOptions } from '../../command-line/flags/global-flags.js'
import { loadPaint } from '../../output/text/colors.js'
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
export async function colorizeError(text: string, io: Io, { color }: OutputState): Promise<string> {
  const hasColors = shouldUseColor(io, { stream: io.stderr, color }) && !isDumbTerminal(io.env)
  const paint = await loadPaint(hasColors)
  return text.replace(/^Error:/gm, (prefix) => paint('bad', prefix))
}

interface ColorOptions {
  readonly stream: { readonly isTTY?: boolean | undefined }
  readonly color: GlobalOptions['color'] | undefined
  readonly isTsctlOnly?: boolean | undefined
}

/**
 * Decides whether a stream gets colors. CI jobs set FORCE_COLOR for other programs, so it does not
 * change what their scripts read from a command that etcdctl has too.
 */
export function shouldUseColor(
  io: Io,
  { stream, color = 'auto', isTsctlOnly }: ColorOptions,
): boolean {
  if (color !== 'auto') return color === 'always'
  const { NO_COLOR, FORCE_COLOR, TERM } = io.env
  if (!isTsctl(io) || NO_COLOR || /^(0|false)$/i.test(FORCE_COLOR ?? '')) return false
  return Boolean(FORCE_COLOR ? stream.isTTY || isTsctlOnly : stream.isTTY && TERM !== 'dumb')
}
