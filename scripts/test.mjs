// `npm test` checks types and style, and runs the quick tests. It also works in a fresh clone. It
// passes its arguments to vitest. If they select tests, by a path or with `--mode`, only those run.
import '../test/support/s3/aws-isolation.mjs'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import path from 'node:path'
import { root } from '../packaging/options.mjs'
import { ensureBuilt, ensureInstalled, runNode } from '../packaging/prepare.mjs'

/** A command that fails has already printed its error. */
function succeeds(command) {
  try {
    command()
    return true
  } catch {
    return false
  }
}

function fail(message) {
  if (message) console.error(message)
  process.exit(1)
}

async function runChecks() {
  console.error('checking types and style ...')
  // Biome would create a folder among the user's caches.
  const env = { ...process.env, XDG_CACHE_HOME: path.join(root, '.cache') }
  const child = spawn('npm run --silent check', { cwd: root, env, shell: true, stdio: 'inherit' })
  const [code] = await once(child, 'close')
  return code === 0
}

async function readPlan() {
  // This module imports vitest, which a fresh clone has only after the installation.
  const { planTestRun } = await import('../test/support/runner/test-arguments.mjs')
  try {
    return planTestRun(process.argv.slice(2))
  } catch (error) {
    fail(`Error: ${error.message}`)
  }
}

ensureInstalled()
const { isDefaultRun, vitestArgs } = await readPlan()
// The checks run during the build, which leaves a core idle.
const checksPassed = isDefaultRun ? runChecks() : true
const isBuilt = succeeds(ensureBuilt)
if (!(await checksPassed))
  fail('No test has run. `npm run format` fixes most style errors; `npm run check` checks again.')
if (!isBuilt) fail('No test has run, because the build failed.')
if (!succeeds(() => runNode('node_modules/vitest/vitest.mjs', vitestArgs)))
  fail(isDefaultRun && 'To repeat only a file that failed, run:\n  npm test -- FILE')
if (isDefaultRun)
  console.log('The quick tests passed. To run every test that CI runs, use:\n  npm run test:all')
