// This module builds and tests the npm package of a release that runs on Node.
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
    run('tar', ['-xzf', pack(root, { cwd })], { cwd })
    const { tarball } = release
    packFolder(path.join(cwd, 'package'), { manifest: publishedManifest(release), tarball })
  })
}

/**
 * Writes `manifest` as the package.json of `folder`, and packs the folder as `tarball`.
 * @type {(folder: string, options: { manifest: object, tarball: string }) => void}
 */
export function packFolder(folder, { manifest, tarball }) {
  fs.writeFileSync(path.join(folder, 'package.json'), `${JSON.stringify(manifest, null, 2)}\n`)
  inTemporaryFolder((cwd) => fs.copyFileSync(path.join(cwd, pack(folder, { cwd })), tarball))
}

/**
 * Returns the name of the tarball in `cwd`, which npm prints after the output of any scripts.
 * @type {(source: string, options: { cwd: string }) => string}
 */
const pack = (source, { cwd }) =>
  outputOf('npm', ['pack', '--loglevel=error', source], { cwd }).trim().split('\n').at(-1)

/**
 * Returns the field of package.json that npm compares with a package's provenance.
 * @type {(release: Release) => object}
 */
export const repositoryField = ({ repository }) =>
  repository === undefined ? {} : { repository: { type: 'git', url: `git+${repository.url}.git` } }

/**
 * Returns package.json with the repository, and without the fields that work only in a checkout.
 * @type {(release: Release) => object}
 */
export function publishedManifest(release) {
  const { scripts: _scripts, devDependencies: _devDependencies, ...published } = manifest
  return { ...published, ...repositoryField(release) }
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
