// This module runs the steps that publish a release. npm is real and has a local registry. docker
// and gh are fakes that record their arguments, and fail if the second one equals the variable
// FAILING. The owner's gh can only download the artifact of the run.
import { execFileSync } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import { expect } from 'vitest'
import { manifest } from '../../../packaging/options.mjs'
import { allTargets } from '../../../packaging/targets.mjs'
import { describeArchive } from '../../../scripts/release/archives.mjs'
import { writeChecksums } from '../../../scripts/release/checksums.mjs'
import { executableManifest } from '../../../scripts/release/executable-package.mjs'
import { imageArchitectures, imageFile } from '../../../scripts/release/image.mjs'
import { describeRelease } from '../../../scripts/release/release.mjs'
import { testDir } from '../../support/disks/test-dirs.js'
import { startFakeRegistry } from '../fake-registry.js'

export const { name, version } = manifest

/** The name of each npm package, and the argument of `publish` for it. */
export const packages = [
  { name, part: 'package' },
  { name: 'tsctl-linux-x64', part: 'executable-package' },
]

/** With these variables, npm 11 asks the registry to exchange the workflow's token for its own. */
const workflowIdentity = { GITHUB_ACTIONS: 'true', NPM_ID_TOKEN: 'workflow-token' }

/**
 * Creates a complete release of small files, and a registry on which `latest` of tsctl is
 * published. The other package has only its placeholder.
 */
export async function createRelease({ latest }: { latest?: string } = { latest: '0.0.0' }) {
  const folder = testDir()
  const write = (file: string, text = '') => {
    fs.mkdirSync(path.resolve(folder, file, '..'), { recursive: true })
    fs.writeFileSync(path.resolve(folder, file), text, { mode: 0o755 })
  }
  const read = (file: string) => fs.readFileSync(path.join(folder, file), 'utf8')
  const env = {
    PATH: `${folder}/bin:${process.env.PATH}`,
    GITHUB_SERVER_URL: 'https://git.test',
    GITHUB_REPOSITORY: 'Owner/Name',
    GITHUB_REF_TYPE: 'tag',
    GITHUB_REF_NAME: `v${version}`,
    GITHUB_ACTOR: 'owner',
    GITHUB_RUN_ID: '42',
    GITHUB_OUTPUT: `${folder}/outputs`,
  }
  const release = describeRelease(manifest, { env, folder })
  for (const target of allTargets) write(describeArchive(release, target).file)
  for (const architecture of imageArchitectures) write(imageFile(release, architecture))
  for (const file of [release.notes, 'calls']) write(file)
  write('docker-output', '{"digest":"sha256:1"}')
  write('gh-output', '{"assets":[]}')
  for (const tool of ['docker', 'gh']) {
    write(
      `bin/${tool}`,
      `#!/bin/sh\necho ${tool} "$@" >> ${folder}/calls; cat ${folder}/${tool}-output; [ "$2" != "$FAILING" ]`,
    )
  }
  const download = 'run download 42 --repo Owner/Name --name files'
  write('owner-bin/gh', `#!/bin/sh\n[ "$*" = '${download}' ] && cp -R '${release.assets}' .`)
  const tarballOf = (name: string) => path.join(release.assets, `${name}-${version}.tgz`)
  const pack = (description: string) => {
    for (const fields of [{ name, version }, executableManifest(release)]) {
      write('package/package.json', JSON.stringify({ ...fields, description }))
      execFileSync('tar', ['-czf', tarballOf(fields.name), 'package'], { cwd: folder })
    }
    writeChecksums(release.assets)
  }
  pack('the first build')

  const uploads = []
  const latestVersions = { [name]: latest, 'tsctl-linux-x64': '0.0.0' }
  const registry = { isScanning: false, acceptsPublisher: true, uploadStatus: 200, latestVersions }
  const run = await startFakeRegistry(({ method, url = '', headers }, body) => {
    if (url.startsWith('/-/npm/v1/oidc/token/exchange/')) {
      return [404, { message: 'OIDC token exchange error - package not found' }]
    }
    // These two responses complete `npm login` at once.
    const doneUrl = `http://${headers.host}/-/done`
    if (url === '/-/v1/login') return [200, { loginUrl: doneUrl, doneUrl }]
    if (url === '/-/done') return [200, { token: 'npm-token' }]
    const name = url.slice(1)
    const findUpload = () => uploads.find((upload) => upload.name === name)
    if (method === 'PUT') {
      if (registry.uploadStatus !== 200)
        return [registry.uploadStatus, { error: 'upload rejected' }]
      if (headers.authorization !== 'Bearer npm-token') return [403, {}]
      if (findUpload()) return [409, { error: 'the version is staged' }]
      uploads.push(JSON.parse(body))
    }
    const latest = latestVersions[name]
    if (latest === undefined) return [404, {}]
    const shown = registry.isScanning ? undefined : findUpload()
    const versions = { [latest]: { name, version: latest }, ...shown?.versions }
    return [200, { name, versions, 'dist-tags': { latest, ...shown?.['dist-tags'] } }]
  })
  const step = (line: string, overrides = {}) =>
    run(
      ['scripts/release/main.mjs', ...line.split(' '), `--folder=${folder}`],
      { ...env, ...(!registry.acceptsPublisher && workflowIdentity), ...overrides },
      { hasToken: registry.acceptsPublisher },
    )
  /** Runs shell commands as on the owner's machine, which has neither a workflow nor a token. */
  const runAsOwner = (commands: string) => {
    const home = testDir()
    const PATH = `${folder}/owner-bin:${process.env.PATH}`
    const ownerEnv = { PATH, HOME: home, TMPDIR: home, npm_config_browser: 'false' }
    return run(['-c', commands], ownerEnv, { hasToken: false, program: 'sh' })
  }
  return { release, step, runAsOwner, pack, read, write, tarballOf, uploads, registry }
}

export const failure = (text: string) => ({ code: 1, stderr: expect.stringContaining(text) })
