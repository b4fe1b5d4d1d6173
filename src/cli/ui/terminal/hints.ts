// This module formats the keyboard shortcuts of `browse` and `top`: the line of hints at the bottom
// of the screen, and the help that `?` opens.
import { fitColumns } from '../../output/tables/fitting.js'
import { textWidth } from '../../output/text/text-width.js'
import { fitToWidth, type StyledLine } from './spans.js'

export type Shortcut = readonly [keys: string, description: string]

export const renderShortcuts = (shortcuts: readonly Shortcut[]): StyledLine[] =>
  shortcuts.map(([keys, description]) => [` ${fitToWidth(keys, 13)} ${description}`])

interface Hints {
  /** The hints that are left out if they do not fit, the most important first. */
  readonly minor: readonly string[]
  /** The hints that end the line. The last one is kept the longest. */
  readonly essential: readonly string[]
}

const gap = '  '

export function formatHints({ minor, essential }: Hints, width: number): string {
  const demands = [...minor, ...essential].map((name) => ({ name, width: textWidth(name) }))
  const minorNames = [...minor.toReversed(), ...essential.slice(0, -1)]
  const { shown } = fitColumns(demands, { width, gap: gap.length, minorNames })
  return shown.map(({ name }) => name).join(gap)
}
