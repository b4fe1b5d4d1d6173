// This module defines a finding: the result of one `doctor` check, with a remedy if there is a
// problem.

import {
  type DiagnosisStep,
  diagnose,
  type Observation,
  type Symptom,
} from '../../../connection/diagnosis/diagnosis.js'
import type { CommandContext } from '../../framework/command.js'
import { withCommandFacts, withLoginCause } from '../../framework/explain-error.js'
import { quoteForLocalShell } from '../../framework/suggested-command.js'

export interface Finding {
  readonly step: DiagnosisStep
  /** The endpoint that was checked, or '' for the cluster as a whole. */
  readonly endpoint: string
  readonly result: 'ok' | 'warning' | 'failure'
  /** A stable identifier of the problem, for scripts. */
  readonly problem?: Symptom
  /** A description of what the check observed. */
  readonly seen: string
  readonly remedy?: string
  /** Whether the check has passed only because something could not be examined. */
  readonly isIncomplete?: boolean
  /** The problem, from which `withRemedy` derives the remedy. */
  readonly observation?: Observation
}

export const okFinding = (step: DiagnosisStep, description: string, endpoint = ''): Finding => ({
  step,
  endpoint,
  result: 'ok',
  seen: description,
})

/** Converts an observed problem to a warning or a failure, with its cause. */
export function problemFinding(observation: Observation, endpoint = ''): Finding {
  const { step, symptom: problem, cause: description, isWarning } = diagnose(observation)
  const result = isWarning || observation.isTolerated ? 'warning' : 'failure'
  return { step, endpoint, result, problem, seen: description, observation }
}

/** Adds the remedy for a finding's problem, with commands that name the cluster of `ctx`. */
export function withRemedy({ observation, ...finding }: Finding, ctx: CommandContext): Finding {
  if (observation === undefined) return finding
  const refined = withLoginCause(observation, ctx)
  const { remedy } = diagnose(withCommandFacts(refined, ctx), quoteForLocalShell)
  const { symptom: problem, cause: seen } = diagnose(refined)
  return refined === observation ? { ...finding, remedy } : { ...finding, problem, seen, remedy }
}

/** The result of one `doctor --from` check on a data directory, snapshot or backup. */
export interface FileFinding {
  readonly step: 'database' | 'log' | 'members' | 'version' | 'upgrade' | 'kubernetes'
  readonly result: 'ok' | 'warning' | 'failure'
  /** A stable identifier of the problem, for scripts. */
  readonly problem?: string
  readonly seen: string
  readonly remedy?: string
}

export const okFileFinding = (step: FileFinding['step'], description: string): FileFinding => ({
  step,
  result: 'ok',
  seen: description,
})
