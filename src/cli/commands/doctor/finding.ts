// finding.ts: what `doctor` saw at one step of a call: that all is well, or what is wrong and what
// helps.

import {
  type DiagnosisStep,
  diagnose,
  type Observation,
  type Symptom,
} from '../../../connection/diagnosis/diagnosis.js'
import { quoteForLocalShell } from '../../framework/suggested-command.js'

export interface Finding {
  readonly step: DiagnosisStep
  /** An endpoint; empty for the cluster as a whole. */
  readonly endpoint: string
  readonly result: 'ok' | 'warning' | 'failure'
  /** A name that scripts can count on. */
  readonly problem?: Symptom
  readonly seen: string
  readonly remedy?: string
}

export const okFinding = (step: DiagnosisStep, description: string, endpoint = ''): Finding => ({
  step,
  endpoint,
  result: 'ok',
  seen: description,
})

export function problemFinding(symptom: Observation, endpoint = ''): Finding {
  const {
    step,
    symptom: problem,
    cause: description,
    remedy,
    isWarning,
  } = diagnose(symptom, quoteForLocalShell)
  const result = isWarning || symptom.isTolerated ? 'warning' : 'failure'
  return { step, endpoint, result, problem, seen: description, remedy }
}

/** What `doctor --from` saw in the files of a member, or in a snapshot. */
export interface FileFinding {
  readonly step: 'database' | 'log' | 'members' | 'version' | 'upgrade' | 'kubernetes'
  readonly result: 'ok' | 'warning' | 'failure'
  /** A name that scripts can count on. */
  readonly problem?: string
  readonly seen: string
  readonly remedy?: string
}

export const okFileFinding = (step: FileFinding['step'], description: string): FileFinding => ({
  step,
  result: 'ok',
  seen: description,
})
