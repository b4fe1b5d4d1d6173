// This module declares the system's programs that tests need beyond what BusyBox and macOS have.
import { spawnSync } from 'node:child_process'
import { needsInstalled, type SkipOptions } from '../runner/skipping.js'
import { findProgram } from './find-program.js'

/** Other implementations of the program have other options, and do not print this origin. */
function needsImplementation(program: string, origin: string): SkipOptions {
  const { stdout } = spawnSync(program, ['--version'], { encoding: 'utf8' })
  return needsInstalled(stdout?.includes(origin) === true, `\`${program}\` of ${origin}`)
}

export const needsBash = needsInstalled(findProgram('bash') !== undefined, 'bash')

export const needsOpenssl = needsInstalled(findProgram('openssl') !== undefined, 'openssl')

/** `script` gives a command a terminal. */
export const needsScript = needsImplementation('script', 'util-linux')

export const needsGnuDate = needsImplementation('date', 'GNU coreutils')

export const needsGnuTimeout = needsImplementation('timeout', 'GNU coreutils')

export const needsPs = process.platform === 'darwin' ? {} : needsImplementation('ps', 'procps')

export const needsGnuInstall = needsImplementation('install', 'GNU coreutils')

export const needsCurl = needsInstalled(findProgram('curl') !== undefined, 'curl')
