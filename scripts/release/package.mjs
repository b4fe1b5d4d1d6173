// This module builds, tests and publishes the npm package of a release.
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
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
  })
}

/**
 * Publishes the tarball, unless an earlier attempt has done so. npm never accepts a version twice.
 * @param {Release} release
 */
export function publishPackage({ name, version, tarball, isPrerelease }) {
  const id = `${name}@${version}`
  const published = publishedIntegrity(id)
  if (published === undefined) {
    const tagFlags = isPrerelease ? ['--tag=next'] : []
    return run('npm', ['publish', tarball, '--access=public', ...tagFlags], { env: envWithToken() })
  }
  const digest = createHash('sha512').update(fs.readFileSync(tarball)).digest('base64')
  if (published !== `sha512-${digest}`) {
    throw new Error(`${id} is already published with other contents; release a new version`)
  }
  console.log(`${id} is already published with the same contents`)
}

/** @type {(id: string) => string | undefined} */
function publishedIntegrity(id) {
  const { stdout } = spawnSync('npm', ['view', id, 'dist', '--json'], { encoding: 'utf8' })
  const { error, integrity } = JSON.parse(stdout || '{}')
  if (error === undefined || error.code === 'E404') return integrity
  throw new Error(`cannot look up ${id}: ${error.summary}`)
}

/**
 * Passes NPM_TOKEN to npm. Without a token, npm logs in as the workflow (trusted publishing).
 * @returns {NodeJS.ProcessEnv}
 */
function envWithToken() {
  if (!process.env.NPM_TOKEN) return process.env
  const { host, pathname } = new URL(outputOf('npm', ['config', 'get', 'registry']))
  return { ...process.env, [`npm_config_//${host}${pathname}:_authToken`]: process.env.NPM_TOKEN }
}
