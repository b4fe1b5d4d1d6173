// This module builds and tests the npm package of a release.
import fs from 'node:fs'
import path from 'node:path'
import { manifest, root } from '../../packaging/options.mjs'
import { checkProgram } from './program-check.mjs'
import { inTemporaryFolder, outputOf, run } from './programs.mjs'
/** @import { Release } from './release.mjs' */

/**
 * Packs the checkout, and packs the result again with the published manifest, so that the checkout
 * stays unchanged.
 * @param {Release} release
 */
export function buildPackage(release) {
  inTemporaryFolder((cwd) => {
    // The name of the tarball follows the output of the package's scripts.
    const pack = (source) =>
      outputOf('npm', ['pack', '--loglevel=error', source], { cwd }).trim().split('\n').at(-1)
    run('tar', ['-xzf', pack(root)], { cwd })
    const text = JSON.stringify(publishedManifest(release), null, 2)
    fs.writeFileSync(path.join(cwd, 'package/package.json'), `${text}\n`)
    fs.copyFileSync(path.join(cwd, pack('./package')), release.tarball)
  })
}

/**
 * Returns package.json with the repository, and without the fields that work only in a checkout.
 * @type {(release: Release) => object}
 */
export function publishedManifest({ repository }) {
  const { scripts: _scripts, devDependencies: _devDependencies, ...published } = manifest
  if (repository === undefined) return published
  return { ...published, repository: { type: 'git', url: `git+${repository.url}.git` } }
}

/** @param {Release} release */
export function testPackage(release) {
  inTemporaryFolder((cwd) => {
    run('npm', ['install', '--global', '--offline', `--prefix=${cwd}`, release.tarball], { cwd })
    checkProgram(path.join(cwd, 'bin/tsctl'), release)
    const program = `const { startServer } = await import('${release.name}')
      await (await startServer()).stop()`
    run(process.execPath, ['--input-type=module', '--eval', program], {
      cwd: path.join(cwd, 'lib'),
    })
  })
}
