// This module formats benchmark results as two values side by side, their ratio, and the goal for
// that ratio. Absolute times depend on the machine, whereas ratios are comparable across machines.

export type Goal = { readonly atMost: number } | { readonly atLeast: number }

export interface Comparison {
  label: string
  ours: { name: string; text: string }
  theirs: { name: string; text: string }
  /** Our result divided by the baseline's. */
  ratio: number
  goal: Goal | undefined
  /** The factor by which `ratio` may be too high or too low by chance, if that is known. */
  noise?: number
}

/** Prints a comparison or a line of plain text. */
export type Print = (line: Comparison | string) => void

export function median(samples: readonly number[]): number {
  const sorted = samples.toSorted((a, b) => a - b)
  const middle = sorted.length >> 1
  const high = sorted[middle] ?? Number.NaN
  return sorted.length % 2 === 1 ? high : ((sorted[middle - 1] ?? high) + high) / 2
}

/** Formats the median with the minimum and maximum: `61.2 ms (58.1-70.3)`. */
export function formatSamples(samples: readonly number[], digits: number, unit: string): string {
  const texts = [median(samples), Math.min(...samples), Math.max(...samples)].map((value) =>
    value.toFixed(digits),
  )
  return samples.length === 1
    ? `${texts[0]} ${unit}`
    : `${texts[0]} ${unit} (${texts[1]}-${texts[2]})`
}

/** Compares two series of samples in the same unit. The ratio is that of their medians. */
export function compareSamples(
  label: string,
  ours: { name: string; samples: readonly number[] },
  theirs: { name: string; samples: readonly number[] },
  { digits, unit, goal }: { digits: number; unit: string; goal?: Goal | undefined },
): Comparison {
  return {
    label,
    ours: { name: ours.name, text: formatSamples(ours.samples, digits, unit) },
    theirs: { name: theirs.name, text: formatSamples(theirs.samples, digits, unit) },
    ratio: median(ours.samples) / median(theirs.samples),
    goal,
  }
}

/**
 * Divides the samples that were taken at the same time. Unlike a ratio of medians, the median of
 * these is not affected by changes in the speed of the machine.
 */
export const pairedRatios = ([first = [], second = []]: readonly (readonly number[])[]): number[] =>
  first.map((sample, index) => sample / (second[index] ?? Number.NaN))

/**
 * Returns whether the median of `ratios` is on one side of `limit` by more than chance. This is a
 * sign test at three standard deviations, so it favors neither side.
 */
export function isClearOfLimit(ratios: readonly number[], limit: number): boolean {
  const aboveCount = ratios.filter((ratio) => ratio > limit).length
  return Math.abs(2 * aboveCount - ratios.length) > 3 * Math.sqrt(ratios.length)
}

export const meetsGoal = (ratio: number, goal: Goal): boolean =>
  'atMost' in goal ? ratio <= goal.atMost : ratio >= goal.atLeast

export function formatComparison({
  label,
  ours,
  theirs,
  ratio,
  goal,
  noise = 1,
}: Comparison): string {
  const columns = [ours, theirs].map(({ name, text }) => `${name} ${text}`.padEnd(34))
  const line = `${label.padEnd(40)} ${columns.join(' ')} ${ratio.toFixed(2).padStart(6)} x`
  if (goal === undefined) return line
  const bound = 'atMost' in goal ? `at most ${goal.atMost}` : `at least ${goal.atLeast}`
  const mayMeet = [ratio * noise, ratio / noise].some((each) => meetsGoal(each, goal))
  const miss = mayMeet ? `undecided, the noise is ${((noise - 1) * 100).toFixed(0)}%` : 'MISSED'
  return `${line}   goal ${bound} x: ${meetsGoal(ratio, goal) ? 'met' : miss}`
}
