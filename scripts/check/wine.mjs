// `npm run check:wine -- NODE_FOLDER` runs `npm start`, smoke-test.mjs and the unit tests with
// Windows' Node under Wine, in a fresh copy of this checkout. NODE_FOLDER contains node.exe and
// npm.cmd. It needs a registry, for the packages that are built for Windows.
//
// Wine's taskkill lacks /T, so terminating the descendants of a command cannot be tested.
import '../../test/support/s3/aws-isolation.mjs'
import { execFileSync, spawnSync } from 'node:child_process'
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { root } from '../../packaging/options.mjs'

const nodeFolder = path.resolve(process.argv[2] ?? '')
if (!fs.existsSync(path.join(nodeFolder, 'node.exe'))) {
  console.error('usage: npm run check:wine -- FOLDER, where FOLDER contains node.exe and npm.cmd')
  process.exit(2)
}

const prefix = fs.mkdtempSync(path.join(os.tmpdir(), 'tsctl-wine-'))
// Paths on Windows often contain a space.
const checkout = path.join(prefix, 'drive_c', 'my projects', 'tsctl')
const outputOf = (file, ...args) => execFileSync(file, args, { cwd: root, encoding: 'utf8' }).trim()
/** INTEROP=required would demand programs that the job on Windows does not have either. */
const isInherited = ([name]) => !/^(npm_|INTEROP$)/i.test(name)
const env = {
  ...Object.fromEntries(Object.entries(process.env).filter(isInherited)),
  CI: 'true',
  // This selects the tests that start no process or server.
  USING: 'nothing',
  WINEPREFIX: prefix,
  WINEDEBUG: '-all',
  WINEPATH: `Z:${nodeFolder.replaceAll('/', '\\')}`,
  npm_config_registry: outputOf('npm', 'config', 'get', 'registry'),
  npm_config_cache: 'C:\\npm-cache',
  npm_config_offline: 'true',
}

/**
 * Runs a command line with its output in a file. Node fails to use the handles that it inherits
 * from Unix, so this script, which uses none, gives the command handles that Windows opened.
 */
const launcher = `
  const log = require('fs').openSync('../output.log', 'w')
  const options = { shell: true, stdio: ['ignore', log, log] }
  process.exit(require('child_process').spawnSync(process.argv[1], options).status ?? 1)`

function runInWine(commandLine) {
  console.log(`\n> ${commandLine}`)
  const options = { cwd: checkout, env, stdio: 'ignore' }
  const { status } = spawnSync('wine', ['node.exe', '-e', launcher, commandLine], options)
  console.log(fs.readFileSync(path.join(checkout, '../output.log'), 'utf8'))
  if (status !== 0) throw new Error(`${commandLine} exited with ${status}`)
}

function copyCheckout() {
  const names = outputOf('git', 'ls-files', '--cached', '--others', '--exclude-standard')
  for (const name of names.split('\n')) {
    const source = path.join(root, name)
    if (fs.existsSync(source)) fs.cpSync(source, path.join(checkout, name))
  }
}

/** Downloads the packages with this machine's npm, so that Wine needs no network. */
function fillNpmCache() {
  const cache = `--cache=${path.join(prefix, 'drive_c', 'npm-cache')}`
  const args = ['ci', '--os=win32', '--cpu=x64', '--ignore-scripts', '--loglevel=error', cache]
  execFileSync('npm', args, { cwd: checkout, stdio: 'inherit' })
  fs.rmSync(path.join(checkout, 'node_modules'), { recursive: true })
}

/**
 * esbuild.exe takes its random numbers from a library that Wine 8.0 lacks. This links one that
 * forwards to an older function with the same signature.
 */
function addRandomLibrary() {
  const library = path.join(prefix, 'drive_c/windows/system32/bcryptprimitives.dll')
  if (fs.existsSync(library)) return
  const definition = path.join(prefix, 'random.def')
  fs.writeFileSync(definition, 'EXPORTS\nProcessPrng = advapi32.SystemFunction036\n')
  execFileSync('x86_64-w64-mingw32-ld', ['--shared', '--entry=0', '-o', library, definition])
}

try {
  console.log(outputOf('wine', '--version'))
  execFileSync('wine', ['winecfg', '-v', 'win10'], { env, stdio: 'ignore' })
  addRandomLibrary()
  copyCheckout()
  fillNpmCache()
  runInWine('npm start')
  runInWine('node scripts/check/smoke-test.mjs')
  // Wine's cmd.exe leaves npm's vitest.cmd early and reports success.
  runInWine('node node_modules/vitest/vitest.mjs run --mode quick')
} finally {
  // This ends only the processes of our own Wine prefix.
  spawnSync('wineserver', ['--kill'], { env })
  fs.rmSync(prefix, { recursive: true, force: true, maxRetries: 5 })
}
