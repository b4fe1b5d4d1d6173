// Tests that tsctl chooses the same credentials as botocore, and waits and retries as it does.
import { once } from 'node:events'
import { mkdir, writeFile } from 'node:fs/promises'
import net from 'node:net'
import path from 'node:path'
import { afterEach, beforeAll, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { run } from '../../support/cli/run.js'
import { suiteDir } from '../../support/disks/test-dirs.js'
import { suiteResource } from '../../support/runner/suite-resource.js'
import { type ScriptedS3, startScriptedS3 } from '../../support/s3/scripted-s3.js'
import { testSettings } from '../../support/s3/test-settings.js'
import { eventually } from '../../support/servers/cluster.js'
import { type CredentialCase, credentialCases, homeFiles } from './credential-cases.js'
import { serveLogins, serveMetadata } from './credential-mocks.js'

const mock = suiteResource(() => startScriptedS3())
const home = suiteDir()

const serveAll: ScriptedS3['script'] = (request) =>
  /^\/(latest|container)/.test(request.url.pathname) ? serveMetadata(request) : serveLogins(request)

beforeAll(async () => {
  await mkdir(path.join(home, '.aws/sso/cache'), { recursive: true })
  for (const [name, text] of Object.entries(homeFiles)) await writeFile(path.join(home, name), text)
})

beforeEach(() => {
  mock.script = serveAll
  mock.requests.length = 0
})

afterEach(() => void vi.unstubAllEnvs())

/** Writes the files, and returns the variables. The SDK's providers read them from the process. */
async function configure({ config = '', credentials = '', env }: Partial<CredentialCase>) {
  const fill = (text: string): string =>
    text.replaceAll('HOME', home).replaceAll('MOCK', mock.endpoint)
  await writeFile(path.join(home, 'config'), fill(config))
  await writeFile(path.join(home, 'credentials'), fill(credentials))
  const templates = {
    HOME: 'HOME',
    PATH: process.env.PATH ?? '',
    AWS_CONFIG_FILE: 'HOME/config',
    AWS_SHARED_CREDENTIALS_FILE: 'HOME/credentials',
    BOTO_CONFIG: 'HOME/none',
    AWS_ENDPOINT_URL: 'MOCK',
    AWS_EC2_METADATA_SERVICE_ENDPOINT: 'MOCK',
    AWS_EC2_METADATA_DISABLED: 'true',
    ...env,
  }
  const variables = Object.entries(templates).map(([name, text]) => [name, fill(text)] as const)
  for (const [name, value] of variables) vi.stubEnv(name, value)
  return Object.fromEntries(variables)
}

test.each(Object.entries(credentialCases))('%s', async (_, credentialCase) => {
  const env = await configure(credentialCase)
  const accessKeyId = await testSettings({ env })
    .then(async ({ credentials }) => (await credentials.get()).accessKeyId)
    .catch((error) => void expect(error).toMatchObject({ code: 'EACCES' }))
  expect(accessKeyId).toBe(credentialCase.botocore)
})

test('a command prints each warning once, and still uses the endpoint in [prod]', async () => {
  const env = await configure({
    config: '[prod]\nendpoint_url = MOCK\n',
    credentials: '[prod]\naws_access_key_id = own\naws_secret_access_key = s\n',
    env: { AWS_PROFILE: 'prod' },
  })
  const { AWS_ENDPOINT_URL: _, ...withoutEndpoint } = env
  const { stderr } = await run(['snapshot', 'status', 's3://backups/a.db'], {
    env: withoutEndpoint,
  })
  expect(stderr.split('\n')).toEqual([
    expect.stringMatching(/ignores \[prod\] in .*config: .* section \[profile prod\]$/),
    'Error: stat s3://backups/a.db: no such file or directory',
    '',
  ])
})

test('the role of the instance does not take over while a key file is being rewritten', async () => {
  const keys = '[default]\naws_access_key_id = file\naws_secret_access_key = s\n'
  const env = await configure({ credentials: keys, env: { AWS_EC2_METADATA_DISABLED: 'false' } })
  const { credentials } = await testSettings({ env })
  await credentials.get()
  await writeFile(path.join(home, 'credentials'), '')
  expect([(await credentials.get()).accessKeyId, mock.requests]).toEqual(['file', []])
})

test('old keys do not take over while SSO is overloaded', async () => {
  const setup = credentialCases['SSO before keys']
  const env = await configure({ ...setup, env: { AWS_MAX_ATTEMPTS: '1' } })
  mock.script = () => ({ status: 503 })
  const { credentials } = await testSettings({ env })
  await expect(credentials.get()).rejects.toMatchObject({ code: 'EAGAIN' })
})

test('a request to STS that times out is repeated', async () => {
  const sockets: net.Socket[] = []
  const silent = net.createServer((socket) => sockets.push(socket)).listen(0, '127.0.0.1')
  await once(silent, 'listening')
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy()
    silent.close()
  })
  const { env: pod } = credentialCases['a web identity before keys'] ?? {}
  const AWS_ENDPOINT_URL_STS = `http://127.0.0.1:${(silent.address() as net.AddressInfo).port}`
  const env = await configure({ env: { ...pod, AWS_ENDPOINT_URL_STS } })
  const { credentials } = await testSettings({ env }, { stallTimeoutMs: 100 })
  await expect(credentials.get()).rejects.toMatchObject({ code: 'EAGAIN' })
  await eventually('three connections', async () => sockets.length === 3 || undefined)
})

const instance = { AWS_EC2_METADATA_DISABLED: 'false' }

/** botocore sent the same numbers of requests. */
test.each<[string, Partial<CredentialCase>, number]>([
  ['a container', { env: { AWS_CONTAINER_CREDENTIALS_FULL_URI: 'MOCK/container' } }, 3],
  ['an instance', { env: instance }, 2],
  ['an instance, by variable', { env: { ...instance, AWS_METADATA_SERVICE_NUM_ATTEMPTS: '3' } }, 6],
  [
    'an instance, by profile',
    { env: instance, config: '[default]\nmetadata_service_num_attempts = 2' },
    4,
  ],
])('a failing service of %s gets as many requests as from botocore', async (_, setup, count) => {
  mock.script = () => ({ status: 503 })
  const { credentials } = await testSettings({ env: await configure(setup) })
  await expect(credentials.get()).rejects.toThrow('no credentials')
  expect(mock.requests).toHaveLength(count)
})
