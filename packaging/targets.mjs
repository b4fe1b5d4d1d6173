// This module lists the platforms for which the single executable is built, and names its files.
import path from 'node:path'
import { root } from './options.mjs'

/** The suffix of bun's package name for each target. */
export const bunPackages = {
  'linux-x64': 'linux-x64',
  'linux-x64-bytecode': 'linux-x64',
  'linux-arm64': 'linux-aarch64',
  'linux-x64-musl': 'linux-x64-musl',
  'linux-arm64-musl': 'linux-aarch64-musl',
  'darwin-x64': 'darwin-x64',
  'darwin-arm64': 'darwin-aarch64',
  'windows-x64': 'windows-x64',
  'windows-arm64': 'windows-aarch64',
}

export const allTargets = Object.keys(bunPackages)

export function hostTarget() {
  const isMusl =
    process.platform === 'linux' && !process.report.getReport().header.glibcVersionRuntime
  return `${process.platform.replace('win32', 'windows')}-${process.arch}${isMusl ? '-musl' : ''}`
}

/**
 * Returns the platform on which the executable of a target runs.
 * @type {(target: string) => string}
 */
export const platformOf = (target) => target.replace(/-bytecode$/, '')

/**
 * `aot` is machine code that was compiled ahead of time, and `aot-hardened` also checks the
 * compiler's assumptions at run time. `bytecode` runs in Bun's interpreter and JIT compilers.
 * @typedef {'aot' | 'aot-hardened' | 'bytecode'} Compilation
 */

/** Bun's compiler is experimental, so it is used only for the target on which all tests run. */
export const aotTarget = 'linux-x64'

/**
 * Bun can compile ahead of time only for the platform on which it runs.
 * @type {(target: string, host?: string) => Compilation}
 */
export const defaultCompilation = (target, host = hostTarget()) =>
  target === aotTarget && target === host ? 'aot' : 'bytecode'

/**
 * Parses a comma-separated list of targets, or `all`.
 * @type {(list: string) => string[]}
 */
export function parseTargets(list) {
  const targets = list === 'all' ? allTargets : list.split(',')
  const unknown = targets.find((target) => !allTargets.includes(target))
  if (unknown === undefined) return targets
  throw new Error(`unknown target ${unknown}; use ${allTargets.join(', ')}, or all`)
}

/** @type {(target: string) => string} */
export const executableExtension = (target) => (target.startsWith('windows') ? '.exe' : '')

/**
 * Returns the file that the build writes. The name has no target if it is for this machine.
 * @type {(target: string) => string}
 */
export function builtExecutable(target) {
  const suffix = target === hostTarget() ? '' : `-${target}`
  return path.join(root, 'dist/bin', `tsctl${suffix}${executableExtension(target)}`)
}
