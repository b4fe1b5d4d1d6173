// This module defines a finding of `top`: a sentence below its tables, often with a remedy.

export interface TopFinding {
  /** A warning is about the cluster. The other kind says what the report lacks. */
  readonly kind: 'warning' | 'missing'
  /** A stable identifier, for scripts. */
  readonly problem: string
  readonly message: string
  readonly remedy?: string | undefined
}

export const warning = (problem: string, message: string, remedy?: string): TopFinding => ({
  kind: 'warning',
  problem,
  message,
  remedy,
})

export const missingFinding = (problem: string, message: string, remedy?: string): TopFinding => ({
  ...warning(problem, message, remedy),
  kind: 'missing',
})

/** Returns the sentences that say what a report covers. */
export const describeCoverage = (coverage: {
  examined: readonly string[]
  notMeasured: readonly string[]
}): string[] =>
  Object.entries({ Examined: coverage.examined, 'Not measured': coverage.notMeasured })
    .filter(([, subjects]) => subjects.length > 0)
    .map(([label, subjects]) => `${label}: ${subjects.join(', ')}.`)

/** Turns a message into a sentence. One that starts with a key or a path keeps its case. */
export function toSentence({ problem, message }: TopFinding): string {
  const startsWithPath = problem === 'backupIncomplete' && !/^the (backup|cluster) /.test(message)
  const keepsCase =
    startsWithPath || ['unchangedWrites', 'largeValues', 'hotObject'].includes(problem)
  const isCommandName = message.startsWith('top ')
  return `${keepsCase || isCommandName ? message : capitalize(message)}.`
}

export const capitalize = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1)
