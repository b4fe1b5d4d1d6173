// explanation-forms.ts: the lines of the diagnosis that may stand above an error, whatever facts
// they name.
import { type Sign, table } from '../../../src/connection/diagnosis/diagnosis.js'

export function explanationForm(sign: Sign): RegExp {
  const { cause, remedy } = table[sign]
  const parts = `${cause}; ${remedy}`
    .split(/\{\w+\}/)
    .map((part) => part.replace(/[.*+?^${}()|[\]\\]/g, (letter) => `\\${letter}`))
  return new RegExp(`^${parts.join('.*')}$`)
}

/** For tests that compare only what scripts read. */
export const explanationForms: readonly RegExp[] = Object.keys(table).map((sign) =>
  explanationForm(sign as Sign),
)
