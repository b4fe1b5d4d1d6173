// Tests each source of credentials with the built program, against mocks on loopback. S3, STS and
// SSO have a private CA and are reached through a proxy. TSCTL_BINARY selects the executable.

import { execFile } from 'node:child_process'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { mkdir, writeFile } from 'node:fs/promises'
import http from 'node:http'
import net, { type AddressInfo } from 'node:net'
import path from 'node:path'
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { openBucket } from '../../../src/data/s3/bucket.js'
import { revealCredentials } from '../../../src/data/s3/credentials.js'
import { suiteDir } from '../../support/disks/test-dirs.js'
import { tlsFixture } from '../../support/network/tls-fixture.js'
import { programArgv } from '../../support/programs/program.js'
import { repetitions } from '../../support/runner/repetitions.js'
import { suiteResource } from '../../support/runner/suite-resource.js'
import { type ScriptedResponse, s3Error, startScriptedS3 } from '../../support/s3/scripted-s3.js'
import { madeUpKeys, testSettings } from '../../support/s3/test-settings.js'
import { roleArn, serveLogins, serveMetadata } from './credential-mocks.js'

describe('the built program', () => {
  const aws = suiteResource(() => startScriptedS3({ hasTls: true }))
  const metadata = suiteResource(() => startScriptedS3())
  const home = suiteDir()
  let tunnelCount = 0
  /** The proxy connects every tunnel to the mock, whichever host the client names. */
  const proxy = http.createServer().on('connect', (_request, client: net.Socket) => {
    tunnelCount++
    const server = net.connect(Number(new URL(aws.endpoint).port), '127.0.0.1')
    client.write('HTTP/1.1 200 OK\r\n\r\n')
    client.on('error', () => server.destroy()).pipe(server)
    server.on('error', () => client.destroy()).pipe(client)
  })

  beforeAll(async () => {
    aws.script = serveLogins
    metadata.script = serveMetadata
    await once(proxy.listen(0, '127.0.0.1'), 'listening')
    const cache = path.join(home, '.aws/sso/cache')
    await mkdir(cache, { recursive: true })
    const login = { accessToken: 'old', expiresAt: new Date(0), refreshToken: 'r' }
    await writeFile(
      path.join(cache, `${createHash('sha1').update('work').digest('hex')}.json`),
      JSON.stringify({ ...login, clientId: 'c', clientSecret: 's' }),
    )
    await writeFile(path.join(home, 'token'), 'pod')
    const key = { Version: 1, AccessKeyId: 'process', SecretAccessKey: 's' }
    await writeFile(path.join(home, 'key.json'), JSON.stringify(key))
    await writeFile(path.join(home, 'locked.sh'), 'echo vault is sealed >&2; exit 1')
    await writeFile(
      path.join(home, 'config'),
      `[profile "my keys"]\naws_access_key_id = static\naws_secret_access_key = s
[profile role]\nrole_arn = ${roleArn}\nsource_profile = my keys
[profile process]\ncredential_process = cat key.json
[profile locked]\ncredential_process = sh locked.sh
[profile sso]\nsso_session = work\nsso_account_id = 123456789012\nsso_role_name = backup
[sso-session work]\nsso_region = eu-west-1\nsso_start_url = https://127.0.0.1:9/start`,
    )
  })

  afterAll(() => proxy.close())

  beforeEach(() => {
    aws.requests.length = 0
    tunnelCount = 0
  })

  /** Looks up an object that does not exist, and returns standard error. */
  function lookUp(variables: Record<string, string>): Promise<string> {
    const [program = '', ...programArgs] = programArgv()
    const env = {
      PATH: process.env.PATH,
      HOME: home,
      AWS_CONFIG_FILE: '~/config',
      // Nothing listens on this port, so a request that bypasses the proxy fails.
      AWS_ENDPOINT_URL: 'https://127.0.0.1:9',
      HTTPS_PROXY: `127.0.0.1:${(proxy.address() as AddressInfo).port}`,
      AWS_CA_BUNDLE: tlsFixture('ca.crt'),
      AWS_EC2_METADATA_SERVICE_ENDPOINT: metadata.endpoint,
      AWS_EC2_METADATA_DISABLED: 'false',
      ...variables,
    }
    const args = [...programArgs, 'snapshot', 'status', 's3://backups/a.db']
    return new Promise((resolve) => {
      execFile(program, args, { env, cwd: home }, (_error, _stdout, stderr) => resolve(stderr))
    })
  }
  const notFound = 'Error: stat s3://backups/a.db: no such file or directory\n'

  const sources: [string, () => Record<string, string>, string][] = [
    ['variables, before a profile', () => ({ ...madeUpKeys, AWS_PROFILE: 'role' }), 'key'],
    ['a role in a profile', () => ({ AWS_DEFAULT_PROFILE: 'role' }), 'sts-static'],
    ['credential_process', () => ({ AWS_PROFILE: 'process' }), 'process'],
    ['SSO with an expired token', () => ({ AWS_PROFILE: 'sso' }), 'sso-refreshed'],
    [
      'a web identity',
      () => ({ AWS_WEB_IDENTITY_TOKEN_FILE: 'token', AWS_ROLE_ARN: roleArn }),
      'sts-pod',
    ],
    [
      'a container',
      () => ({
        AWS_CONTAINER_CREDENTIALS_FULL_URI: metadata.endpoint,
        AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: 'token',
      }),
      'metadata-pod',
    ],
    ['an instance role', () => ({}), 'metadata-v2'],
  ]
  // credential-order.costly.test.ts tests every source in this process.
  const always = sources.filter(([name]) => /^(SSO|an instance role)/.test(name))
  test.each(repetitions({ always, all: sources }))(
    'gets credentials from %s',
    async (_, variables, accessKeyId) => {
      expect(await lookUp(variables())).toBe(notFound)
      expect(aws.requests.at(-1)?.accessKeyId).toBe(accessKeyId)
      // A tunnel that was dropped during its handshake would carry no request.
      expect(tunnelCount).toBeLessThanOrEqual(aws.requests.length)
    },
  )

  test('trusts the server behind the proxy only with the CA', async () => {
    expect(await lookUp({ ...madeUpKeys, AWS_CA_BUNDLE: '' })).toMatch(/not trusted.*AWS_CA_BUNDLE/)
  })

  test('reports a failing source instead of using the instance role', async () => {
    expect(await lookUp({ AWS_PROFILE: 'locked' })).toMatch(/"locked" failed: .*vault is sealed/)
    expect(aws.requests).toEqual([])
  })

  test('lists the sources if the metadata service is unreachable', async () => {
    const stderr = await lookUp({ AWS_EC2_METADATA_SERVICE_ENDPOINT: 'http://127.0.0.1:9' })
    expect(stderr).toMatch(/^Error: no credentials for S3: looked for .*instance role \(.+\)\n$/)
  })

  test('bypasses the proxy for NO_PROXY, and trusts the server only with the CA', async () => {
    const direct = { ...madeUpKeys, AWS_ENDPOINT_URL: aws.endpoint, NO_PROXY: '127.0.0.0/8' }
    expect(await lookUp(direct)).toBe(notFound)
    expect(await lookUp({ ...direct, AWS_CA_BUNDLE: '' })).toMatch(/not trusted.*AWS_CA_BUNDLE/)
    expect(tunnelCount).toBe(0)
  })
})

test('a line break within a variable is reported without its value', async () => {
  const env = { AWS_ACCESS_KEY_ID: 'k', AWS_SECRET_ACCESS_KEY: 's', AWS_SESSION_TOKEN: 'Zq\n9' }
  const fetching = testSettings({ env }).then(({ credentials }) => credentials.get())
  await expect(fetching).rejects.toThrow(/^(?!.*Zq).*AWS_SESSION_TOKEN contains a line break/)
})

test('line breaks after the keys in variables are ignored', async () => {
  const env = { AWS_ACCESS_KEY_ID: 'k\n', AWS_SECRET_ACCESS_KEY: 's\r\n', AWS_SESSION_TOKEN: 't\n' }
  const credentials = await (await testSettings({ env })).credentials.get()
  expect(revealCredentials(credentials)).toEqual({
    accessKeyId: 'k',
    secretAccessKey: 's',
    sessionToken: 't',
  })
})

const container = (url: string) => ({ AWS_CONTAINER_CREDENTIALS_FULL_URI: url })
const webIdentity = (url: string) => ({
  AWS_ENDPOINT_URL_STS: url,
  AWS_WEB_IDENTITY_TOKEN_FILE: tlsFixture('ca.crt'),
  AWS_ROLE_ARN: roleArn,
})
const stsError = (status: number, code: string): ScriptedResponse => ({
  status,
  body: `<ErrorResponse>${s3Error(status, code, 'why').body}</ErrorResponse>`.replace(
    /<\?.*\?>/,
    '',
  ),
})

test.each([
  ['EAGAIN', 'status: 503', container, { status: 503 }],
  ['EAGAIN', 'ECONNREFUSED', () => container('http://127.0.0.1:9'), {}],
  [
    'EACCES',
    '(Denied: why)',
    container,
    { status: 403, body: '{"Code":"Denied","Message":"why"}' },
  ],
  ['EAGAIN', 'why (Unavailable)', webIdentity, stsError(503, 'Unavailable')],
  ['EACCES', 'why (AccessDenied)', webIdentity, stsError(403, 'AccessDenied')],
])('a failing service gives %s and the reason %s', async (code, reason, variablesFor, response) => {
  await using service = await startScriptedS3()
  service.script = () => response
  const env: Record<string, string> = variablesFor(service.endpoint)
  // The SDK's providers read the process's variables.
  for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value)
  onTestFinished(() => void vi.unstubAllEnvs())
  const settings = await testSettings({ env }, { endpoint: service.endpoint })
  const fetching = openBucket('backups', settings).list('')
  await expect(fetching).rejects.toMatchObject({ code, message: expect.stringContaining(reason) })
})
