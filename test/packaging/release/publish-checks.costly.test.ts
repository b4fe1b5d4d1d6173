// Tests the checks that precede the publication of a release. publish.costly.test.ts has the
// steps that run npm.
import fs from 'node:fs'
import { expect, test } from 'vitest'
import { imageFile } from '../../../scripts/release/image.mjs'
import { parseViewOutput } from '../../../scripts/release/npm-registry.mjs'
import { createRelease, failure, version } from './small-release.js'

test.each([
  ['npm 10 and 11', '{ "latest": "7.0.0" }'],
  ['npm 12', '[{ "latest": "7.0.0" }]'],
])('the output of `npm view` is read in the shape of %s', (_, output) => {
  expect(parseViewOutput(output)).toEqual({ latest: '7.0.0' })
})

test('an image that fails its test is not saved', async () => {
  const { step, read } = await createRelease()
  expect(await step('image')).toMatchObject(failure(`expected tsctl ${version}`))
  expect(read('calls').match(/^docker \w+/gm)).toEqual(['docker build', 'docker run'])
})

test('nothing is published without the tag, with a changed file or with a missing one', async () => {
  const { release, step, read } = await createRelease()
  const onBranch = { GITHUB_REF_TYPE: 'branch' }
  expect(await step('publish github', onBranch)).toMatchObject(failure('only the workflow'))
  fs.appendFileSync(release.tarball, 'x')
  expect(await step('publish github')).toMatchObject(failure('.tgz was changed'))
  fs.rmSync(imageFile(release, 'arm64'))
  expect(await step('publish github')).toMatchObject(failure('image-arm64.tar is missing'))
  fs.rmSync(release.executablePackage.tarball)
  expect(await step('publish github')).toMatchObject(failure(`linux-x64-${version}.tgz is missing`))
  expect(read('calls')).toBe('')
})
