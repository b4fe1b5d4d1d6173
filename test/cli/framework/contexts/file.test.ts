// The file of contexts as people have it: saved by an editor of Windows, with a mistake, with
// fields of a newer version, unreadable; and what is left of it after a change.
import { chmod, lstat, mkdir, readdir, rm, stat, symlink, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { applyContextEdit } from '../../../../src/cli/framework/contexts/edit.js'
import { dialled, type WithContexts, withContexts } from './with-contexts.js'

const plain = `# ours
current: prod   # the real one
contexts:
  prod:
    endpoints: [prod:1]
    password: 0123
    user: root
`

const windows = plain.replaceAll('\n', '\r\n')
const utf16 = Buffer.from(`\ufeff${windows}`, 'utf16le')

test.each<[string, string | Buffer]>([
  ['UTF-8', plain],
  ['a byte-order mark and CRLF', `\ufeff${windows}`],
  ['UTF-16, as Notepad once saved it', utf16],
  ['UTF-16 the other way round', Buffer.from(utf16).swap16()],
])('%s', async (_what, content) => {
  using contexts = await withContexts(content)
  expect(await dialled(contexts)).toMatchObject({
    endpoints: ['prod:1'],
    user: { name: 'root', password: '0123' },
  })
  // A change leaves a file that can be read again, with the comment.
  const set = await contexts.run(['context', 'set', 'prod', '--endpoints', 'prod:2'])
  expect(set).toMatchObject({ code: 0, stderr: '' })
  expect(contexts.text()).toMatch(/^# ours\r?\ncurrent: prod *# the real one\r?\n/)
  expect(await dialled(contexts)).toMatchObject({ endpoints: ['prod:2'] })
})

test('an older code page is refused with its line', async () => {
  using contexts = await withContexts(Buffer.from('current: a\n# für\n', 'latin1'))
  const { error } = await dialled(contexts)
  expect(error).toBe(
    `Error: ${contexts.file} is not UTF-8 text: it seems to use a legacy code page (see ` +
      `line 2); save it as UTF-8`,
  )
})

/** `SECRET` stands for a password, which no message may tell. */
test.each([
  ['current: a\ncontexts:\n\ta: 1\n', 3, 'indent with spaces, not with tabs'],
  ['current: a\ncontexts:\n  a:\n    password: *SECRET\n', 4, 'an alias (*) without'],
  ['current: a\ncontexts:\n  a:\n    password: "SECRET\n', 5, 'a quote, bracket or colon'],
  ['current: a\ncontexts:\n  a:\n    password: SEC: RET\n', 4, 'needs quotes'],
  ['current: a\ncontexts:\n  a:\n    password: @SECRET\n', 4, 'needs quotes'],
  ['current: a\ncontexts:\n  a:\n    password: !SECRET x\n', 4, 'put quotes around'],
  ['current: a\ncontexts:\n  a: {}\n  a: {}\n', 4, 'this key appears twice'],
  ['current: a\ncontexts:\n  a: SECRET\n', 3, 'a is not a mapping'],
  ['current: a\ncontexts:\n  a:\n    user: x\n', 3, 'the context a has no endpoints'],
  ['current: b\ncontexts:\n  a:\n    endpoints: x:1\n', 1, 'the current context b does not exist'],
  ['current: [a]\ncontexts:\n  a:\n    endpoints: x:1\n', 1, 'current is not the name'],
  [
    'current: a\ncontexts:\n  a:\n    endpoints: x:1\n    readOnly: yes\n',
    5,
    'readOnly: must be true or false',
  ],
  [
    'current: a\ncontexts:\n  a:\n    endpoints: x:1\n    dialTimeout: 5\n',
    5,
    'dialTimeout: time: missing unit',
  ],
  [
    'current: a\ncontexts:\n  a:\n    endpoints: x:1\n    password: [SECRET]\n',
    5,
    'password: must be a single value',
  ],
  [
    'current: a\ncontexts:\n  a:\n    endpoints: x:1\n    readOnly: true\n    read-only: false\n',
    6,
    'this field appears twice',
  ],
])('%j has its mistake in line %i', async (content, line, what) => {
  using contexts = await withContexts(content)
  const { error } = await dialled(contexts)
  expect(error).toContain(`Error: ${contexts.file}:${line}: `)
  expect(error).toContain(what)
  expect(error).not.toMatch(/SEC|RET/)
  // Whoever needs no context is not disturbed.
  expect(await dialled(contexts, ['--endpoints=x:1'])).toMatchObject({ endpoints: ['x:1'] })
  expect((await contexts.run(['version'])).code).toBe(0)
})

test('fields of a newer version do no harm, stay, and are told', async () => {
  const text = `version: 2
current: a
contexts:
  a:
    endpoints: [x:1]
    proxy:
      via: [b] # later
`
  using contexts = await withContexts(text)
  expect(await dialled(contexts)).toMatchObject({ endpoints: ['x:1'] })
  const shown = await contexts.run(['context', 'show'])
  expect(`${shown.stdout}`).toBe('name: a\nendpoints: [x:1]\n')
  expect(shown.stderr).toBe('fields unknown to this version: proxy (line 6)\n')
  await contexts.run(['context', 'set', 'a', '--user', 'u'])
  expect(contexts.text()).toBe(`${text}    user: u\n`)
})

test('fields may be spelled as flags, and anchors be used', async () => {
  using contexts = await withContexts(`base: &base
  endpoints: a:1, a:2
  Read-Only: "true"
contexts:
  a:
    <<: *base
    insecure-transport: false
`)
  const got = await dialled(contexts, ['--context=a'])
  expect(got.endpoints).toEqual(['a:1', 'a:2'])
  expect(got.tls?.insecureTransport).toBe(false)
  expect(got.guard).toMatchObject({ context: 'a', isReadOnly: true })
})

test('~ is the home directory', async () => {
  using contexts = await withContexts('contexts: { a: { endpoints: a:1, cacert: ~/ca.crt } }')
  const { tls } = await dialled(contexts, ['--context=a'], { HOME: '/home/me' })
  expect(tls?.cacert).toBe('/home/me/ca.crt')
})

describe('a file that cannot be read', () => {
  test('is an error that says why', async () => {
    using contexts = await withContexts()
    await mkdir(contexts.file, { recursive: true })
    const error = `Error: ${contexts.file} cannot be read: is a directory`
    expect(await dialled(contexts)).toEqual({ error })
  })

  test.skipIf(process.getuid?.() === 0)('for want of permission, too', async () => {
    using contexts = await withContexts(plain)
    await chmod(contexts.file, 0)
    const error = `Error: ${contexts.file} cannot be read: permission denied`
    expect(await dialled(contexts)).toEqual({ error })
  })
})

describe('writing', () => {
  const set = (contexts: WithContexts) => contexts.run(['context', 'set', 'a', '--endpoints=a:1'])

  test('only the owner can read the file, and nothing is left beside it', async () => {
    using contexts = await withContexts()
    expect((await set(contexts)).code).toBe(0)
    expect((await stat(contexts.file)).mode & 0o777).toBe(0o600)
    await chmod(contexts.file, 0o644)
    await set(contexts)
    expect((await stat(contexts.file)).mode & 0o777).toBe(0o600)
    expect(await readdir(path.dirname(contexts.file))).toEqual(['config.yaml'])
  })

  test('a link stays a link', async () => {
    using contexts = await withContexts('')
    const real = path.join(contexts.folder, 'real.yaml')
    await writeFile(real, '')
    await rm(contexts.file)
    await symlink(real, contexts.file)
    expect((await set(contexts)).code).toBe(0)
    expect((await lstat(contexts.file)).isSymbolicLink()).toBe(true)
    expect(await dialled(contexts, ['--context=a'])).toMatchObject({ endpoints: ['a:1'] })
  })
})

describe('an edit', () => {
  const set = (text: string | undefined, fields: Record<string, string | string[] | undefined>) =>
    applyContextEdit(text, { kind: 'set', name: 'a', fields }, 'f')

  test('of nothing makes a file that says what it is', () => {
    expect(
      set(undefined, { endpoints: ['a:1', 'b:1'], user: 'u' }),
    ).toBe(`# Clusters by name, for tsctl: see \`tsctl help context\`.

contexts:
  a:
    endpoints: [a:1, b:1]
    user: u
`)
  })

  test('keeps the spelling, the place and the comment of a field', () => {
    const text = 'contexts:\n  a:\n    # who\n    User: u # me\n    read-only: true\n    x: 1\n'
    expect(set(text, { user: 'v', readOnly: undefined })).toBe(
      'contexts:\n  a:\n    # who\n    User: v # me\n    x: 1\n',
    )
  })

  test('puts quotes where a text needs them', () => {
    const values = { password: ': #x', user: 'true', cacert: ' a ', key: '*b' }
    const text = set('contexts:\n', values)
    expect(text).toContain('password: ": #x"')
    expect(text).toContain('key: "*b"')
  })

  test('does not touch what an alias shares', () => {
    const text = 'x: &x { endpoints: x:1 }\ncontexts:\n  a: *x\n'
    expect(() => set(text, { user: 'u' })).toThrow('f:3: a is an alias (*)')
  })
})
