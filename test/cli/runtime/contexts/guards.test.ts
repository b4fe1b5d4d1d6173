// Tests that the guard of the default context covers its endpoints, however a command names them.
import { beforeEach, expect, test } from 'vitest'
import {
  listsAnyEndpoint,
  mentionsAnyEndpoint,
} from '../../../../src/cli/runtime/contexts/own-endpoints.js'
import { Etcd } from '../../../../src/sdk/index.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { connectOptionsFor, withContexts } from '../../../support/cli/with-contexts.js'
import { suiteResource } from '../../../support/runner/suite-resource.js'
import { startEmbedded } from '../../../support/servers/embedded.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const prod = suiteServer()
const other = suiteServer()
const etcd = suiteResource(() => new Etcd(prod.endpoint))
const otherEtcd = suiteResource(() => new Etcd(other.endpoint))
const contexts = suiteResource(() => withContexts())

const withEndpoints = (text: string): string =>
  text.replaceAll('PROD', prod.endpoint).replaceAll('OTHER', other.endpoint)

const writeContexts = (guard: string, current = 'prod') =>
  contexts.write(
    withEndpoints(`current: ${current}
contexts:
  prod:
    endpoints: [PROD]
    ${guard}
  admin:
    endpoints: [PROD]
  other:
    endpoints: [OTHER]
    protect: [/other/]
`),
  )

const tsctl = createTsctl(() => ({
  env: contexts.env,
  placeholders: { PROD: prod.endpoint, OTHER: other.endpoint },
}))

beforeEach(async () => {
  await writeContexts('protect: [/app/]')
  await etcd.put('/app/a', 'v')
  await otherEtcd.put('/app/b', 'v')
})

test.each([
  'del /app/a --endpoints PROD',
  'del /app/a --endpoints OTHER,PROD',
  'del /app/a --endpoints PROD --context=',
  'del /app/a --endpoints PROD --context other',
  'copy /app --endpoints OTHER --to PROD --prune --yes',
  'copy /app --context other --to PROD --prune --yes',
])('refuses `%s`', async (line) => {
  const { code, stderr } = await tsctl(line)
  expect([code, stderr]).toEqual([7, expect.stringContaining('context set prod --unprotect=/app/')])
  expect(await etcd.get('/app/a')).toBe('v')
})

test('guards ETCDCTL_ENDPOINTS, except for a line of etcdctl', async () => {
  const env = { ETCDCTL_ENDPOINTS: prod.endpoint }
  expect((await tsctl('del /app/a', { env })).code).toBe(7)
  expect((await tsctl('del /app/ --prefix --name a', { env, program: 'etcdctl' })).code).toBe(7)
  expect(await etcd.get('/app/a')).toBe('v')
  const { stdout } = await tsctl('context show --effective', { env })
  expect(stdout).toContain('protect: [/app/] (context prod)')
  expect((await tsctl('del /app/a', { env, program: 'etcdctl' })).code).toBe(0)
  expect(await etcd.get('/app/a')).toBeUndefined()
})

test.each(['--context admin', '--context admin --endpoints PROD'])(
  'does not guard another context for the cluster: %s',
  async (flags) => {
    expect(await tsctl(`del /app/a ${flags}`)).toMatchObject({ code: 0, stderr: '' })
    expect(await etcd.get('/app/a')).toBeUndefined()
  },
)

test('does not guard another cluster or other keys', async () => {
  await etcd.put('/free', 'v')
  expect(await tsctl('del /free --endpoints PROD')).toMatchObject({ code: 0, stderr: '' })
  expect(await tsctl('del /app/b --endpoints OTHER')).toMatchObject({ code: 0, stderr: '' })
  expect([await etcd.get('/free'), await otherEtcd.get('/app/b')]).toEqual([undefined, undefined])
})

test('a named context keeps its own guard, and lends it to --to', async () => {
  const { stderr } = await tsctl('del / --prefix --yes --context other --endpoints PROD')
  expect(stderr).toContain('`tsctl context set other --unprotect=/other/`')
  await writeContexts('readOnly: true', 'other')
  expect((await tsctl('copy /app /new --context prod --to PROD')).code).toBe(7)
  expect(await etcd.get('/new/a')).toBeUndefined()
})

test('guards the destination of make-mirror', async () => {
  await writeContexts('readOnly: true')
  await etcd.delete('/app/b')
  expect((await tsctl('make-mirror PROD --endpoints OTHER')).code).toBe(7)
  expect(await etcd.get('/app/b')).toBeUndefined()
})

test('does not use the login of the default context', async () => {
  await writeContexts('readOnly: true\n    user: root:secret\n    cacert: ca.crt')
  const options = await connectOptionsFor(contexts, ['--endpoints', prod.endpoint])
  expect(options.guards).toMatchObject([{ context: 'prod' }])
  expect([options.user, options.tls.cacert]).toEqual([undefined, undefined])
})

test.each(['readOnly: yes', 'protect: "/app/', 'protected: [/app/]'])(
  'only reads if the default context has `%s`',
  async (guard) => {
    await writeContexts(guard)
    const { code, stderr } = await tsctl('del /app/a --endpoints PROD')
    expect([code, stderr]).toEqual([7, expect.stringMatching(/config\.yaml:\d+: /)])
    expect((await tsctl('get /app/a --endpoints PROD')).stdout).toBe('/app/a\nv\n')
  },
)

test.each([
  '{ endpoints: [PROD], x',
  '\n    endpoints:http://PROD\n    protect: [/app/]',
  '\n    endpoints:PROD\n    protect: [/app/]',
  '\n    endpoints=http://PROD\n    protect: [/app/]',
  '{ endpoints: [x:1 PROD], protect: [/app/] }',
  '{ endpoints: PROD;x:1, protect: [/app/] }',
  '\n    protect: [/app/]\n    endpoints:\n      -x:1\n      -PROD',
])('an invalid file guards only the endpoints that it mentions: %j', async (context) => {
  await contexts.write(withEndpoints(`current: prod\ncontexts:\n  prod: ${context}\n`))
  expect((await tsctl('del /app/a --endpoints PROD')).code).toBe(7)
  expect((await tsctl('del /app/b --endpoints OTHER')).code).toBe(0)
  expect([await etcd.get('/app/a'), await otherEtcd.get('/app/b')]).toEqual(['v', undefined])
})

test('a misspelled default context guards the endpoints that the file mentions', async () => {
  await writeContexts('readOnly: true', 'prd')
  expect((await tsctl('del /app/a --endpoints PROD')).code).toBe(7)
  expect(await etcd.get('/app/a')).toBe('v')
})

test('a lock under a protected prefix is released, but not the lock of another client', async () => {
  const line = ['lock', '/app/job', '--', process.execPath, '-e', '0']
  expect(await contexts.run(line, { connection: 'real' })).toMatchObject({ code: 0, stderr: '' })
  expect(await etcd.count('/app/job/')).toBe(0)
  await using lock = await etcd.lock('/app/job')
  expect((await tsctl(`del ${lock.key}`)).code).toBe(7)
  expect((await tsctl('lock /app/job --wait 0s -- true')).stderr).toContain('is held')
  expect(await etcd.count('/app/job/')).toBe(1)
})

test('a lease is refused, and revoked, if the user may not read the protected key', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  await contexts.write(
    `current: p\ncontexts:\n  p: { endpoints: ['${server.endpoint}'], protect: /app/ }`,
  )
  const setup = ['user add root:r', 'user add w:w', 'role add w', 'user grant-role w w']
  for (const line of [...setup, 'role grant-permission w write /app/ --prefix', 'auth enable'])
    expect(await tsctl(line)).toMatchObject({ code: 0 })
  const { code, stderr } = await tsctl('put /app/new v --ttl 300 --user w:w')
  expect([code, stderr]).toEqual([7, expect.stringContaining('needs permission to read that key')])
  expect((await tsctl('lease list --user root:r')).stdout).toBe('found 0 leases\n')
})

test.each([
  ['https://Etcd:1', 'etcd:1', true],
  ['https://etcd:1', 'HTTP://etcd:1/v3', true],
  ['127.0.0.1:1', 'localhost:1', true],
  ['unix:///run/a', 'unixs:/run/a', true],
  ['127.0.0.1:10', 'localhost:010', true],
  ['etcd:1', 'etcd:10', false],
  ['127.0.0.1:1', '127.0.0.2:1', false],
  ['unix:///run/a', 'unix:///run/b', false],
])('a context with %s lists %s: %s', (listed, endpoint, isListed) => {
  expect(listsAnyEndpoint({ endpoints: ['x:1', listed] }, ['y:1', endpoint])).toBe(isListed)
  expect(mentionsAnyEndpoint(`endpoints:${listed}`, ['y:1', endpoint])).toBe(isListed)
})
