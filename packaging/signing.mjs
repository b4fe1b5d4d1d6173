// This module signs an executable for macOS ad hoc, which needs no certificate. For darwin-x64, bun
// keeps the signature of its runtime, which is invalid once the program has been added.
//
// It uses the `codesign` on PATH: Apple's, or on Linux the one that .ci/install-codesign installs.
import { execFileSync, spawnSync } from 'node:child_process'

/** @type {(target: string) => boolean} */
export const needsSignature = (target) => target.startsWith('darwin')

/** @type {() => boolean} */
export const canSign = () => spawnSync('codesign', { stdio: 'ignore' }).error === undefined

/** @param {string} file */
export function signAdHoc(file) {
  const args = ['--force', '--sign', '-', '--identifier', 'tsctl', file]
  execFileSync('codesign', args, { stdio: 'inherit' })
}
