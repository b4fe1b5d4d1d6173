// This module assigns each test file to a tier by its name alone, so a new file needs no entry
// anywhere. docs/internals/testing.md describes the tiers.
import { readdirSync } from 'node:fs'
import path from 'node:path'

/** The tiers, beginning with the one whose files take the least time. */
export const tiers = ['quick', 'costly', 'scheduled']

/**
 * Returns the tier that a name such as `page.costly.test.ts` has before its extension.
 *
 * @param {string} file
 * @returns {string}
 */
export const tierOf = (file) => tiers.find((tier) => file.endsWith(`.${tier}.test.ts`)) ?? 'quick'

/**
 * In the scheduled tier, these files run after the others, one at a time. They check that nothing
 * times out in processes that take no injected clock, and the other workers can starve those
 * processes for seconds.
 */
export const filesThatRunAlone = [
  'test/conformance/logins/long-running.costly.test.ts',
  'test/conformance/rolling-restarts.scheduled.test.ts',
  'test/conformance/routes/outages.costly.test.ts',
  'test/conformance/routes/slow.scheduled.test.ts',
]

/** The keys are the values of vitest's `--mode`, one for each of the three test commands. */
const omittedTiersByMode = new Map([
  ['quick', ['costly', 'scheduled']],
  ['all', ['scheduled']],
  ['scheduled', []],
])

/**
 * @param {string} mode vitest's default, `test`, means the same as `all`
 * @returns {string[]}
 */
export function tiersOmittedBy(mode) {
  const omitted = omittedTiersByMode.get(mode === 'test' ? 'all' : mode)
  if (omitted !== undefined) return omitted
  const modes = [...omittedTiersByMode.keys()].join(', ')
  throw new Error(`--mode must be one of ${modes}, not '${mode}'`)
}

/**
 * Returns the files of a run, relative to the checkout and with forward slashes.
 *
 * @param {string} mode
 * @returns {string[]}
 */
export function listTestFiles(mode) {
  const omitted = tiersOmittedBy(mode)
  return readdirSync(path.join(import.meta.dirname, '../..'), { recursive: true, encoding: 'utf8' })
    .map((name) => `test/${name.replaceAll(path.sep, '/')}`)
    .filter((file) => file.endsWith('.test.ts') && !omitted.includes(tierOf(file)))
}
