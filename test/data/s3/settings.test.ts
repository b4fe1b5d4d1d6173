// Tests that the endpoint, region and credentials of a bucket are read from the same environment
// variables and files as in the AWS tools.

import path from 'node:path'
import { afterEach, describe, expect, test, vi } from 'vitest'
import { revealCredentials } from '../../../src/data/s3/credentials.js'
import { testSettings } from '../../support/s3/test-settings.js'

afterEach(() => void vi.unstubAllEnvs())

const [accessKeyId, secretAccessKey] = ['AKIA1', 'se/cr+et=']
const configFile = path.normalize('/home/me/.aws/config')

function settingsOf(env: Record<string, string>, texts: Record<string, string> = {}) {
  const readFile = async (file: string): Promise<Buffer> => {
    const text = texts[file.replaceAll(path.sep, '/')]
    if (text === undefined) throw Object.assign(new Error(file), { code: 'ENOENT' })
    return Buffer.from(text)
  }
  return testSettings({ env: { HOME: '/home/me', ...env }, files: { readFile } })
}

test('an endpoint has path style and AWS has not, unless the profile says otherwise', async () => {
  const env = { AWS_ENDPOINT_URL: 'http://127.0.0.1:9' }
  const withStyle = (style: string) => ({
    '/home/me/.aws/config': `[default]\ns3 =\n  addressing_style = ${style}\n`,
  })
  expect((await settingsOf({})).isPathStyle).toBe(false)
  expect((await settingsOf(env)).isPathStyle).toBe(true)
  expect((await settingsOf(env, withStyle('auto'))).isPathStyle).toBe(true)
  expect((await settingsOf(env, withStyle('virtual'))).isPathStyle).toBe(false)
  expect((await settingsOf({}, withStyle('path'))).isPathStyle).toBe(true)
})

test('AWS_DEFAULT_PROFILE selects a profile, whose services name the endpoint', async () => {
  vi.stubEnv('AWS_PROFILE', undefined)
  const profile = '[profile p]\nservices = own\nendpoint_url = http://all\n'
  const services = '[services own]\ns3 =\n  endpoint_url = http://own\n'
  const env = { AWS_DEFAULT_PROFILE: 'p' }
  const files = { '/home/me/.aws/config': profile + services }
  expect((await settingsOf(env, files)).endpoint).toBe('http://own')
  const ignoring = { ...env, AWS_IGNORE_CONFIGURED_ENDPOINT_URLS: 'true' }
  expect((await settingsOf(ignoring, files)).endpoint).toBeUndefined()
  const withoutServices = settingsOf(env, { '/home/me/.aws/config': profile })
  await expect(withoutServices).rejects.toThrow('has no section [services own]')
})

test('a comment may follow a value', async () => {
  const config = `[DEFAULT]
region = eu-west-1 # Ireland
s3 = # ours
  endpoint_url = http://shared
[default]
aws_access_key_id = id ; the old one
aws_secret_access_key = a #b ;c
aws_session_token = token ; until May`
  const files = { '/etc/passwd': 'backup:x:34:34::/srv:/bin/sh', '/srv/aws': config }
  const { region, endpoint, credentials } = await settingsOf(
    { AWS_CONFIG_FILE: '~backup/aws' },
    files,
  )
  expect([region, endpoint]).toEqual(['eu-west-1', 'http://shared'])
  expect(revealCredentials(await credentials.get())).toMatchObject({
    accessKeyId: 'id',
    secretAccessKey: 'a',
    sessionToken: 'token',
  })
})

test.each(['/ca', '/ca #2'])('ca_bundle = /ca #2 finds the file %s', async (file) => {
  const files = { '/home/me/.aws/config': '[default]\nca_bundle = /ca #2', [file]: 'text' }
  await expect(settingsOf({}, files)).rejects.toThrow('contains no PEM certificate')
})

test.each([
  ['p', "[profile p]\nservices = my s\n[services 'my s']\ns3 =\n  endpoint_url = http://own"],
  ['a[1]', '[profile a[1]]\nendpoint_url = http://own'],
  ['p', '[profile p] # see [q]\nendpoint_url = http://own'],
])('the profile %s is found in %j', async (name, config) => {
  const settings = await settingsOf({ AWS_PROFILE: name }, { '/home/me/.aws/config': config })
  expect(settings.endpoint).toBe('http://own')
})

test('an unusable CA bundle is reported', async () => {
  const env = { AWS_CA_BUNDLE: '/ca' }
  await expect(settingsOf(env)).rejects.toThrow('open /ca: no such file or directory')
  await expect(settingsOf(env, { '/ca': 'text' })).rejects.toThrow('contains no PEM certificate')
})

test('environment variables take precedence over the profile', async () => {
  const config =
    '[default]\nregion=eu-west-1\nendpoint_url=http://file\ns3 =\n  endpoint_url = http://s3file\n'
  const files = { '/home/me/.aws/config': config }
  const endpointOf = async (...args: Parameters<typeof settingsOf>) =>
    (await settingsOf(...args)).endpoint
  const env = { AWS_ENDPOINT_URL: 'http://all' }
  expect(await endpointOf({})).toBeUndefined()
  expect(await endpointOf({}, files)).toBe('http://s3file')
  expect(await endpointOf(env, files)).toBe('http://all')
  const both = { ...env, AWS_ENDPOINT_URL_S3: 'http://s3' }
  expect(await endpointOf(both)).toBe('http://s3')
  await expect(endpointOf({ AWS_ENDPOINT_URL: 's3.example.com' })).rejects.toThrow('not s3.ex')
  const withPassword = endpointOf({ AWS_ENDPOINT_URL: 'https://me:secret@s3.example.com' })
  await expect(withPassword).rejects.toThrow(/not https:\/\/\*+:\*+@s3\.example\.com$/)
  expect((await settingsOf({}, files)).region).toBe('eu-west-1')
  expect((await settingsOf({ AWS_DEFAULT_REGION: 'a', AWS_REGION: 'b' }, files)).region).toBe('b')
  expect((await settingsOf({ AWS_DEFAULT_REGION: 'a' }, files)).region).toBe('a')
  expect((await settingsOf({})).region).toBe('us-east-1')
})

describe('credentials', () => {
  const keys = { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey }

  test('are read from environment variables', async () => {
    const { credentials } = await settingsOf({ ...keys, AWS_SESSION_TOKEN: 't' })
    expect(revealCredentials(await credentials.get())).toMatchObject({
      accessKeyId,
      secretAccessKey,
      sessionToken: 't',
    })
  })

  const profileKeys = `aws_access_key_id=${accessKeyId}\naws_secret_access_key=${secretAccessKey}\n`
  const otherProfile = '[other]\naws_access_key_id=no\naws_secret_access_key=no\n'
  const cases: Record<string, string> = {
    'in the standard format': `${otherProfile}[backup]\n${profileKeys}`,
    'with Windows line ends and a byte order mark': `\uFEFF[backup]\r\n${profileKeys.replaceAll('\n', '\r\n')}`,
    'with blanks and comments': `# [x]\n ; y\n[backup] # mine\n\n${profileKeys.replaceAll('=', ' = ').replace('et = ', 'et=')}`,
    'with indented lines': `[backup]\n${profileKeys.replaceAll(/^(?=.)/gm, '  ')}${otherProfile}`,
    'with uppercase names and a trailing comment': `[backup]\n${profileKeys.replace('aws_access', 'AWS_ACCESS').replace('\n', '  # since May\n')}`,
  }
  for (const [what, text] of Object.entries(cases)) {
    test(`are read from a profile ${what}`, async () => {
      const { credentials } = await settingsOf(
        { AWS_PROFILE: 'backup', AWS_SHARED_CREDENTIALS_FILE: '/keys' },
        { '/keys': text },
      )
      expect(revealCredentials(await credentials.get())).toMatchObject({
        accessKeyId,
        secretAccessKey,
      })
    })
  }

  test('are read again when another tool has renewed them', async () => {
    const files: Record<string, string> = {
      '/home/me/.aws/config': `[profile "my backup"]\n${profileKeys}`,
    }
    const { credentials } = await settingsOf({ AWS_PROFILE: 'my backup' }, files)
    expect(revealCredentials(await credentials.get())).toMatchObject({
      accessKeyId,
      secretAccessKey,
    })
    files['/home/me/.aws/credentials'] = `[my backup]\n${profileKeys}aws_session_token = new\n`
    const renewed = { accessKeyId, secretAccessKey, sessionToken: 'new' }
    expect(revealCredentials(await credentials.get())).toMatchObject(renewed)
    for (const file of Object.keys(files)) files[file] = ''
    expect(revealCredentials(await credentials.get())).toMatchObject(renewed)
  })

  test('that are missing cause an error that lists every source', async () => {
    const { credentials } = await settingsOf({})
    await expect(credentials.get()).rejects.toThrow(
      /AWS_ACCESS_KEY_ID.*"default" in .*WEB_IDENTITY.*CONTAINER.*instance role/,
    )
    await expect(credentials.get()).rejects.toThrow(`"default" in ${configFile}`)
  })

  test.each([
    [{ AWS_PROFILE: 'p' }, `the profile "p" is not in ${configFile} or`],
    [{ AWS_ACCESS_KEY_ID: 'a' }, 'but AWS_SECRET_ACCESS_KEY is not'],
  ])('are not taken from another source with %o', async (env, message) => {
    await expect(settingsOf(env)).rejects.toThrow(message)
  })
})
