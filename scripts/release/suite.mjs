// This module runs every test that uses the program on an executable of the release that was
// compiled ahead of time. The compiler analyzes the whole program, so a test of another build does
// not show that this file is right.
import fs from 'node:fs'
import path from 'node:path'
import { root } from '../../packaging/options.mjs'
import { aotTarget } from '../../packaging/targets.mjs'
import { withUnpackedExecutable } from './archives.mjs'
import { verifyChecksums } from './checksums.mjs'
import { imageExecutable } from './image.mjs'
import { run } from './programs.mjs'
/** @import { Release } from './release.mjs' */

/** @type {Record<string, (release: Release) => void>} */
export const suiteSubjects = {
  archive(release) {
    verifyChecksums(release.assets)
    withUnpackedExecutable(release, aotTarget, runTestsWith)
  },
  image(release) {
    const file = imageExecutable(release, 'x64')
    // A workflow's artifacts lose their modes.
    fs.chmodSync(file, 0o755)
    runTestsWith(file)
  },
}

/** @type {(release: Release, subject?: string) => void} */
export function runSuite(release, subject = '') {
  if (!Object.hasOwn(suiteSubjects, subject)) {
    throw new Error(`specify what to test: ${Object.keys(suiteSubjects).join(', ')}`)
  }
  suiteSubjects[subject](release)
}

/** @param {string} executable */
function runTestsWith(executable) {
  const env = { ...process.env, USING: 'program', TSCTL_BINARY: executable }
  const args = [path.join(root, 'scripts/test.mjs'), '--mode=scheduled']
  run(process.execPath, args, { cwd: root, env })
}
