// Tests that no error about credentials contains a secret, even in the causes that --debug prints.
// test/cli/secrets/ runs the commands. These cases need mocks of the services of AWS.
import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { inspect } from 'node:util'
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest'
import { openBucket } from '../../../src/data/s3/bucket.js'
import { parseS3Location } from '../../../src/data/s3/location.js'
import { findMarkedLines, mark } from '../../cli/secrets/mark.js'
import { suiteDir } from '../../support/disks/test-dirs.js'
import { type ScriptedS3, s3Error, startScriptedS3 } from '../../support/s3/scripted-s3.js'
import { madeUpKeys, testSettings } from '../../support/s3/test-settings.js'
import { roleArn } from './credential-mocks.js'

const token = `${mark}/+=`
let mock: ScriptedS3
const dir = suiteDir()

beforeAll(async () => {
  mock = await startScriptedS3()
  await writeFile(path.join(dir, 'token'), `${token}\n`)
  // Each service repeats the token of the request in its error.
  mock.script = ({ url, headers, body }) => {
    if (url.pathname === '/text') return { body: token }
    if (url.pathname === '/container') {
      const error = { Code: 'AccessDenied', Message: `rejected ${headers.authorization}` }
      return { status: 403, body: JSON.stringify(error) }
    }
    const form = new URLSearchParams(body.toString())
    const echo = `${form.get('WebIdentityToken') ?? headers['x-amz-security-token']}`
    const error = s3Error(403, 'InvalidToken', `rejected ${echo} ${encodeURIComponent(echo)}`)
    if (!form.has('Action')) return error
    return { ...error, body: `<ErrorResponse>${error.body}</ErrorResponse>` }
  }
})
afterEach(() => void vi.unstubAllEnvs())
afterAll(() => mock[Symbol.asyncDispose]())

const keyLines = `aws_access_key_id = key\naws_secret_access_key = ${mark}`
const indented = `\n  aws_secret_access_key = ${mark}`

/** Each case has variables, the text of the default profile, and a part of the expected error. */
const cases: [string, Record<string, string>, string, string][] = [
  ['S3', { ...madeUpKeys, AWS_SESSION_TOKEN: token }, '', 'rejected *** ***'],
  [
    'a web identity',
    { AWS_WEB_IDENTITY_TOKEN_FILE: 'DIR/token', AWS_ROLE_ARN: roleArn },
    '',
    'rejected *** ***',
  ],
  [
    'a role',
    {},
    `role_arn = ${roleArn}\nsource_profile = default\n${keyLines}\naws_session_token = ${token}`,
    'rejected *** ***',
  ],
  [
    'a container',
    {
      AWS_CONTAINER_CREDENTIALS_FULL_URI: 'MOCK/container',
      AWS_CONTAINER_AUTHORIZATION_TOKEN: token,
    },
    '',
    'rejected ***',
  ],
  [
    'a container that does not send JSON',
    { AWS_CONTAINER_CREDENTIALS_FULL_URI: 'MOCK/text' },
    '',
    'its response is not JSON',
  ],
  ['a process', {}, `credential_process = TOKEN=${mark} false`, 'use sh -c'],
  ['a process below ~', {}, `credential_process = ~/keys ${mark}`, 'use sh -c'],
  ['a continued source_profile', {}, `role_arn = r\nsource_profile = a${indented}`, 'indented'],
  [
    'a continued credential_source',
    {},
    `role_arn = r\ncredential_source = a${indented}`,
    'indented',
  ],
  ['a continued ca_bundle', {}, `ca_bundle = a${indented}`, 'indented'],
  ['a continued services', {}, `services = a${indented}`, 'indented'],
  [
    'a proxy password with a percent sign',
    { ...madeUpKeys, HTTPS_PROXY: `http://me:${mark}%@127.0.0.1:9` },
    'endpoint_url = https://127.0.0.1:9',
    'percent-encoded',
  ],
  [
    'an invalid proxy',
    { ...madeUpKeys, HTTPS_PROXY: `http://me:${mark}/@127.0.0.1:9` },
    'endpoint_url = https://127.0.0.1:9',
    'percent-encoded',
  ],
]

test.for(cases)('the error of %s has no secret', async ([, variables, profile, expected]) => {
  const file = path.join(dir, 'config')
  await writeFile(file, profile && `[default]\n${profile}\n`)
  const env: Record<string, string> = { AWS_CONFIG_FILE: file, BOTO_CONFIG: path.join(dir, 'none') }
  for (const [name, value] of Object.entries(variables))
    env[name] = value.replace('DIR', dir).replace('MOCK', mock.endpoint)
  if (!profile.includes('endpoint_url')) env.AWS_ENDPOINT_URL = mock.endpoint
  // The SDK's providers read the variables of the process.
  for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value)
  const listing = testSettings({ env }).then((settings) => openBucket('b', settings).list(''))
  const text = inspect(await listing.catch((error: unknown) => error), { depth: null })
  expect(text).toContain(expected)
  expect(text).not.toContain(mark.slice(0, 8))
})

test('credentials have no printable form', async () => {
  const env = { ...madeUpKeys, AWS_SECRET_ACCESS_KEY: mark, AWS_SESSION_TOKEN: mark }
  const credentials = await (await testSettings({ env })).credentials.get()
  expect(findMarkedLines(inspect(credentials) + JSON.stringify(credentials))).toEqual([])
})

test.for([
  `s3://key:${mark}@bucket/a`,
  `s3://key:${mark}/${mark}@bucket/a`,
  `https://key:${mark}@bucket.s3.amazonaws.com/a?X-Amz-Security-Token=${mark}`,
])('%s is refused without its secret', (url) => {
  expect(() => parseS3Location(url)).toThrow('use s3://BUCKET/NAME')
  expect(() => parseS3Location(url)).not.toThrow(mark)
})
