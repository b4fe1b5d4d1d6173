// Tests `auth who-can`: it lists exactly the users and roles that have a permission, with the
// grants that provide it.
import { expect, test } from 'vitest'
import {
  buildPermissionTable,
  readEffectiveAccess,
} from '../../../../src/cli/ui/model/cluster/access.js'
import { run } from '../../../support/cli/run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { connected } from '../../../support/clients/connecting.js'
import { startEmbedded } from '../../../support/servers/embedded.js'

test('lists the users and roles that have a permission, with their grants', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const runAs = async (user: string, line: string) => {
    const env = { ETCDCTL_ENDPOINTS: server.endpoint, ...(user && { ETCDCTL_USER: `${user}:pw` }) }
    const { code, stdout, stderr } = await run(line.split(' '), { env, connection: 'real' })
    return `${code} ${stdout}${stderr}`.trimEnd()
  }
  for (const line of [
    'user add root:pw',
    'user add ann:pw',
    'user add bob:pw',
    'role add app',
    'role add left',
    'role add spare',
    'role grant-permission app read /app/ --prefix',
    'role grant-permission app write /app/port',
    'role grant-permission left readwrite /app/ /app/m',
    'role grant-permission left read /app/m /app0',
    'role grant-permission spare readwrite / --from-key',
    'user grant-role ann app',
    'user grant-role bob left',
  ]) {
    expect(await runAs('', line)).toMatch(/^0 /)
  }
  expect(await runAs('', 'auth who-can write /app/port')).toContain('authentication is disabled')
  const onTerminal = await run(['auth', 'who-can', 'read', '/x', '--endpoints', server.endpoint], {
    connection: 'real',
    terminal: { columns: 80 },
  })
  expect(onTerminal.shown).toContain('role spare (not granted to any user): readwrite')
  expect(await runAs('', 'auth enable')).toMatch(/^0 /)

  const spare = 'no user, role spare: readwrite / --from-key'
  const root = 'user root, role root: readwrite of all keys'
  const ann = 'user ann, role app: '
  const bob = 'user bob, role left: '
  const whoCan = (args: string) => runAs('root', `auth who-can ${args}`)
  expect(await whoCan('read /app/ --prefix')).toBe(
    `0 ` +
      `${[`${ann}read /app/ --prefix`, `${bob}readwrite /app/ /app/m, read /app/m /app0`, root, spare].join('\n')}`,
  )
  expect(await whoCan('write /app/port')).toBe(
    `0 ${[`${ann}write /app/port`, root, spare].join('\n')}`,
  )
  expect(await whoCan('write /app/a /app/b')).toBe(
    `0 ${[`${bob}readwrite /app/ /app/m`, root, spare].join('\n')}`,
  )
  expect(await whoCan('read  --prefix')).toBe(`0 ${root}`)
  expect(await runAs('ann', 'auth who-can read /app/a')).toMatch(/^1 .*permission denied$/s)
})

test('the role root gives full access, whether it is missing or has a narrow permission', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  await using connection = await connected(server.endpoint)
  const tsctl = createTsctl({ server })
  const expectFullAccess = async (): Promise<void> => {
    expect(await tsctl.summary('auth who-can write /app/key')).toContain(
      'user admin, role root: readwrite of all keys',
    )
    const { roles } = buildPermissionTable(await readEffectiveAccess(connection, {}))
    expect(roles).toEqual([{ name: 'root', grants: ['readwrite all keys'] }])
  }
  await tsctl('user add admin:pw')
  await tsctl('user grant-role admin root')
  await expectFullAccess()
  await tsctl('role add root')
  await tsctl('role grant-permission root read /other')
  await expectFullAccess()
})

test.each([
  ['auth who-can delete a', 'auth who-can needs read or write as its first argument'],
  ['auth who-can read', 'auth who-can needs one key and at most one range_end'],
])('rejects %s', async (args, message) => {
  const { code, stderr } = await run(args.split(' '))
  expect([code, stderr]).toEqual([128, `Error: ${message}\n`])
})
