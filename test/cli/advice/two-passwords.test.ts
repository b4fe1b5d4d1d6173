// Tests the explanation of a login that fails because the password was given in two places.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { longTimeoutEnv, run } from '../../support/cli/run.js'
import { startEmbedded } from '../../support/servers/embedded.js'

let server: Awaited<ReturnType<typeof startEmbedded>>

const tsctl = (line: string, env = {}) =>
  run([`--endpoints=${server.endpoint}`, ...line.split(' ')], {
    connection: 'real',
    env: { ...longTimeoutEnv, ...env },
  })

beforeAll(async () => {
  server = await startEmbedded({ storage: 'memory' })
  await tsctl('user add root:Zq9')
  await tsctl('user add team:ci --new-user-password=Xw7')
  for (const user of ['root', 'team:ci']) await tsctl(`user grant-role ${user} root`)
  await tsctl('auth enable')
})

afterAll(() => server[Symbol.asyncDispose]())

test.each([
  ['get a --user=root:Zq9', { ETCDCTL_PASSWORD: 'Xw7' }, '--user and ETCDCTL_PASSWORD'],
  ['doctor --password=Xw7', { ETCDCTL_USER: 'root:Zq9' }, 'ETCDCTL_USER and --password'],
  ['status --user=root:Zq9 --password=Xw7', {}, '--user and --password'],
  [
    'make-mirror URL --dest-user=root:Zq9 --dest-password=Xw7',
    {},
    '--dest-user and --dest-password',
  ],
])('%s names both sources and neither password', async (line, env, sources) => {
  const { code, stdout, stderr } = await tsctl(line.replace('URL', server.endpoint), env)
  expect(code).not.toBe(0)
  expect(`${stdout}${stderr}`).toContain(`${sources} both give a password`)
  expect(`${stdout}${stderr}`).not.toMatch(/Zq9|Xw7/)
})

test('a user whose name has a colon logs in, as with etcdctl', async () => {
  expect(await tsctl('put a 1 --user=team:ci --password=Xw7')).toMatchObject({ code: 0 })
})
