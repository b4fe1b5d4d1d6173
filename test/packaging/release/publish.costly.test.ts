// Tests the steps that publish a release, each of which runs a real npm several times.
import fs from 'node:fs'
import { expect, test } from 'vitest'
import { allTargets } from '../../../packaging/targets.mjs'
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

test('without a trusted publisher, the error names that step', async () => {
  const { step, uploads, registry } = await createRelease()
  registry.hasPublisher = false
  expect(await step('publish package')).toMatchObject(failure('npm has no trusted publisher'))
  expect(uploads).toEqual([])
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
