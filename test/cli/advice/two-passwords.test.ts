// Tests the explanation of a login that fails because the password was given in two places.
import { beforeAll, expect, test } from 'vitest'
import { createTsctl } from '../../support/cli/tsctl.js'
import { suiteServer } from '../../support/servers/suite-server.js'

const server = suiteServer()

const tsctl = createTsctl({ server })

beforeAll(async () => {
  await tsctl('user add root:Zq9')
  await tsctl('user add team:ci --new-user-password=Xw7')
  for (const user of ['root', 'team:ci']) await tsctl(`user grant-role ${user} root`)
  await tsctl('auth enable')
})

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
  const { code, stdout, stderr } = await tsctl(line.replace('URL', server.endpoint), { env })
  expect(code).not.toBe(0)
  expect(`${stdout}${stderr}`).toContain(`${sources} both give a password`)
  expect(`${stdout}${stderr}`).not.toMatch(/Zq9|Xw7/)
})

test('a user whose name has a colon logs in, as with etcdctl', async () => {
  expect(await tsctl('put a 1 --user=team:ci --password=Xw7')).toMatchObject({ code: 0 })
})
