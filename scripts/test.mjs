// `npm test`: types, style and every test, on a bare clone too. With arguments, as in
// `npm test -- test/server/raft`, it passes them to vitest and skips the checks of types and style.
import { ensureBuilt, ensureInstalled, run } from '../packaging/prepare.mjs'

const vitestArgs = process.argv.slice(2)

ensureInstalled()
ensureBuilt()
try {
  if (vitestArgs.length === 0) run('npm', ['run', '--silent', 'check'])
  run('npx', ['--no-install', 'vitest', 'run', ...vitestArgs])
} catch {
  // What failed has said so itself.
  process.exitCode = 1
}
