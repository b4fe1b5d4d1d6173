// `npm test` runs the type check, the linter and the core tier of the tests, and also works in a
// fresh clone. Given arguments, as in `npm test -- test/raft`, it passes them to vitest and skips
// the type check and the linter.
import '../test/support/aws-isolation.mjs'
import { ensureBuilt, ensureInstalled, runNode, runNpm } from '../packaging/prepare.mjs'

const vitestArgs = process.argv.slice(2)
const hasArgs = vitestArgs.length > 0
const tierArgs = hasArgs || process.env.SUITE === 'full' ? [] : ['--mode=core']

ensureInstalled()
ensureBuilt()
try {
  if (!hasArgs) runNpm('run --silent check')
  runNode('node_modules/vitest/vitest.mjs', ['run', ...tierArgs, ...vitestArgs])
} catch {
  // The failed command has already printed its error.
  process.exitCode = 1
}
