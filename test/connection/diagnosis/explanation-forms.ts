// explanation-forms.ts: the lines of the diagnosis that may stand above an error, whatever facts
// they name.
import { diagnosisTable, type Symptom } from '../../../src/connection/diagnosis/diagnosis.js'

export function explanationForm(sign: Symptom): RegExp {
  const { cause, remedy } = diagnosisTable[sign]
  const parts = `${cause}; ${remedy}`
    .split(/\{\w+\}/)
    .map((part) => part.replace(/[.*+?^${}()|[\]\\]/g, (letter) => `\\${letter}`))
  return new RegExp(`^${parts.join('.*')}$`)
}

/** For tests that compare only what scripts read. */
export const explanationForms: readonly RegExp[] = Object.keys(diagnosisTable).map((sign) =>
  explanationForm(sign as Symptom),
)
