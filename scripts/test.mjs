// `npm test` runs the type check, the linter and the core tier of the tests, and also works in a
// fresh clone. It passes its arguments to vitest. If they select tests, by a path or with `--mode`,
// it skips the type check and the linter.
import '../test/support/s3/aws-isolation.mjs'
import { ensureBuilt, ensureInstalled, runNode, runNpm } from '../packaging/prepare.mjs'

ensureInstalled()
ensureBuilt()
// This module imports vitest, which a fresh clone has only now.
const { planTestRun } = await import('../test/support/runner/test-arguments.mjs')
const { checksSource, vitestArgs } = planTestRun(process.argv.slice(2))
try {
  if (checksSource) runNpm('run --silent check')
  runNode('node_modules/vitest/vitest.mjs', vitestArgs)
} catch {
  // The failed command has already printed its error.
  process.exitCode = 1
}
