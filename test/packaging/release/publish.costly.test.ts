// Tests the steps that publish a release, each of which runs a real npm several times.
import fs from 'node:fs'
import { expect, test } from 'vitest'
import { allTargets } from '../../../packaging/targets.mjs'
import { readCodeBlocks } from '../../support/code-blocks.js'
import { createRelease, failure, version } from './small-release.js'

test('the package is published once, and other contents under its version are refused', async () => {
  const { release, step, pack, uploads } = await createRelease()
  expect(await step('publish package')).toMatchObject({ code: 0 })
  const data = fs.readFileSync(release.tarball, 'base64')
  expect(Object.values(uploads[0]._attachments)).toMatchObject([{ data }])
  expect(await step('publish package')).toMatchObject({ code: 0 })
  pack('another build')
  expect(await step('publish package')).toMatchObject(failure('with other contents'))
  expect(uploads).toHaveLength(1)
})

test('while npm scans the upload, a second attempt says to wait, and succeeds later', async () => {
  const { step, registry } = await createRelease()
  registry.isScanning = true
  expect(await step('publish package')).toMatchObject({ code: 0 })
  expect(await step('publish package')).toMatchObject(failure('npm is still scanning'))
  registry.isScanning = false
  expect(await step('publish package')).toMatchObject({ code: 0 })
})

test.each([
  { latest: '0.0.0', tag: 'latest' },
  { latest: '100.0.0', tag: 'backport' },
])('after a refused login, the printed commands publish under $tag', async ({ latest, tag }) => {
  const { release, step, runAsOwner, uploads, registry } = await createRelease({ latest })
  const distTag = release.isPrerelease ? 'next' : tag
  registry.acceptsPublisher = false
  const refused = await step('publish package')
  expect(refused).toMatchObject(failure('did not accept this workflow as a trusted publisher'))
  expect(refused.stderr).toContain('no provenance')
  expect(uploads).toEqual([])

  const [, commands = ''] = refused.stderr.split('Error: ').at(-1).split('\n\n')
  expect(await runAsOwner(commands)).toMatchObject({ code: 0 })
  const data = fs.readFileSync(release.tarball, 'base64')
  expect(Object.values(uploads[0]._attachments)).toMatchObject([{ data }])
  expect(uploads[0]['dist-tags']).toEqual({ [distTag]: version })

  // npm refuses the login before it can report the scan, so the error must say to wait.
  registry.isScanning = true
  expect(await step('publish package')).toMatchObject(failure('Wait until `npm view'))
  registry.isScanning = false
  for (const part of ['package', 'image', 'github']) {
    expect(await step(`publish ${part}`)).toMatchObject({ code: 0 })
  }
  expect(uploads).toHaveLength(1)

  const [documented] = readCodeBlocks('docs/internals/releasing.md', 'If publishing fails', 'sh')
  const values = { RUN_ID: '42', 'OWNER/NAME': 'Owner/Name', VERSION: version, TAG: distTag }
  const filledIn = documented.replace(/RUN_ID|OWNER\/NAME|VERSION|TAG/g, (name) => values[name])
  expect(filledIn.trimEnd()).toBe(commands.replace(/^ {2}/gm, ''))
})

test.each([403, 404, 500])('status %i of an upload is not blamed on the login', async (status) => {
  const { step, registry } = await createRelease()
  registry.uploadStatus = status
  const result = await step('publish package', { npm_config_fetch_retries: '0' })
  expect(result).toMatchObject(failure('Error: cannot publish'))
  expect(result.stderr).toMatch(/^Error: .*upload rejected/m)
  expect(result.stderr).not.toMatch(/trusted publisher|by hand/)
})

test('without the placeholder on npm, the error names that step', async () => {
  const { step, uploads } = await createRelease({})
  expect(await step('publish package')).toMatchObject(failure('publish the placeholder'))
  expect(uploads).toEqual([])
})

test('the image gets the name of the repository, and an index of both architectures', async () => {
  const { step, read } = await createRelease()
  expect(await step('publish image')).toMatchObject({ code: 0 })
  const image = `ghcr.io/owner/name:${version}`
  const pushes = [`docker push ${image}-x64`, `docker push ${image}-arm64`]
  expect(read('calls').match(/docker push .*/g)).toEqual(pushes)
  expect(read('calls')).toMatch(new RegExp(`create --tag=${image} .*${image}-x64 ${image}-arm64\n`))
  expect(read('outputs')).toBe('name=ghcr.io/owner/name\ndigest=sha256:1\n')
})

test('the release on GitHub gets the notes, the archives, the tarball and the checksums', async () => {
  const { release, step, read } = await createRelease()
  expect(await step('publish github', { FAILING: 'view' })).toMatchObject({ code: 0 })
  expect(read('calls')).toMatch(/ create .*--draft .*\n.* upload .*\n.* edit .*--draft=false/)
  const args = read('calls').split(/\s/)
  expect(args).toContain(`--latest=${!release.isPrerelease}`)
  expect(args).toContain(`--notes-file=${release.notes}`)
  expect(args.filter((arg) => arg.startsWith(release.assets))).toHaveLength(allTargets.length + 2)
})

test('an existing release on GitHub is completed, and does not displace a newer version', async () => {
  const { step, read } = await createRelease({ latest: '100.0.0' })
  expect(await step('publish github')).toMatchObject({ code: 0 })
  expect(read('calls').match(/(?<=^gh release )\w+/gm)).toEqual(['view', 'upload', 'edit'])
  expect(read('calls')).toContain('--latest=false')
})
