// This module finds a text of the diagnosis table that was printed without one of its facts. `run`
// applies it to the output of every command that a test runs.
import { diagnosisTable } from '../../../src/connection/diagnosis/diagnosis.js'

/** Each placeholder with the text on either side, which distinguishes it from a user's data. */
const fragments = Object.values(diagnosisTable)
  .flatMap(({ cause, remedy }) => [cause, remedy])
  .flatMap((text) => [
    ...(text.match(/[^{}\n]{4}\{\w+\}/g) ?? []),
    ...(text.match(/\{\w+\}[^{}\n]{4}/g) ?? []),
  ])

export const findUnfilledPlaceholder = (output: Buffer | string): string | undefined =>
  output.includes('{') ? fragments.find((fragment) => output.includes(fragment)) : undefined
