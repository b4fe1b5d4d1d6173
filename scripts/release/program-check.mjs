// This module checks a tsctl that was installed from a file of the release.
import path from 'node:path'
import { root } from '../../packaging/options.mjs'
import { outputOf, run } from './programs.mjs'
/** @import { Release } from './release.mjs' */

/** @type {(commandLine: string[], release: Release) => void} */
export function checkVersion([command, ...args], { version }) {
  const output = outputOf(command, [...args, '--version'])
  if (output.includes(`tsctl version: ${version}\n`)) return
  throw new Error(`expected tsctl ${version}, but --version printed:\n${output}`)
}

/** @type {(file: string, release: Release) => void} */
export function checkProgram(file, release) {
  checkVersion([file], release)
  run(process.execPath, [path.join(root, 'scripts/check/smoke-test.mjs'), file])
}
