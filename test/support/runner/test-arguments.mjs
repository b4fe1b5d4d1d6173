// This module decides what `npm test` runs for its arguments.
import { parseCLI } from 'vitest/node'

/**
 * Only a path or `--mode` replaces the core tier. vitest's own parser tells a path from the value
 * of an option, as in `--reporter verbose`.
 *
 * @param {readonly string[]} args
 * @returns {{ checksSource: boolean, vitestArgs: string[] }}
 */
export function planTestRun(args) {
  const { filter, options } = parseCLI(['vitest', 'run', ...args], { allowUnknownOptions: true })
  const selectsTests = filter.length > 0 || options.mode !== undefined
  const tierArgs = selectsTests ? [] : ['--mode=core']
  return { checksSource: !selectsTests, vitestArgs: ['run', ...tierArgs, ...args] }
}
