// This module defines a finding of `top`: a sentence below its tables, often with a remedy.
import type { DiagnosedProblem } from '../../../../connection/diagnosis/diagnosis.js'
import type { MissingMeasurement, TopWarning } from './problems.js'

export interface TopFinding {
  /** A warning is about the cluster. The other kind says what the report lacks. */
  readonly kind: 'warning' | 'missing'
  /** A stable identifier, for scripts. */
  readonly problem: DiagnosedProblem | TopWarning | MissingMeasurement
  readonly message: string
  readonly remedy?: string | undefined
  /** Whether the message may start with a key, a path or a command, whose case must not change. */
  readonly startsWithName?: boolean
}

export const warning = (
  problem: DiagnosedProblem | TopWarning,
  message: string,
  remedy?: string,
): TopFinding => ({
  kind: 'warning',
  problem,
  message,
  remedy,
})

export const missingFinding = (
  problem: MissingMeasurement,
  message: string,
  remedy?: string,
): TopFinding => ({
  kind: 'missing',
  problem,
  message,
  remedy,
})

export const startingWithName = (finding: TopFinding): TopFinding => ({
  ...finding,
  startsWithName: true,
})

/** Returns the sentences that say what a report covers. */
export const describeCoverage = (coverage: {
  examined: readonly string[]
  notMeasured: readonly string[]
}): string[] =>
  Object.entries({ Examined: coverage.examined, 'Not measured': coverage.notMeasured })
    .filter(([, subjects]) => subjects.length > 0)
    .map(([label, subjects]) => `${label}: ${subjects.join(', ')}.`)

export const toSentence = ({ message, startsWithName }: TopFinding): string =>
  `${startsWithName ? message : capitalize(message)}.`

export const capitalize = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1)
