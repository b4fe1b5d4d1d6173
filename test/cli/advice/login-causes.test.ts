// Tests that a failed login is explained by how the credentials were given.
import { beforeAll, expect, test } from 'vitest'
import { EtcdError } from '../../../src/protocol/etcd/rpc-errors.js'
import { Etcd } from '../../../src/sdk/client/etcd.js'
import { startServer } from '../../../src/sdk/test-server/library.js'
import { longTimeoutEnv, run } from '../../support/cli/run.js'
import { withContexts } from '../../support/cli/with-contexts.js'
import { suiteResource } from '../../support/runner/suite-resource.js'

const server = suiteResource(() => startServer({ auth: { rootPassword: 'Zq9' } }))

beforeAll(async () => {
  await (await server.etcd()).put('/a/k', 'v')
})

const login = { ETCDCTL_USER: 'root', ETCDCTL_PASSWORD: 'Zq9' }
const elsewhere = { ...login, ETCDCTL_ENDPOINTS: '127.0.0.1:1' }

test.each([
  ['--context=nopw get a', elsewhere, /ignored.*unset ETCDCTL_ENDPOINTS and ETCDCTL_USER,/],
  ['--context=nopw doctor', login, /ETCDCTL_PASSWORD is ignored.*unset ETCDCTL_USER,/s],
  ['--context=nopw get a --password=', login, /password of user root is missing/],
  ['--endpoints=URL diff /a --to nopw', login, /root is missing.*set nopw --password-command/],
  ['--endpoints=URL make-mirror URL --dest-user=root', login, /root is missing.*--dest-password/],
  ['--endpoints=URL make-mirror URL', login, /requires a user.*--dest-password/],
  ['--endpoints=http://root:Zq9@URL get a', {}, /credentials in a URL are not used/],
  ['--context=failing doctor', {}, /FAILURE +login .*failed with exit code 3/],
  ['--endpoints=URL get a', { ...login, ETCDCTL_PASSWORD: 'Zq9\n' }, /contains a line break/],
  ['--endpoints=URL doctor', { ETCDCTL_USER: 'ann:Zq9\r' }, /user ann contains a line break/],
])('%s with %j names the cause, but not the password', async (line, env, cause) => {
  const address = server.endpoint.replace('http://', '')
  using contexts = await withContexts(`contexts:
  nopw: { endpoints: ['${address}'], user: root }
  failing: { endpoints: ['${address}'], user: root, passwordCommand: exit 3 }
`)
  const { code, stdout, stderr } = await contexts.run(line.replaceAll('URL', address).split(' '), {
    connection: 'real',
    env: { ...longTimeoutEnv, ...env },
  })
  expect(code).not.toBe(0)
  expect(`${stdout}${stderr}`).toMatch(cause)
  expect(`${stdout}${stderr}`).not.toMatch(/Zq9|cannot be reached/)
})

test('a rejected token is not blamed on a flag that was not given', async () => {
  const connection = () => ({ rangeRaw: () => Promise.reject(new EtcdError('invalidAuthToken')) })
  const { stderr } = await run(['get', 'a'], { connection, env: login })
  expect(stderr).toContain('does not accept the token from the login of user root')
})

test.each([
  [{ user: 'root:Zq9' }, 'the `password` option is missing or empty'],
  [{}, 'this etcd requires a user'],
])('the library explains the options %j', async (options, cause) => {
  await using etcd = new Etcd({ endpoints: server.endpoint, timeout: '1m', ...options })
  const { message } = await etcd.get('a').catch((error) => error)
  expect(message).toContain(cause)
  expect(message).not.toContain('Zq9')
})
