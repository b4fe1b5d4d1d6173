// Tests the steps that publish a release, each of which runs a real npm several times.
import { createHash } from 'node:crypto'
import fs from 'node:fs'
import { describe, expect, test } from 'vitest'
import { allTargets } from '../../../packaging/targets.mjs'
import { readCodeBlocks } from '../../support/code-blocks.js'
import { createRelease, failure, packages, version } from './small-release.js'

describe.each(packages)('$name', ({ name, part }) => {
  test('the package is published once, and other contents under its version are refused', async () => {
    const { tarballOf, step, pack, uploads } = await createRelease()
    expect(await step(`publish ${part}`)).toMatchObject({ code: 0 })
    const data = fs.readFileSync(tarballOf(name), 'base64')
    expect(Object.values(uploads[0]._attachments)).toMatchObject([{ data }])
    expect(await step(`publish ${part}`)).toMatchObject({ code: 0 })
    pack('another build')
    expect(await step(`publish ${part}`)).toMatchObject(failure('with other contents'))
    expect(uploads).toHaveLength(1)
  })

  test('while npm scans the upload, a second attempt says to wait, and succeeds later', async () => {
    const { step, registry } = await createRelease()
    registry.isScanning = true
    expect(await step(`publish ${part}`)).toMatchObject({ code: 0 })
    expect(await step(`publish ${part}`)).toMatchObject(
      failure(`npm is still scanning an earlier upload of ${name}@`),
    )
    registry.isScanning = false
    expect(await step(`publish ${part}`)).toMatchObject({ code: 0 })
  })

  test.each([
    { latest: '0.0.0', tag: 'latest' },
    { latest: '100.0.0', tag: 'backport' },
  ])('after a refused login, the printed commands publish under $tag', async ({ latest, tag }) => {
    const { release, tarballOf, step, runAsOwner, uploads, registry } = await createRelease({
      latest,
    })
    const distTag = release.isPrerelease ? 'next' : tag
    registry.acceptsPublisher = false
    const refused = await step(`publish ${part}`)
    expect(refused).toMatchObject(failure('did not accept this workflow as a trusted publisher'))
    expect(refused.stderr).toContain(`the trusted publisher of ${name} is missing`)
    expect(refused.stderr).toContain('no provenance')
    expect(uploads).toEqual([])

    const [, commands = ''] = refused.stderr.split('Error: ').at(-1).split('\n\n')
    expect(await runAsOwner(commands)).toMatchObject({ code: 0 })
    const data = fs.readFileSync(tarballOf(name), 'base64')
    expect(Object.values(uploads[0]._attachments)).toMatchObject([{ data }])
    expect(uploads[0]['dist-tags']).toEqual({ [distTag]: version })

    // npm refuses the login before it can report the scan, so the error must say to wait.
    registry.isScanning = true
    expect(await step(`publish ${part}`)).toMatchObject(failure(`Wait until \`npm view ${name}@`))
    registry.isScanning = false
    for (const repeated of [part, 'image', 'github']) {
      expect(await step(`publish ${repeated}`)).toMatchObject({ code: 0 })
    }
    expect(uploads).toHaveLength(1)

    const [documented] = readCodeBlocks('docs/internals/releasing.md', 'If publishing fails', 'sh')
    const values = {
      RUN_ID: '42',
      'OWNER/NAME': 'Owner/Name',
      PACKAGE: name,
      VERSION: version,
      TAG: distTag,
    }
    const filledIn = documented.replace(
      /RUN_ID|PACKAGE|OWNER\/NAME|VERSION|TAG/g,
      (key) => values[key],
    )
    expect(filledIn.trimEnd()).toBe(commands.replace(/^ {2}/gm, ''))
  })

  test('without the placeholder on npm, the error names that step', async () => {
    const { step, uploads, registry } = await createRelease()
    registry.latestVersions[name] = undefined
    expect(await step(`publish ${part}`)).toMatchObject(
      failure(`${name} is not on npm; publish the placeholder`),
    )
    expect(uploads).toEqual([])
  })
})

test('the executable gets the tag with which tsctl has just been published', async () => {
  const { release, step, uploads } = await createRelease()
  for (const { part } of packages) expect(await step(`publish ${part}`)).toMatchObject({ code: 0 })
  const tags = { [release.isPrerelease ? 'next' : 'latest']: version }
  expect(uploads).toMatchObject(packages.map(({ name }) => ({ name, 'dist-tags': tags })))
})

test.each([403, 404, 500])('status %i of an upload is not blamed on the login', async (status) => {
  const { step, registry } = await createRelease()
  registry.uploadStatus = status
  const result = await step('publish package', { npm_config_fetch_retries: '0' })
  expect(result).toMatchObject(failure('Error: cannot publish'))
  expect(result.stderr).toMatch(/^Error: .*upload rejected/m)
  expect(result.stderr).not.toMatch(/trusted publisher|by hand/)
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

test('the release on GitHub gets the notes, the archives, the tarballs and the checksums', async () => {
  const { release, step, read } = await createRelease()
  expect(await step('publish github', { FAILING: 'view' })).toMatchObject({ code: 0 })
  expect(read('calls')).toMatch(/ create .*--draft .*\n.* upload .*\n.* edit .*--draft=false/)
  const args = read('calls').split(/\s/)
  expect(args).toContain(`--latest=${!release.isPrerelease}`)
  expect(args).toContain(`--notes-file=${release.notes}`)
  expect(args.filter((arg) => arg.startsWith(release.assets))).toHaveLength(allTargets.length + 3)
})

test('an existing release on GitHub is completed, and does not displace a newer version', async () => {
  const { step, read } = await createRelease({ latest: '100.0.0' })
  expect(await step('publish github')).toMatchObject({ code: 0 })
  expect(read('calls').match(/(?<=^gh release )\w+/gm)).toEqual(['view', 'upload', 'edit'])
  expect(read('calls')).toContain('--latest=false')
})

test('a repeated job uploads only the files that GitHub lacks, or has with other contents', async () => {
  const { release, step, read, write } = await createRelease()
  const assets = fs.readdirSync(release.assets).map((name) => {
    const hash = createHash('sha256').update(fs.readFileSync(`${release.assets}/${name}`))
    return { name, digest: `sha256:${hash.digest('hex')}` }
  })
  write('gh-output', JSON.stringify({ assets }))
  expect(await step('publish github')).toMatchObject({ code: 0 })
  expect(read('calls')).not.toContain(' upload ')

  const [missing, changed, ...others] = assets
  write('gh-output', JSON.stringify({ assets: [{ ...changed, digest: 'sha256:1' }, ...others] }))
  expect(await step('publish github')).toMatchObject({ code: 0 })
  const files = [missing, changed].map(({ name }) => `${release.assets}/${name}`)
  expect(read('calls')).toContain(`--clobber ${files.join(' ')}\n`)
})
