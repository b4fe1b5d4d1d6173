// Tests that docs/reference/recovery.md lists every value of the field `problem` that `doctor`
// and `top` declare. UPDATE_GOLDEN=1 writes the tables into the page.
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { fileProblems } from '../../src/cli/commands/doctor/problems.js'
import { missingMeasurements, topWarnings } from '../../src/cli/commands/top/findings/problems.js'
import {
  diagnosisTable,
  problemOf,
  type Symptom,
} from '../../src/connection/diagnosis/diagnosis.js'
import { expectGolden } from '../support/runner/golden.js'
import { problemMeanings } from './problem-meanings.js'

const pageUrl = new URL('../../docs/reference/recovery.md', import.meta.url)
const meaningsFile = 'test/docs/problem-meanings.ts'

const declared = new Set<string>([
  ...(Object.keys(diagnosisTable) as Symptom[]).map(problemOf),
  ...fileProblems,
  ...topWarnings,
  ...missingMeasurements,
])

const explained = Object.values(problemMeanings).flatMap((group) => Object.keys(group))

test('every problem has a meaning', () => {
  const unexplained = [...declared].filter((name) => !explained.includes(name))
  expect(unexplained, `add these problems to ${meaningsFile}`).toEqual([])
})

test('every meaning belongs to a problem, and is its only one', () => {
  const extra = explained.filter(
    (name, index) => !declared.has(name) || explained.indexOf(name) < index,
  )
  expect(extra, `remove these unknown or repeated problems from ${meaningsFile}`).toEqual([])
})

test('the tables of problems are up to date', () => {
  let page = readFileSync(pageUrl, 'utf8')
  for (const [group, meanings] of Object.entries(problemMeanings)) {
    const marker = `<!-- problems: ${group} -->`
    expect(page.includes(marker), `add ${marker} to docs/reference/recovery.md`).toBe(true)
    const table = `${marker}\n\n${formatTable(meanings)}`
    page = page.replace(
      new RegExp(`${marker}\\n(\\nThe message .*\\n)?(\\n(\\|.*\\n)+)?`),
      () => table,
    )
  }
  expectGolden(page, pageUrl)
})

function formatTable(meanings: Readonly<Record<string, string>>): string {
  const entries = Object.entries(meanings)
  const names = entries.flatMap(([name, meaning]) => (meaning === '' ? `\`${name}\`` : []))
  const list =
    names.length > 0 ? `The message explains each of these: ${names.join(', ')}.\n\n` : ''
  const rows = entries.map(([name, meaning]) => meaning && `| \`${name}\` | ${meaning} |\n`)
  return `${list}| \`problem\` | meaning |\n| --- | --- |\n${rows.join('')}`
}
