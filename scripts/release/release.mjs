// This module describes a release. The version comes from package.json, and every address from the
// variables of the GitHub workflow, so that a fork publishes under its own name.
import path from 'node:path'
import { aotTarget } from '../../packaging/targets.mjs'

/** @typedef {{ name: string, tarball: string }} NpmPackage */

/**
 * @typedef {object} Release
 * @property {string} name the name of the npm package that runs on Node
 * @property {string} version
 * @property {string} tag
 * @property {boolean} isPrerelease
 * @property {boolean} isTagged whether the workflow runs for the tag, and may therefore publish
 * @property {{ name: string, url: string, image: string } | undefined} repository undefined outside
 *   a workflow
 * @property {string | undefined} runId the ID of the workflow's run
 * @property {string} folder the folder for everything that the steps produce
 * @property {string} assets the folder of the files that users download
 * @property {string} tarball the file of that package
 * @property {NpmPackage} executablePackage the npm package whose command is the executable
 * @property {string} notes
 */

/**
 * @param {{ name: string, version: string }} manifest
 * @param {{ env: NodeJS.ProcessEnv, folder: string }} options
 * @returns {Release}
 */
export function describeRelease({ name, version }, { env, folder }) {
  const tag = `v${version}`
  const isTagged = env.GITHUB_REF_TYPE === 'tag'
  if (isTagged && env.GITHUB_REF_NAME !== tag) {
    throw new Error(
      `the tag is ${env.GITHUB_REF_NAME}, but the version in package.json needs ${tag}`,
    )
  }
  const assets = path.join(folder, 'assets')
  return {
    name,
    version,
    tag,
    isPrerelease: version.includes('-'),
    isTagged,
    repository: describeRepository(env),
    runId: env.GITHUB_RUN_ID,
    folder,
    assets,
    tarball: path.join(assets, `tsctl-${version}.tgz`),
    executablePackage: {
      name: `${name}-${aotTarget}`,
      tarball: path.join(assets, `tsctl-${aotTarget}-${version}.tgz`),
    },
    notes: path.join(folder, 'notes.md'),
  }
}

/** @type {(env: NodeJS.ProcessEnv) => Release['repository']} */
function describeRepository({ GITHUB_SERVER_URL: server, GITHUB_REPOSITORY: name }) {
  if (!server || !name) return undefined
  // npm's provenance needs the exact spelling, and the name of an image must be in lowercase.
  return { name, url: `${server}/${name}`, image: `ghcr.io/${name.toLowerCase()}` }
}
