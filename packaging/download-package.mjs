// This module downloads the files of one package, without its dependencies, into a folder.
import fs from 'node:fs'
import path from 'node:path'
import spawn from 'cross-spawn'

/**
 * npm runs in `projectDir`, so that the npmrc files of the project, the user and the machine all
 * apply: they may name a mirror and its CA. `npm install --prefix` would ignore two of them.
 * `npm pack` verifies the integrity of the package, and accepts one for another platform.
 *
 * @param {string} spec a name with a version
 * @param {{ folder: string, projectDir: string }} options `folder` must not exist yet
 */
export function downloadPackage(spec, { folder, projectDir }) {
  const run = (program, args, cwd) => {
    const { error, status } = spawn.sync(program, args, { cwd, stdio: ['ignore', 'ignore', 2] })
    if (status !== 0) throw new Error(`${program} failed to fetch ${spec}`, { cause: error })
  }
  fs.mkdirSync(path.dirname(folder), { recursive: true })
  // The folder appears last, so that an interrupted download is not taken as complete.
  const workDir = fs.mkdtempSync(`${folder}-download-`)
  try {
    const options = ['--loglevel=error', `--pack-destination=${workDir}`]
    run('npm', ['pack', ...options, spec], projectDir)
    run('tar', ['-xzf', ...fs.readdirSync(workDir)], workDir)
    fs.renameSync(path.join(workDir, 'package'), folder)
  } finally {
    fs.rmSync(workDir, { recursive: true, force: true })
  }
}
