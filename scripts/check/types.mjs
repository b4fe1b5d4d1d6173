// This script type-checks src/, scripts/ and bench/, or the project that its argument names. Tests
// need no types. The scripts import modules from test/, and tsc has no option to skip an imported
// file, so the errors in test/ are removed from its output.
import '../../test/support/s3/aws-isolation.mjs'
import { spawnSync } from 'node:child_process'
import { realpathSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import path from 'node:path'
import { root } from '../../packaging/options.mjs'

// tsc prints paths relative to its working directory, in which links are resolved.
const project = realpathSync(process.argv[2] ?? path.join(root, 'tsconfig.scripts.json'))
const tsc = path.join(root, 'node_modules/typescript/bin/tsc')

// tsc uses four checkers by default. They repeat part of the work, which pays only on four cores.
const checkers = availableParallelism() >= 4 ? '4' : '1'
const args = [tsc, '--pretty', 'false', '--checkers', checkers, '-p', project]

const { status, stdout } = spawnSync(process.execPath, args, {
  cwd: path.dirname(project),
  // tsc is written in Go. Fewer collections save a fifth of its time, for little more memory.
  env: { ...process.env, GOGC: '400' },
  encoding: 'utf8',
  stdio: ['ignore', 'pipe', 'inherit'],
})
// An error begins with its file, and continues on indented lines.
const errors = stdout.split(/^(?=\S)/m).filter((error) => error !== '')
const reported = errors.filter((error) => !error.startsWith('test/'))
const hasCrashed = status === null || (status !== 0 && errors.length === 0)
process.stdout.write(reported.join(''))
if (reported.length > 0 || hasCrashed) process.exitCode = 1
