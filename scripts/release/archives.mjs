// This module builds and tests the archives of a release. Each has one folder with the executable
// of a target, the manual and the licenses.
import fs from 'node:fs'
import path from 'node:path'
import { copyDocuments } from '../../packaging/documents.mjs'
import { root } from '../../packaging/options.mjs'
import { needsSignature } from '../../packaging/signing.mjs'
import {
  builtExecutable,
  executableExtension,
  hostTarget,
  platformOf,
} from '../../packaging/targets.mjs'
import { checkProgram } from './program-check.mjs'
import { inTemporaryFolder, run } from './programs.mjs'
/** @import { Release } from './release.mjs' */

/**
 * Names the archive of a target. `folder` and `executable` are paths inside it.
 * @type {(release: Release, target: string) => Record<'file' | 'folder' | 'executable', string>}
 */
export function describeArchive({ assets, version }, target) {
  const folder = `tsctl-${version}-${target}`
  const file = path.join(assets, folder + (target.startsWith('windows') ? '.zip' : '.tar.gz'))
  return { file, folder, executable: path.join(folder, `tsctl${executableExtension(target)}`) }
}

/** @param {string[]} targets */
export function buildExecutables(targets) {
  run(process.execPath, [path.join(root, 'packaging/binary.mjs'), `--target=${targets.join(',')}`])
}

/** @type {(release: Release, targets: string[]) => void} */
export function buildArchives(release, targets) {
  for (const target of targets) {
    const { file, folder, executable } = describeArchive(release, target)
    inTemporaryFolder((cwd) => {
      copyDocuments(path.join(cwd, folder))
      fs.copyFileSync(builtExecutable(target), path.join(cwd, executable))
      fs.chmodSync(path.join(cwd, executable), 0o755)
      if (file.endsWith('.zip')) return run('zip', ['-qrX', file, folder], { cwd })
      // When root unpacks an archive, the files get the owner that it records.
      run('tar', ['--owner=0', '--group=0', '--numeric-owner', '-czf', file, folder], { cwd })
    })
  }
}

/** @type {(release: Release, target: string) => void} */
export function testArchive(release, target) {
  withUnpackedExecutable(release, target, (executable) => {
    if (needsSignature(target)) run('codesign', ['--verify', '--strict', executable])
    checkProgram(executable, release)
  })
}

/** @type {(release: Release, target: string, test: (executable: string) => void) => void} */
export function withUnpackedExecutable(release, target, test) {
  if (platformOf(target) !== hostTarget()) {
    throw new Error(`${target} must be tested on its own system, but this one is ${hostTarget()}`)
  }
  const { file, executable } = describeArchive(release, target)
  // The tar of Windows reads zip files. The one of Git, which may come first on PATH, does not.
  const tar = process.platform === 'win32' ? `${process.env.SystemRoot}\\System32\\tar.exe` : 'tar'
  inTemporaryFolder((cwd) => {
    run(tar, ['-xf', file], { cwd })
    // Some tests run the program as another user.
    fs.chmodSync(cwd, 0o755)
    test(path.join(cwd, executable))
  })
}
