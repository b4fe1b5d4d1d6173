// This module defines a finding: the result of one `doctor` check, with a remedy if there is a
// problem.

import { diagnoseError } from '../../../connection/diagnosis/diagnose-failure.js'
import {
  type DiagnosedProblem,
  type DiagnosisStep,
  diagnose,
  type Observation,
  problemOf,
} from '../../../connection/diagnosis/diagnosis.js'
import { isLoginTimeout } from '../../../connection/diagnosis/endpoint-query.js'
import { serverMessageOf } from '../../../connection/errors.js'
import { errorMessage } from '../../../platform/error-message.js'
import {
  hasCode,
  timeoutCodes,
  withCommandFacts,
  withLoginCause,
} from '../../advice/explain-error.js'
import { withRouteNotes } from '../../advice/route-notes.js'
import type { CommandContext } from '../../command.js'
import { quoteForLocalShell } from '../../runtime/suggested/suggested-command.js'
import type { FileProblem } from './problems.js'

export interface Finding {
  readonly step: DiagnosisStep
  /** The endpoint that was checked, or '' for the cluster as a whole. */
  readonly endpoint: string
  readonly result: 'ok' | 'warning' | 'failure'
  /** A stable identifier of the problem, for scripts. */
  readonly problem?: DiagnosedProblem
  /** A description of what the check observed. */
  readonly seen: string
  readonly remedy?: string
  /** Whether the check has passed only because something could not be examined. */
  readonly isIncomplete?: boolean
  /**
   * The reasons to warn about if the incomplete check is not listed. The default is `seen`, which
   * does not suit a check whose `seen` also has the figures of other members.
   */
  readonly incompleteReasons?: readonly string[]
  /** Whether the check is incomplete because a member's metrics could not be read. */
  readonly lacksMetrics?: boolean
  /** The name of the member, if no given endpoint has returned its status. */
  readonly otherMember?: string
  /** In the check of a member's version, that version. */
  readonly version?: string
  /** The problem, from which `withRemedy` derives the remedy. */
  readonly observation?: Observation
}

export const okFinding = (step: DiagnosisStep, description: string, endpoint = ''): Finding => ({
  step,
  endpoint,
  result: 'ok',
  seen: description,
})

/** The result of a check that has nothing to measure. `reason` says why. */
export const unmeasuredFinding = (step: DiagnosisStep, reason: string, endpoint = ''): Finding => ({
  ...okFinding(step, reason, endpoint),
  isIncomplete: true,
})

/** Converts an observed problem to a warning or a failure, with its cause. */
export function problemFinding(observation: Observation, endpoint = ''): Finding {
  const { step, symptom, cause: description, isWarning } = diagnose(observation)
  const result = isWarning || observation.isTolerated ? 'warning' : 'failure'
  return { step, endpoint, result, problem: problemOf(symptom), seen: description, observation }
}

/**
 * Runs the check of one step. If it throws, the error becomes its finding, so that the other checks
 * still report theirs.
 */
export async function runCheck(
  step: DiagnosisStep,
  facts: Observation['facts'],
  check: () => Promise<readonly Finding[]>,
): Promise<readonly Finding[]> {
  try {
    return await check()
  } catch (error) {
    const observations = diagnoseError(error, facts)
    if (observations.length > 0) return observations.map((it) => problemFinding(it))
    if (isLoginTimeout(error)) return [problemFinding({ symptom: 'loginTimeout', facts })]
    if (hasCode(error, timeoutCodes)) return [problemFinding({ symptom: 'tooSlow', facts })]
    const detail = serverMessageOf(error) ?? errorMessage(error)
    return [{ ...problemFinding({ symptom: 'checkFailed', facts: { detail } }), step }]
  }
}

/** Adds the remedy for a finding's problem, with commands that name the cluster of `ctx`. */
export function withRemedy({ observation, ...finding }: Finding, ctx: CommandContext): Finding {
  if (observation === undefined) return finding
  const refined = withRouteNotes(withLoginCause(observation, ctx), ctx)
  const detailed = withCommandFacts(refined, ctx)
  const { remedy } = diagnose(detailed, quoteForLocalShell)
  const { symptom, cause: seen } = diagnose(refined)
  return symptom === observation.symptom
    ? { ...finding, remedy }
    : { ...finding, problem: problemOf(symptom), seen, remedy }
}

/** The result of one `doctor --from` check on a data directory, snapshot or backup. */
export interface FileFinding extends Pick<Finding, 'result' | 'seen' | 'remedy' | 'isIncomplete'> {
  readonly step:
    | ('database' | 'log' | 'values' | 'space' | 'access' | 'alarms')
    | ('members' | 'version' | 'upgrade' | 'kubernetes')
  readonly problem?: FileProblem
}

/** A `Finding` or a `FileFinding`, as it is printed. */
export interface FindingRow extends Omit<Finding, 'step' | 'endpoint' | 'problem' | 'observation'> {
  readonly step: string
  readonly endpoint?: string
  readonly problem?: DiagnosedProblem | FileProblem
}

export const okFileFinding = (step: FileFinding['step'], description: string): FileFinding => ({
  step,
  result: 'ok',
  seen: description,
})

/** Like `unmeasuredFinding`, for a check of `doctor --from`. */
export const unmeasuredFileFinding = (step: FileFinding['step'], reason: string): FileFinding => ({
  ...okFileFinding(step, reason),
  isIncomplete: true,
})

/** Like `runCheck`, for a check of `doctor --from`. */
export async function runFileCheck(
  step: FileFinding['step'],
  check: () => Promise<readonly FileFinding[]>,
): Promise<readonly FileFinding[]> {
  try {
    return await check()
  } catch (error) {
    const seen = `the check failed: ${errorMessage(error)}`
    return [{ step, result: 'failure', problem: 'checkFailed', seen }]
  }
}
