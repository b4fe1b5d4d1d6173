// This module lists the platforms for which the single executable is built, and names its files.
import path from 'node:path'
import { root } from './options.mjs'

/** The suffix of bun's package name for each target. */
export const bunPackages = {
  'linux-x64': 'linux-x64-baseline',
  'linux-arm64': 'linux-aarch64',
  'linux-x64-musl': 'linux-x64-musl-baseline',
  'linux-arm64-musl': 'linux-aarch64-musl',
  'darwin-x64': 'darwin-x64',
  'darwin-arm64': 'darwin-aarch64',
  'windows-x64': 'windows-x64-baseline',
  'windows-arm64': 'windows-aarch64',
}

export const allTargets = Object.keys(bunPackages)

export function hostTarget() {
  const isMusl =
    process.platform === 'linux' && !process.report.getReport().header.glibcVersionRuntime
  return `${process.platform.replace('win32', 'windows')}-${process.arch}${isMusl ? '-musl' : ''}`
}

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
