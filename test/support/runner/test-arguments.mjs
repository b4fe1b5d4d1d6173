// This module decides what `npm test` runs for its arguments.
import path from 'node:path'
import { parseCLI } from 'vitest/node'
import { listTestFiles } from './tiers.mjs'

const root = path.join(import.meta.dirname, '../../..')

/**
 * A path or `--mode` replaces the default run, which is the checks and the quick tier. vitest's own
 * parser tells a path from the value of an option, as in `--reporter verbose`.
 *
 * @param {readonly string[]} args
 * @returns {{ isDefaultRun: boolean, vitestArgs: string[] }}
 * @throws if a path matches no file, because the other paths could otherwise pass in its place
 */
export function planTestRun(args) {
  const { filter, options } = parseCLI(['vitest', 'run', ...args], { allowUnknownOptions: true })
  const files = listTestFiles(options.mode ?? 'all')
  const unmatched = filter.find((part) => !matchesAny(part, files))
  if (unmatched !== undefined) throw new Error(describeUnmatched(unmatched))
  const isDefaultRun = filter.length === 0 && options.mode === undefined
  return { isDefaultRun, vitestArgs: ['run', ...(isDefaultRun ? ['--mode=quick'] : []), ...args] }
}

/** Like vitest, this accepts a path or any part of one, in any letter case, and a `:LINE`. */
function matchesAny(filter, files) {
  const part = filter.replace(/:\d+$/, '')
  const relative = path.relative(root, path.resolve(root, part)) + (part.endsWith('/') ? '/' : '')
  const spellings = [part, relative].map((it) => it.replaceAll(path.sep, '/').toLowerCase())
  return files.some((file) => spellings.some((spelling) => file.includes(spelling)))
}

function describeUnmatched(filter) {
  const files = listTestFiles('scheduled')
  if (matchesAny(filter, files))
    return `only longer tests match ${filter}; run: npm test -- --mode scheduled ${filter}`
  const mirror = filter.replace(/^(\.\/)?src\//, 'test/').replace(/(\.test)?\.tsx?$/, '')
  const advice = matchesAny(mirror, files) ? `; try: npm test -- ${mirror}` : ''
  return `no test file has ${filter} in its path${advice}`
}
