// These tests give the bytes of one password to each of its readers: standard input, the file of
// `passwordFrom` and a password command.
import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { parseAccessFile } from '../../../../src/data/access/access-file.js'
import { readPasswords } from '../../../../src/data/access/passwords.js'
import { startServer } from '../../../../src/sdk/test-server/library.js'
import { run } from '../../../support/cli/run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { connectOptionsFor, withContexts } from '../../../support/cli/with-contexts.js'
import { ignoreStalls } from '../../../support/clocks/stalls.js'
import { isWindows } from '../../../support/programs/other-systems.js'

ignoreStalls()

let server: Awaited<ReturnType<typeof startServer>>
beforeAll(async () => {
  server = await startServer({ auth: { rootPassword: 'pw' } })
})
afterAll(() => server?.stop())

/** Returns a current context whose password command prints `output`. */
async function withPasswordCommand(user: string, output: Buffer) {
  const contexts = await withContexts()
  const file = path.join(contexts.folder, 'password')
  await writeFile(file, output)
  const passwordCommand = `${isWindows ? 'type' : 'cat'} "${file}"`
  const context = { endpoints: server.endpoint, user, passwordCommand }
  await contexts.write(JSON.stringify({ current: 'a', contexts: { a: context } }))
  return contexts
}

const utf16 = (text: string): Buffer => Buffer.from(`\ufeff${text}`, 'utf16le')

// In UTF-16, U+010A and U+0A05 contain the byte of a line feed, and U+0100 completes it to one.
const password = 'pä\u010a\u0100\u0a05\u0100\u0a05🔑'

test.each<[string, Buffer]>([
  ['UTF-8', Buffer.from(`${password}\n`)],
  ['UTF-8 with a mark', Buffer.from(`\ufeff${password}\r\n`)],
  ['UTF-8 with a mark and no line end', Buffer.from(`\ufeff${password}`)],
  ['UTF-16', utf16(`${password}\r\n`)],
  ['UTF-16 without a line end', utf16(password)],
  ['big-endian UTF-16', utf16(`${password}\n`).swap16()],
])('every source reads the same password from %s', async (_encoding, content) => {
  const connection = () => ({ auth: { userList: async () => ({ users: [] }) } })
  const { dialled } = await run(['user', 'list', '--user=ann'], { stdin: content, connection })
  expect(dialled[0]?.user).toEqual({ name: 'ann', password })

  const access = Buffer.from('users: { ann: { passwordFrom: { file: password } } }')
  const deps = { env: {}, files: { readFile: async () => content }, folder: '.' }
  const passwords = await readPasswords(await parseAccessFile(access, 'a.yaml'), ['ann'], deps)
  expect(passwords.get('ann')?.reveal()).toBe(password)

  using contexts = await withPasswordCommand('ann', content)
  expect((await connectOptionsFor(contexts)).user).toMatchObject({ password })
})

test.each([
  ['UTF-16 without a byte-order mark', Buffer.from('pass\n', 'utf16le')],
  ['a legacy code page', Buffer.from('päss\n', 'latin1')],
])('a password in %s gets a warning', async (encoding, content) => {
  const connection = () => ({ auth: { userList: async () => ({ users: [] }) } })
  const piped = await run(['user', 'list', '--user=ann'], { stdin: content, connection })
  using contexts = await withPasswordCommand('ann', content)
  const fromCommand = await contexts.run(['user', 'list'], { connection })
  for (const result of [piped, fromCommand])
    expect(result).toMatchObject({ code: 0, stderr: expect.stringContaining(encoding) })
})

test('the later lines of standard input keep the encoding of the first', async () => {
  const options = { env: { ETCDCTL_ENDPOINTS: server.endpoint }, connection: 'real' } as const
  const stdin = utf16(`${password}\r\n${password}\r\npw\r\n`)
  const added = await run(['user', 'add', 'bob', '--user=root'], { ...options, stdin })
  expect(added).toMatchObject({ code: 0 })
  const login = await run(['auth', 'token', `--user=bob:${password}`], options)
  expect(login).toMatchObject({ code: 0 })
})

test.each<[string, string, Buffer, number]>([
  ['plain', 'pw', Buffer.from('\ufeffpw\n'), 0],
  ['marked', '\ufeffpw', Buffer.from('\ufeffpw\n'), 2],
  ['spaced', ' pw ', Buffer.from(' pw \n'), 0],
  ['replaced', 'p\ufffdw', Buffer.from('päw\n', 'latin1'), 0],
  ['wrong', 'other', Buffer.from('\ufeffpw\n'), 2],
])('a password command logs in, or not, as the user %s', async (user, stored, output, code) => {
  using contexts = await withPasswordCommand(user, output)
  const tsctl = createTsctl({ env: contexts.env })
  const added = await tsctl('user add', `${user}:${stored}`, '--user=root:pw')
  expect(added).toMatchObject({ code: 0 })
  const first = await tsctl('auth token')
  expect(first).toMatchObject({ code })
  // With an earlier token, `auth token` runs the command on another path.
  const env = { ETCDCTL_AUTH_JWT_TOKEN: first.stdout.trim() }
  expect(await tsctl('auth token', { env })).toMatchObject({ code })
})
