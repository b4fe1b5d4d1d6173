// This module publishes the package on npm, and looks up what is already there.
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import fs from 'node:fs'
import { outputOf, run } from './programs.mjs'
/** @import { Release } from './release.mjs' */

/**
 * Returns whether the release becomes the default on npm, for the image and on GitHub. A prerelease
 * does not, and neither does a fix for an older version.
 * @type {(release: Release) => boolean}
 */
export function isLatest({ name, version, isPrerelease }) {
  if (isPrerelease) return false
  const { latest } = lookUp(name, 'dist-tags')
  // npm also tags a prerelease as latest if it is the first version of a package.
  if (latest === undefined || latest.includes('-')) return true
  return version.localeCompare(latest, 'en', { numeric: true }) >= 0
}

/**
 * Publishes the tarball, unless an earlier attempt has done so. npm never accepts a version twice.
 * @param {Release} release
 */
export function publishPackage(release) {
  const { name, version, tarball, isPrerelease } = release
  const id = `${name}@${version}`
  const published = lookUp(id, 'dist').integrity
  if (published === undefined) {
    const otherTag = isPrerelease ? 'next' : 'backport'
    const flags = ['--access=public', `--tag=${isLatest(release) ? 'latest' : otherTag}`]
    return run('npm', ['publish', tarball, ...flags], { env: envWithToken() })
  }
  const digest = createHash('sha512').update(fs.readFileSync(tarball)).digest('base64')
  if (published !== `sha512-${digest}`) {
    throw new Error(`${id} is already published with other contents; release a new version`)
  }
  console.log(`${id} is already published with the same contents`)
}

/**
 * Returns a field of a published package, or an empty object if npm does not have the package.
 * @type {(id: string, field: string) => Record<string, string | undefined>}
 */
function lookUp(id, field) {
  const { stdout } = spawnSync('npm', ['view', id, field, '--json'], { encoding: 'utf8' })
  const { error, ...value } = JSON.parse(stdout || '{}')
  if (error === undefined || error.code === 'E404') return value
  throw new Error(`cannot look up ${id}: ${error.summary}`)
}

/**
 * Passes NPM_TOKEN to npm. Without a token, npm logs in as the workflow (trusted publishing).
 * @returns {NodeJS.ProcessEnv}
 */
function envWithToken() {
  if (!process.env.NPM_TOKEN) {
    console.log('NPM_TOKEN is not set, so release.yml must be a trusted publisher on npm')
    return process.env
  }
  const { host, pathname } = new URL(outputOf('npm', ['config', 'get', 'registry']))
  return { ...process.env, [`npm_config_//${host}${pathname}:_authToken`]: process.env.NPM_TOKEN }
}
