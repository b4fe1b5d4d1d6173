// Tests that `startServer()` and `tsctl run` load keys, users and roles before they are ready.
import { once } from 'node:events'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { beforeAll, expect, test } from 'vitest'
import { type LoadOptions, startServer } from '../../../src/sdk/test-server/library.js'
import { run } from '../../support/cli/run.js'
import { suiteDir } from '../../support/disks/test-dirs.js'
import { checkout, programArgv } from '../../support/programs/program.js'
import { repetitions } from '../../support/runner/repetitions.js'

const dir = suiteDir()
const file = (name: string): string => path.join(dir, name)
let load: LoadOptions

const access = `enabled: true
roles: { shop: [read: /app/] }
users:
  root: { roles: [root], passwordFrom: { file: root.txt } }
  shop: { roles: [shop], certificateOnly: true }
`

beforeAll(async () => {
  await mkdir(file('conf'))
  await writeFile(file('conf/mode'), 'test\n')
  await writeFile(file('app.yaml'), 'mode: live\nport: 80\n')
  await writeFile(file('access.yaml'), access)
  await writeFile(file('root.txt'), 'from-file\n')
  const keys = [
    { path: file('app.yaml'), toPrefix: '/app' },
    { path: file('conf'), toPrefix: '/app', files: true },
  ]
  load = { keys, access: file('access.yaml') }
})

test('the server has the keys and permissions, also after a reset', async () => {
  await using server = await startServer({ load: { ...load, password: 'test' } })
  const root = await server.etcd()
  await root.put('/app/mode', 'changed')
  await root.put('/app/extra', '1')
  await server.reset()
  const shop = await server.etcd({ user: 'shop', password: 'test' })
  expect([await shop.get('/app/mode'), await shop.count('/app/')]).toEqual(['test', 2])
  await expect(shop.put('/app/mode', 'x')).rejects.toThrow('permission denied')
})

test('root has the password of the file, or that of the option auth', async () => {
  await using withTls = await startServer({ load, tls: true })
  await using withAuth = await startServer({ load, auth: { rootPassword: 'own' } })
  expect([withTls.rootPassword, withAuth.rootPassword]).toEqual(['from-file', 'own'])
  for (const server of [withTls, withAuth])
    expect(await (await server.etcd()).get('/app/port')).toBe('80')
})

test('a server with a data directory loads the same files again', async () => {
  const options = { load, storage: { dir: file('data') }, config: { unsafeNoFsync: true } }
  await (await startServer(options)).stop()
  await using server = await startServer(options)
  expect(await (await server.etcd()).get('/app/port')).toBe('80')
})

test.each([
  ['users:\n  a: { passwordFrom: { env: TSCTL_UNSET } }', 'line 2: no usable password for user a'],
  ['users:\n  a: { passwordFrom: { env: TSCTL_UNSET } }', 'the variable TSCTL_UNSET is not set'],
  [
    'users:\n  a: { passwordFrom: { env: Zq9x } }',
    'a: the variable that passwordFrom names is not',
  ],
  ['users:\n  a: { certificateOnly: true, roles: [b] }', 'line 2: the role b of user a'],
])('a problem with %j rejects the start', async (content, cause) => {
  await writeFile(file('bad.yaml'), content)
  await expect(startServer({ load: { access: file('bad.yaml') } })).rejects.toThrow(cause)
})

test('the package keeps the loader in a separate file, which a thread can use too', async () => {
  const library = path.join(checkout, 'dist/library.js')
  expect(await readFile(library, 'utf8')).not.toContain('certificateOnly')
  const built: { startServer: typeof startServer } = await import(`${pathToFileURL(library)}`)
  await using server = await built.startServer({ load, thread: true })
  expect(await (await server.etcd()).get('/app/mode')).toBe('test')
})

const memberCounts = repetitions({ always: ['1'], all: ['1', '3'] })

test.each(memberCounts)('`run` loads the files into %s members', async (members) => {
  const flags = [
    ...['--members', members, '--load-access', file('access.yaml'), '--load-password-env', 'PW'],
    ...['--load-keys', `/app=${file('app.yaml')}`, '--load-folder', `/app=${file('conf')}`],
  ]
  const script = 'ETCDCTL_USER=shop:$PW "$@" get /app/ --prefix --print-value-only > "$OUT"'
  const env = { PATH: process.env.PATH ?? '', PW: 'test', OUT: file('out') }
  const timeoutFlags = ['--command-timeout=60s', '--dial-timeout=60s']
  const command = ['sh', '-c', script, 'sh', ...programArgv(), ...timeoutFlags]
  const { code, stderr } = await run(['run', ...flags, '--', ...command], { env })
  expect([code, await readFile(file('out'), 'utf8')], stderr).toEqual([0, 'test\n80\n'])
})

test('a file is read with its format and lists, and its warnings are emitted', async () => {
  await writeFile(file('lists.txt'), 'a: [x]\nb: #c')
  const warning = once(process, 'warning')
  const keys = [{ path: file('lists.txt'), format: 'yaml', lists: 'index' }] as const
  await using server = await startServer({ load: { keys } })
  expect(await (await server.etcd()).get('a/0')).toBe('x')
  expect(`${await warning}`).toContain('line 2: the value is empty')
})

test('`run` applies --load-lists, and prints the warnings about a file', async () => {
  await writeFile(file('lists.yaml'), 'a: []\nb: #c')
  const flags = ['--load-keys', file('lists.yaml'), '--load-lists', 'index']
  const env = { PATH: process.env.PATH ?? '' }
  const { code, stderr } = await run(['run', ...flags, '--', 'sh', '-c', ':'], { env })
  expect([code, stderr]).toEqual([0, expect.stringContaining('line 2: the value is empty')])
})
