// This module compiles programs with bun. It downloads bun from the package registry into .cache/,
// once for this machine and once for each target, because bun is also the runtime of an executable.
import { spawnSync } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import { downloadPackage } from './download-package.mjs'
import { root } from './options.mjs'
import { bunPackages, defaultCompilation, hostTarget, platformOf } from './targets.mjs'

export const bunVersion = '1.5.0'

/** Returns the folder of a package from the registry, which it downloads if necessary. */
export function ensurePackage(name, packageVersion) {
  const folder = path.join(root, '.cache', 'packages', `${name}@${packageVersion}`)
  if (!fs.existsSync(folder))
    downloadPackage(`${name}@${packageVersion}`, { folder, projectDir: root })
  return folder
}

function bunExecutable(target) {
  const folder = path.join(ensurePackage(`@oven/bun-${bunPackages[target]}`, bunVersion), 'bin')
  return path.join(
    folder,
    fs.readdirSync(folder).find((file) => /^bun(\.exe)?$/.test(file)),
  )
}

/**
 * @typedef {object} CompileOptions
 * @property {string} entryPoint
 * @property {string} outfile
 * @property {import('./targets.mjs').Compilation} [compilation]
 * @property {string[] | 'record'} [orders] the files of `codeOrders`, or 'record' for an executable
 *   that can write them
 */

/** @type {(target: string, options: CompileOptions) => void} */
export function compile(target, options) {
  const { entryPoint, outfile, compilation = defaultCompilation(target), orders = [] } = options
  const flags = [
    ...['--compile', '--format=esm', '--splitting', '--external=etcd3', '--external=vitest'],
    // Bun starts in a deleted working directory only if the executable has built-in options.
    '--compile-exec-argv=--no-deprecation',
    // Ignore .env and bunfig.toml in the user's working directory, since they belong to other
    // programs.
    ...['--no-compile-autoload-dotenv', '--no-compile-autoload-bunfig'],
    `--define=BUILT_COMPILATION=${JSON.stringify(compilation)}`,
    ...(compilation === 'bytecode' ? bytecodeFlags(target, orders) : aotFlags(orders)),
    ...(compilation === 'aot-hardened' ? ['--aot-harden=proof-checks,bounds-checks'] : []),
  ]
  runBun(['build', ...flags, `--outfile=${outfile}`, entryPoint])
  // bun appends .exe for Windows targets.
  if (!fs.existsSync(outfile)) fs.renameSync(`${outfile}.exe`, outfile)
}

/** @type {(target: string, orders: string[] | 'record') => string[]} */
const bytecodeFlags = (target, orders) => [
  '--bytecode',
  // This sets only the file format. The embedded runtime comes from --compile-executable-path.
  `--target=bun-${platformOf(target)}`,
  `--compile-executable-path=${bunExecutable(target)}`,
  // A short command exits before JIT compilation pays off. The executable changes this policy for
  // long-running commands.
  '--compile-jit-policy=100',
  ...(orders === 'record' ? [] : orders.map((file) => `--bytecode-order=${file}`)),
]

/** @type {(orders: string[] | 'record') => string[]} */
const aotFlags = (orders) => [
  '--aot',
  // Without it, --preload or --inspect in a user's BUN_OPTIONS would keep tsctl from starting.
  '--compile-inspector',
  ...(orders === 'record' ? ['--aot-record-order'] : orders.map((file) => `--aot-order=${file}`)),
]

/**
 * The compiler warns of users' regular expressions, of a worker whose source is a string, and of
 * optional packages that libraries try to load. All of them work.
 */
const expectedWarnings =
  /^warn: (TS100058|TS100082|.*"(supports-color|bufferutil)").*\n +at .*\n+/gm

/** @param {string[]} args */
function runBun(args) {
  const options = { stdio: ['ignore', 'ignore', 'pipe'], encoding: 'utf8' }
  const { error, status, signal, stderr } = spawnSync(bunExecutable(hostTarget()), args, options)
  if (error !== undefined) throw error
  process.stderr.write(stderr.replace(expectedWarnings, ''))
  if (status === 0) return
  const remedy = args.includes('--aot') ? '; a build with --bytecode needs less memory' : ''
  throw new Error(`bun ended with ${signal === null ? status : signal + remedy}`)
}
