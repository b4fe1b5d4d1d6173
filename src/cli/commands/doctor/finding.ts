// finding.ts: what `doctor` saw at one step of a call: that all is well, or what is wrong and what
// helps.

import {
  diagnosis,
  type Seen,
  type Sign,
  type Step,
} from '../../../connection/diagnosis/diagnosis.js'
import { shellWord } from '../../framework/printed-command.js'

export interface Finding {
  readonly step: Step
  /** An endpoint; empty for the cluster as a whole. */
  readonly endpoint: string
  readonly result: 'ok' | 'warning' | 'failure'
  /** A name that scripts can count on. */
  readonly problem?: Sign
  readonly seen: string
  readonly remedy?: string
}

export const fine = (step: Step, seen: string, endpoint = ''): Finding => ({
  step,
  endpoint,
  result: 'ok',
  seen,
})

export function wrong(found: Seen, endpoint = ''): Finding {
  const { step, sign: problem, cause: seen, remedy, isWarning } = diagnosis(found, shellWord)
  const result = isWarning || found.isSpared ? 'warning' : 'failure'
  return { step, endpoint, result, problem, seen, remedy }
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

export const seen = (step: FileFinding['step'], what: string): FileFinding => ({
  step,
  result: 'ok',
  seen: what,
})
