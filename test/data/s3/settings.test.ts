// Tests that the endpoint, region and credentials of a bucket are read from the same environment
// variables and files as in the AWS tools.
import { describe, expect, test } from 'vitest'
import { bucketBaseUrl } from '../../../src/data/s3/request.js'
import { loadBucketSettings } from '../../../src/data/s3/settings.js'
import { systemClock as clock } from '../../../src/platform/clock.js'
import { systemRandom as random } from '../../../src/platform/random.js'

const [accessKeyId, secretAccessKey] = ['AKIA1', 'se/cr+et=']

function settingsOf(env: Record<string, string>, texts: Record<string, string> = {}) {
  const readFile = async (file: string): Promise<Buffer> => {
    const text = texts[file]
    if (text === undefined) throw Object.assign(new Error(file), { code: 'ENOENT' })
    return Buffer.from(text)
  }
  return loadBucketSettings({
    env: { HOME: '/home/me', ...env },
    files: { readFile },
    clock,
    random,
  })
}

test('builds a virtual-hosted or path-style URL, as the server requires', () => {
  const addresses = [
    bucketBaseUrl('b', { endpoint: undefined, region: 'eu-west-1' }),
    bucketBaseUrl('b.example.com', { endpoint: undefined, region: 'eu-west-1' }),
    bucketBaseUrl('b', { endpoint: undefined, region: 'cn-north-1' }),
    bucketBaseUrl('b', { endpoint: 'http://127.0.0.1:9000/', region: 'x' }),
    bucketBaseUrl('b', { endpoint: 'https://example.com/s3', region: 'x' }),
  ]
  expect(addresses).toEqual([
    'https://b.s3.eu-west-1.amazonaws.com',
    'https://s3.eu-west-1.amazonaws.com/b.example.com',
    'https://b.s3.cn-north-1.amazonaws.com.cn',
    'http://127.0.0.1:9000/b',
    'https://example.com/s3/b',
  ])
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
  await expect(withPassword).rejects.toThrow(/not https:\/\/…@s3\.example\.com$/)
  expect((await settingsOf({}, files)).region).toBe('eu-west-1')
  expect((await settingsOf({ AWS_DEFAULT_REGION: 'a', AWS_REGION: 'b' }, files)).region).toBe('b')
  expect((await settingsOf({})).region).toBe('us-east-1')
})

describe('credentials', () => {
  const keys = { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey }

  test('are read from environment variables', async () => {
    const { credentials } = await settingsOf({ ...keys, AWS_SESSION_TOKEN: 't', AWS_PROFILE: 'p' })
    expect(await credentials()).toEqual({ accessKeyId, secretAccessKey, sessionToken: 't' })
  })

  const profileKeys = `aws_access_key_id=${accessKeyId}\naws_secret_access_key=${secretAccessKey}\n`
  const otherProfile = '[other]\naws_access_key_id=no\naws_secret_access_key=no\n'
  const cases: Record<string, string> = {
    'in the standard format': `${otherProfile}[backup]\n${profileKeys}`,
    'with Windows line ends and a byte order mark': `\uFEFF[backup]\r\n${profileKeys.replaceAll('\n', '\r\n')}`,
    'with blanks and comments': `# [x]\n ; y\n[ backup ] # mine\n\n${profileKeys.replaceAll('=', ' = ').replace('et = ', 'et=')}`,
    'with indented lines': `[backup]\n${profileKeys.replaceAll(/^(?=.)/gm, '  ')}${otherProfile}`,
    'with uppercase names and a trailing comment': `[backup]\n${profileKeys.replace('aws_access', 'AWS_ACCESS').replace('\n', '  # since May\n')}`,
  }
  for (const [what, text] of Object.entries(cases)) {
    test(`are read from a profile ${what}`, async () => {
      const { credentials } = await settingsOf(
        { AWS_PROFILE: 'backup', AWS_SHARED_CREDENTIALS_FILE: '/keys' },
        { '/keys': text },
      )
      expect(await credentials()).toEqual({ accessKeyId, secretAccessKey })
    })
  }

  test('are read again when another tool has renewed them', async () => {
    const files: Record<string, string> = {
      '/home/me/.aws/config': `[profile my backup]\n${profileKeys}`,
    }
    const { credentials } = await settingsOf({ AWS_PROFILE: 'my backup' }, files)
    expect(await credentials()).toEqual({ accessKeyId, secretAccessKey })
    files['/home/me/.aws/credentials'] = `[my backup]\n${profileKeys}aws_session_token = new\n`
    const renewed = { accessKeyId, secretAccessKey, sessionToken: 'new' }
    expect(await credentials()).toEqual(renewed)
    for (const file of Object.keys(files)) files[file] = ''
    expect(await credentials()).toEqual(renewed)
  })

  test('that are missing cause an error that names the profile', async () => {
    const { credentials } = await settingsOf({ AWS_PROFILE: 'p' })
    await expect(credentials()).rejects.toThrow('the profile "p" has no access key')
  })
})
