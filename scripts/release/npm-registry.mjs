// This module publishes the packages on npm, and looks up what is already there.
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import fs from 'node:fs'
import path from 'node:path'
/** @import { NpmPackage, Release } from './release.mjs' */

/**
 * Returns whether the release becomes the default on npm, for the image and on GitHub. A prerelease
 * does not, and neither does a fix for an older version.
 * @type {(release: Release) => boolean}
 */
export function isLatest({ name, version, isPrerelease }) {
  const latest = lookUpLatest(name)
  return !isPrerelease && version.localeCompare(latest, 'en', { numeric: true }) >= 0
}

/** @type {(name: string) => string} */
function lookUpLatest(name) {
  const { latest } = lookUp(name, 'dist-tags')
  if (latest !== undefined) return latest
  throw new Error(`${name} is not on npm; publish the placeholder of docs/internals/releasing.md`)
}

/**
 * Publishes the tarball, unless an earlier attempt has done so. npm never accepts a version twice.
 * It logs in as the workflow (trusted publishing), which works only for a package that exists.
 * Every package gets the tag of the one that runs on Node.
 * @type {(release: Release, npmPackage: NpmPackage) => void}
 */
export function publishPackage(release, npmPackage) {
  const { version, isPrerelease } = release
  const { name, tarball } = npmPackage
  const id = `${name}@${version}`
  const published = lookUp(id, 'dist').integrity
  if (published === undefined) {
    // This fails with a remedy if the package does not exist, which npm reports as a refused login.
    if (name !== release.name) lookUpLatest(name)
    const otherTag = isPrerelease ? 'next' : 'backport'
    const flags = ['--access=public', `--tag=${isLatest(release) ? 'latest' : otherTag}`]
    return upload(release, npmPackage, flags)
  }
  const digest = createHash('sha512').update(fs.readFileSync(tarball)).digest('base64')
  if (published !== `sha512-${digest}`) {
    throw new Error(`${id} is already published with other contents; release a new version`)
  }
  console.log(`${id} is already published with the same contents`)
}

/**
 * npm hides a new version while it scans it, and meanwhile rejects a second upload with 409. The
 * contents of the first upload cannot be compared until then, so the release must not continue.
 * @type {(release: Release, npmPackage: NpmPackage, flags: string[]) => void}
 */
function upload(release, npmPackage, flags) {
  const id = `${npmPackage.name}@${release.version}`
  const { status, stdout } = spawnSync('npm', ['publish', npmPackage.tarball, ...flags, '--json'], {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
    // The result lists every file of the package.
    maxBuffer: Number.POSITIVE_INFINITY,
  })
  if (status === 0) return console.log(`${id} is uploaded; npm shows it after scanning it`)
  const { error } = stdout ? parseViewOutput(stdout) : {}
  // The job has no token of its own, so npm reports every failed login as ENEEDAUTH.
  if (error?.code === 'ENEEDAUTH') throw new Error(describeRefusedLogin(release, npmPackage, flags))
  if (error?.code !== 'E409') throw new Error(`cannot publish ${id}: ${error?.summary ?? status}`)
  throw new Error(
    `npm is still scanning an earlier upload of ${id}, which can take 15 minutes or more; ` +
      `wait until \`npm view ${id}\` shows it, and then run this job again`,
  )
}

/**
 * Returns the error for a refused login, with the commands that publish the tarball by hand. npm
 * can refuse even a correct trusted publisher (https://github.com/npm/cli/issues/9969). The
 * commands download this run's artifact, because `publishPackage` then accepts no other build.
 * @type {(release: Release, npmPackage: NpmPackage, flags: string[]) => string}
 */
function describeRefusedLogin({ version, repository, runId, folder }, { name, tarball }, flags) {
  const id = `${name}@${version}`
  return `cannot publish ${id}: npm did not accept this workflow as a trusted publisher.
If the trusted publisher of ${name} is missing or has expired, create it as
docs/internals/releasing.md describes, and use "Re-run failed jobs". If npm still refuses, publish
this run's tarball by hand:

  cd "$(mktemp -d)" &&
    gh run download ${runId} --repo ${repository?.name} --name files &&
    npm login &&
    npm publish ./${path.relative(folder, tarball)} ${flags.join(' ')}

That version then has no provenance on npm. Wait until \`npm view ${id}\` shows it, and then use
"Re-run failed jobs" to complete the release.`
}

/**
 * Returns a field of a published package, or an empty object if npm does not have the package.
 * @type {(id: string, field: string) => Record<string, string | undefined>}
 */
function lookUp(id, field) {
  const { stdout } = spawnSync('npm', ['view', id, field, '--json'], { encoding: 'utf8' })
  if (!stdout) throw new Error(`cannot look up ${id}: npm printed nothing`)
  const { error, ...value } = parseViewOutput(stdout)
  if (error === undefined || error.code === 'E404') return value
  throw new Error(`cannot look up ${id}: ${error.summary}`)
}

/**
 * Returns the one result of `npm view --json`. npm 12 prints it in an array, unless it is an error.
 * @type {(text: string) => Record<string, any>}
 */
export function parseViewOutput(text) {
  const output = JSON.parse(text)
  return Array.isArray(output) ? output[0] : output
}
