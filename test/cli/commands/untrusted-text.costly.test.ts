// Tests that keys, values and names stay text: they send no control sequence to a terminal, fill no
// placeholder of a remedy, and find no inherited property in a table.
import { beforeAll, expect, test } from 'vitest'
import { formatsWith } from '../../../src/cli/output/format-traits.js'
import { run } from '../../support/cli/run.js'
import { suiteServer } from '../../support/servers/suite-server.js'

const name = 'x\x1b]0;title\x07\x9b2J\x1b[31m'
const server = suiteServer({ config: { name, bcryptCost: 4 } })

const inTerminal = (...args: string[]) =>
  run(['--endpoints', server.endpoint, '--no-pager', ...args], {
    connection: 'real',
    terminal: { columns: 200 },
    env: { NO_COLOR: '1' },
  })

beforeAll(async () => {
  const metadata = { name, namespace: 'n', ownerReferences: [{ controller: true, uid: '1' }] }
  const object = JSON.stringify({ apiVersion: 'v1', kind: 'ConfigMap', metadata })
  await inTerminal('role', 'add', name)
  await inTerminal('role', 'grant-permission', name, 'read', '/a')
  await inTerminal('put', '/registry/configmaps/n/x', object)
  await inTerminal('put', `/app/${name}`, name)
  await inTerminal('put', '/env/a', name)
  await inTerminal('put', '/secret', `k8s:enc:aescbc:v1:${name}:data`)
})

const lines = [
  'auth who-can read /a',
  'export /registry --manifest',
  'export /app',
  'export /app --format yaml',
  'export /env --format env',
  'get /registry --prefix --decode',
  'get /secret --decode',
  'history /registry/configmaps/n/x --decode',
  'history /app/',
  'diff / --from @1',
  'ls /app',
  'find /app',
  'du /app',
  'copy /app /other --dry-run --diff',
  'status',
  'defrag --rolling --cluster',
  `import ${name}`,
  ...formatsWith('hasColumns').flatMap((format) => [
    `get /app --prefix -w ${format}`,
    `member list -w ${format}`,
  ]),
]

test.each(lines)('%j shows control characters as text', async (line) => {
  const { shown } = await inTerminal(...line.split(' '))
  expect(shown).toMatch(/title|Base64/)
  for (const sequence of ['\x1b]', '\x07', '\x9b', '\x1b[31m'])
    expect(shown).not.toContain(sequence)
})

test('export --format env escapes on a terminal of unknown size, too', async () => {
  const args = ['--endpoints', server.endpoint, '--no-pager', 'export', '/env', '--format=env']
  const { shown } = await run(args, { connection: 'real', terminal: { columns: 0 } })
  expect(shown).toContain('title')
  expect(shown).not.toContain('\x1b]')
})

test.each([['constructor'], ['__proto__'], ['get', '--constructor'], ['member', 'constructor']])(
  '%s %s is reported as unknown',
  async (...args) => {
    expect((await run(args)).stderr).toMatch(/^Error: unknown (command|flag)/)
  },
)

test('a key that looks like a placeholder stays as it is in a remedy', async () => {
  await inTerminal('user', 'add', 'root:r')
  await inTerminal('user', 'add', 'guest:g')
  await inTerminal('user', 'grant-role', 'root', 'root')
  await inTerminal('auth', 'enable')
  const result = await inTerminal('--user', 'guest:g', 'get', '/{root}')
  expect(result.stderr).toMatch(/--user root role grant-permission user-guest read '\/\{root\}'/)
})
