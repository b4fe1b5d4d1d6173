// This module prepares a checkout. It installs dependencies and builds, so that `npm start` and
// `npm test` work in a fresh clone, and it generates the package's files when npm installs or packs
// this folder. It is plain JavaScript and imports no packages, because none may be installed yet.
import { execFileSync, execSync } from 'node:child_process'
import * as fs from 'node:fs'
import path from 'node:path'
import { root } from './options.mjs'

/**
 * Redirects output to standard error, because `npm pack` prints the name of the tarball on standard
 * output.
 */
const outputToStderr = { stdio: ['inherit', 2, 2] }

/**
 * Installs the dependencies in package-lock.json. It does nothing if they are up to date, or if
 * node_modules is a link to another checkout, which npm would empty.
 */
export function ensureInstalled() {
  const modules = path.join(root, 'node_modules')
  if (fs.lstatSync(modules, { throwIfNoEntry: false })?.isSymbolicLink()) return
  const marker = path.join(modules, '.package-lock.json')
  const lock = path.join(root, 'package-lock.json')
  if (fs.existsSync(marker) && fs.statSync(marker).mtimeMs >= fs.statSync(lock).mtimeMs) return
  console.error('installing packages (once) ...')
  // --ignore-scripts keeps this package's own scripts from building what the caller is about to
  // build. --no-global overrides the setting inherited from `npm install --global` with a git URL.
  // --include=dev overrides NODE_ENV=production, with which npm would install nothing.
  const options = '--ignore-scripts --no-global --include=dev --no-audit --no-fund'
  runNpm(`ci ${options} --loglevel=error`, outputToStderr)
}

/** Builds dist/ unless the last build is newer than all sources. Other scripts write there too. */
export function ensureBuilt() {
  if (newestMtimeMs(path.join(root, 'dist/index.js')) > newestSourceMtimeMs()) return
  console.error('building ...')
  runNode('packaging/build.mjs', [], outputToStderr)
}

/**
 * The `prepare` script of package.json. npm runs it after `npm ci` and `npm install` in a checkout,
 * before packing, and in the temporary clone when installing from a git URL. npm prepares that
 * clone twice, and with `npm install --global` it does so without installing the dependencies.
 */
export async function ensurePackaged() {
  replaceLinkToClone()
  ensureInstalled()
  ensureBuilt()
  // `npm ci` sets up a development checkout, which needs only the build.
  if (process.env.npm_command === 'ci') return
  const licensesFile = path.join(root, 'dist/LICENSES.txt')
  if (newestMtimeMs(licensesFile) > newestSourceMtimeMs()) return
  const { writeDeclarations } = await import('./declarations.mjs')
  writeDeclarations({ root, outdir: path.join(root, 'dist/types') })
  const { licenses } = await import('./licenses.mjs')
  // Write this file last, because its modification time marks the whole step as complete.
  fs.writeFileSync(licensesFile, await licenses())
}

/**
 * The `prepack` script. npm warns when it installs a tarball that has a `prepare` script, although
 * the script never runs there. This function therefore renames the script in package.json until
 * `postpack`.
 */
export async function beginPacking() {
  await ensurePackaged()
  renameScript('prepare', 'prepared')
}

/** The `postpack` script, which restores the `prepare` script. */
export const endPacking = () => renameScript('prepared', 'prepare')

function renameScript(from, to) {
  const file = path.join(root, 'package.json')
  const { atime, mtime } = fs.statSync(file)
  const text = fs.readFileSync(file, 'utf8').replace(`"${from}": `, `"${to}": `)
  // Replace the file atomically, and keep its timestamps so that the change does not trigger a
  // rebuild.
  fs.writeFileSync(`${file}.new`, text)
  fs.utimesSync(`${file}.new`, atime, mtime)
  fs.renameSync(`${file}.new`, file)
}

/**
 * Works around a bug in npm 7 to 11. `npm install --global` with a git URL links its temporary
 * clone into the global packages, unpacks the package through that link, and then deletes the
 * clone. Replacing the link with a folder makes npm unpack the package in the right location.
 */
function replaceLinkToClone() {
  const { _PACOTE_NO_PREPARE_: isClone, npm_config_global_prefix: prefix = '' } = process.env
  if (isClone === undefined || process.env.npm_config_global !== 'true') return
  for (const folder of ['lib/node_modules', 'node_modules']) {
    const link = path.join(prefix, folder, 'tsctl')
    const isLink = fs.lstatSync(link, { throwIfNoEntry: false })?.isSymbolicLink()
    if (!isLink || fs.realpathSync(link) !== fs.realpathSync(root)) continue
    fs.unlinkSync(link)
    fs.mkdirSync(link)
  }
}

function newestSourceMtimeMs() {
  const sources = ['src', 'packaging', 'package.json', 'tsconfig.json']
  return Math.max(...sources.map((source) => newestMtimeMs(path.join(root, source))))
}

/** Runs a script of the checkout on this Node. */
export function runNode(script, args, options = {}) {
  execFileSync(process.execPath, [script, ...args], { cwd: root, stdio: 'inherit', ...options })
}

/** Runs npm through the shell, because on Windows it is a batch file. */
function runNpm(commandLine, options = {}) {
  execSync(`npm ${commandLine}`, { cwd: root, stdio: 'inherit', ...options })
}

/** Returns the newest modification time of any file at or under a path, or 0 if there is none. */
function newestMtimeMs(location) {
  if (!fs.existsSync(location)) return 0
  const stats = fs.statSync(location)
  if (!stats.isDirectory()) return stats.mtimeMs
  return Math.max(
    0,
    ...fs.readdirSync(location).map((name) => newestMtimeMs(path.join(location, name))),
  )
}
