// This module compiles programs with bun. It downloads bun from the package registry into .cache/,
// once for this machine and once for each target, because bun is also the runtime of an executable.
import { execFileSync } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import { downloadPackage } from './download-package.mjs'
import { root } from './options.mjs'
import { bunPackages, hostTarget } from './targets.mjs'

export const bunVersion = '1.4.5'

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
 * Compiles a program into `outfile`. `orders` are the bytecode order files from `codeOrders`.
 * @param {string} target
 * @param {{ entryPoint: string, outfile: string, orders?: string[] }} options
 */
export function compile(target, { entryPoint, outfile, orders = [] }) {
  const flags = [
    ...[
      '--compile',
      '--bytecode',
      '--format=esm',
      '--splitting',
      '--external=etcd3',
      '--external=vitest',
    ],
    // This sets only the file format. The embedded runtime comes from --compile-executable-path.
    `--target=bun-${target}`,
    // A short command exits before JIT compilation pays off. The executable changes this policy for
    // long-running commands.
    '--compile-jit-policy=100',
    // Bun starts in a deleted working directory only if the executable has built-in options.
    '--compile-exec-argv=--no-deprecation',
    // Ignore .env and bunfig.toml in the user's working directory, since they belong to other
    // programs.
    ...['--no-compile-autoload-dotenv', '--no-compile-autoload-bunfig'],
    `--compile-executable-path=${bunExecutable(target)}`,
    ...orders.map((file) => `--bytecode-order=${file}`),
  ]
  const args = ['build', ...flags, `--outfile=${outfile}`, entryPoint]
  execFileSync(bunExecutable(hostTarget()), args, { stdio: ['ignore', 'ignore', 'inherit'] })
  // bun appends .exe for Windows targets.
  if (!fs.existsSync(outfile)) fs.renameSync(`${outfile}.exe`, outfile)
}
