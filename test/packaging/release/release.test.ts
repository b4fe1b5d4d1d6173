// Tests the names, the manifest and the notes of a release. `npm run check:install` builds one.
import { describe, expect, test } from 'vitest'
import { executableManifest } from '../../../scripts/release/executable-package.mjs'
import { releaseNotes } from '../../../scripts/release/notes.mjs'
import { publishedManifest } from '../../../scripts/release/package.mjs'
import { describeRelease } from '../../../scripts/release/release.mjs'

const workflow = { GITHUB_SERVER_URL: 'https://git.test', GITHUB_REPOSITORY: 'Owner/Name' }
const releaseOf = (version: string, env = {}) =>
  describeRelease({ name: 'tsctl', version }, { env, folder: 'out' })

test('a tag that differs from the version is refused', () => {
  const env = { GITHUB_REF_TYPE: 'tag', GITHUB_REF_NAME: 'v1.2.1' }
  expect(() => releaseOf('1.2.0', env)).toThrow(/the tag is v1.2.1, .* needs v1.2.0/)
})

test('a version with a suffix is a prerelease', () => {
  expect(['1.2.0', '1.2.0-rc.1'].map((it) => releaseOf(it).isPrerelease)).toEqual([false, true])
})

test('the manifest names a repository only in a workflow, and has no scripts', () => {
  const { repository, scripts } = publishedManifest(releaseOf('1.2.0', workflow))
  expect([repository.url, scripts]).toEqual(['git+https://git.test/Owner/Name.git', undefined])
  expect(publishedManifest(releaseOf('1.2.0'))).not.toHaveProperty('repository')
})

test('the package with the executable names its platform, and has no script or dependency', () => {
  const release = releaseOf('1.2.0', workflow)
  const { description: _description, keywords: _keywords, ...fields } = executableManifest(release)
  expect(fields).toEqual({
    name: 'tsctl-linux-x64',
    version: '1.2.0',
    license: 'Apache-2.0',
    repository: publishedManifest(release).repository,
    bin: { tsctl: 'bin/tsctl' },
    os: ['linux'],
    cpu: ['x64'],
    libc: ['glibc'],
    preferUnplugged: true,
  })
  expect(JSON.stringify(publishedManifest(release))).not.toContain(fields.name)
})

describe('the notes', () => {
  const body = 'New.\n### Upgrading\n```\n## 1.0.0\n```\n'
  const changelog = `# Changelog\n## 2.0.0\n\n## 1.2.0-rc.1\nEarly.\n## [1.2.0] - 2027-01-01\n${body}## 1.0.0\n[a](docs/a.md) [b](https://b.test)`

  test.each(['\n', '\r\n'])('are the section of exactly that version (%j)', (lineEnd) => {
    expect(releaseNotes(changelog.replaceAll('\n', lineEnd), releaseOf('1.2.0'))).toBe(body)
  })

  test('link to the files of the tag', () => {
    expect(releaseNotes(changelog, releaseOf('1.0.0', workflow))).toBe(
      '[a](https://git.test/Owner/Name/blob/v1.0.0/docs/a.md) [b](https://b.test)\n',
    )
  })

  test('of a tag are refused while the changelog has unreleased entries', () => {
    const tagged = releaseOf('1.2.0', { GITHUB_REF_TYPE: 'tag', GITHUB_REF_NAME: 'v1.2.0' })
    const withEntry = `## Unreleased\n- More.\n${changelog}`
    expect(() => releaseNotes(withEntry, tagged)).toThrow('move the entries')
    expect(releaseNotes(withEntry, releaseOf('1.2.0'))).toBe(body)
    expect(releaseNotes(`## Unreleased\n\n## 1.2.0\n${body}`, tagged)).toBe(body)
  })

  test.each([
    ['1.3.0', 'has no section'],
    ['2.0.0', 'is empty'],
  ])('of %s are refused', (version, message) => {
    expect(() => releaseNotes(changelog, releaseOf(version))).toThrow(message)
  })
})
