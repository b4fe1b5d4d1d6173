// This module builds regular expressions that match the diagnosis lines which may precede an error,
// with any values in their placeholders.
import { diagnosisTable, type Symptom } from '../../../src/connection/diagnosis/diagnosis.js'

export function explanationPattern(sign: Symptom): RegExp {
  const { cause, remedy } = diagnosisTable[sign]
  const parts = `${cause}; ${remedy}`
    .split(/\{\w+\}/)
    .map((part) => part.replace(/[.*+?^${}()|[\]\\]/g, (letter) => `\\${letter}`))
  return new RegExp(`^${parts.join('.*')}$`)
}

/**
 * The patterns of all diagnosis lines, for tests that ignore them and compare only the output that
 * scripts read.
 */
export const explanationPatterns: readonly RegExp[] = Object.keys(diagnosisTable).map((sign) =>
  explanationPattern(sign as Symptom),
)
