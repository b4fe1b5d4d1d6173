// This module builds regular expressions that match the diagnosis lines which may precede an error,
// with any values in their placeholders.
import {
  connectionFlags,
  diagnosisTable,
  type Symptom,
} from '../../../src/connection/diagnosis/diagnosis.js'

export const explanationPattern = (sign: Symptom): RegExp => toPattern(templateOf(sign))

function templateOf(sign: Symptom): string {
  const { cause, remedy } = diagnosisTable[sign]
  // The commands of a grant each have a line of their own.
  const hasLines = remedy.includes('\n') || remedy.includes('{grant}')
  return `${cause}${hasLines ? '\n' : '; '}${remedy}`
}

function toPattern(template: string): RegExp {
  const parts = template
    .replace(/\{(\w+)\}/g, (placeholder, name) => connectionFlags[name] ?? placeholder)
    .split(/\{\w+\}/)
    .map((part) => part.replace(/[.*+?^${}()|[\]\\]/g, (letter) => `\\${letter}`))
  return new RegExp(`^${parts.join('.*')}(\\n  tsctl .*)*$`)
}

/**
 * The patterns of all diagnosis lines, for tests that ignore them and compare only the output that
 * scripts read.
 */
export const explanationPatterns: readonly RegExp[] = Object.keys(diagnosisTable).flatMap((sign) =>
  templateOf(sign as Symptom)
    .replace('{what}', '{kind}permission for {keys}')
    .replace('{grant}', '\n  tsctl {flags}--user root {command}')
    .split('\n')
    .map(toPattern),
)
