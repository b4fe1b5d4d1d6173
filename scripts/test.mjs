// `npm test` checks types and style, and runs the quick tests. It also works in a fresh clone. It
// passes its arguments to vitest. If they select tests, by a path or with `--mode`, only those run.
import '../test/support/s3/aws-isolation.mjs'
import { ensureBuilt, ensureInstalled, runNode, runNpm } from '../packaging/prepare.mjs'

/** Ends this script with `advice` if the command fails. The command prints its own error. */
function runStep(command, advice) {
  try {
    command()
  } catch {
    if (advice) console.error(advice)
    process.exit(1)
  }
}

async function readPlan() {
  // This module imports vitest, which a fresh clone has only after the installation.
  const { planTestRun } = await import('../test/support/runner/test-arguments.mjs')
  try {
    return planTestRun(process.argv.slice(2))
  } catch (error) {
    console.error(`Error: ${error.message}`)
    process.exit(1)
  }
}

runStep(ensureInstalled)
const { isDefaultRun, vitestArgs } = await readPlan()
if (isDefaultRun) {
  console.log('checking types and style ...')
  runStep(
    () => runNpm('run --silent check'),
    'No test has run. `npm run format` fixes most style errors; `npm run check` checks again.',
  )
}
runStep(ensureBuilt)
runStep(
  () => runNode('node_modules/vitest/vitest.mjs', vitestArgs),
  isDefaultRun && 'To repeat only a file that failed, run:\n  npm test -- FILE',
)
if (isDefaultRun)
  console.log('The quick tests passed. To run every test that CI runs, use:\n  npm run test:all')
