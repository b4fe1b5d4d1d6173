// These tests read and edit contexts files as they occur in practice: saved by a Windows editor,
// invalid, with fields of a newer version, or unreadable. They also check what an edit preserves.
import { chmod, lstat, mkdir, readdir, rm, stat, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { applyContextEdit } from '../../../../src/cli/runtime/contexts/edit.js'
import {
  type ContextsFixture,
  connectOptionsFor,
  withContexts,
} from '../../../support/cli/with-contexts.js'
import {
  isWindows,
  privateFileMode,
  symlinkOrSkip,
} from '../../../support/programs/other-systems.js'

const unixText = `# ours
current: prod   # the real one
contexts:
  prod:
    endpoints: [prod:1]
    password: 0123
    user: root
`

const windowsText = unixText.replaceAll('\n', '\r\n')
const utf16 = Buffer.from(`\ufeff${windowsText}`, 'utf16le')

test.each<[string, string | Buffer]>([
  ['UTF-8', unixText],
  ['UTF-8, with a separator at its end', `${unixText}---\n`],
  ['UTF-8 with a BOM and CRLF', `\ufeff${windowsText}`],
  ['UTF-8 with CR line ends', unixText.replaceAll('\n', '\r')],
  ['UTF-16, as Notepad once saved it', utf16],
  ['big-endian UTF-16', Buffer.from(utf16).swap16()],
])('reads and edits a file in %s', async (_what, content) => {
  using contexts = await withContexts(content)
  expect(await connectOptionsFor(contexts)).toMatchObject({
    endpoints: ['prod:1'],
    user: { name: 'root', password: '0123' },
  })
  // After an edit, the file is still readable and keeps its comments.
  const set = await contexts.run(['context', 'set', 'prod', '--endpoints', 'prod:2'])
  expect(set).toMatchObject({ code: 0, stderr: '' })
  expect(contexts.text()).toMatch(/^# ours\r?\ncurrent: prod *# the real one\r?\n/)
  expect(await connectOptionsFor(contexts)).toMatchObject({ endpoints: ['prod:2'] })
})

test.each([
  [`\`\`\`yaml\n${unixText}\`\`\`\n`, /:1: remove the Markdown code fence/],
  [`${unixText}\`\`\`\n`, /:8: remove the Markdown code fence/],
  ['current: prod\rcontexts:\r  prod: {}\n', /:1: the line has a CR without LF/],
  [`${unixText}    # careful\r    readOnly: true\n`, /:8: a comment has a CR without LF/],
])('names what an editor or a paste has left in %j', async (content, cause) => {
  using contexts = await withContexts(content)
  expect((await connectOptionsFor(contexts)).error).toMatch(cause)
})

test('rejects a legacy code page and reports the line', async () => {
  using contexts = await withContexts(Buffer.from('current: a\n# für\n', 'latin1'))
  const { error } = await connectOptionsFor(contexts)
  expect(error).toBe(
    `Error: ${contexts.file} is not UTF-8 text: it seems to use a legacy code page (see ` +
      `line 2); save it as UTF-8`,
  )
})

/** `SECRET` represents a password, which must not appear in any message. */
test.each([
  ['current: a\ncontexts:\n\ta: 1\n', 3, 'indent with spaces'],
  ['current: a\ncontexts:\n  a:\n    password: *SECRET\n', 4, 'no anchor is defined'],
  ['current: a\ncontexts:\n  a:\n    password: "SECRET\n', 4, 'missing closing quote'],
  ['current: a\ncontexts:\n  a:\n    password: SEC: RET\n', 4, 'quote it'],
  ['current: a\ncontexts:\n  a:\n    password: @SECRET\n', 4, 'quote it'],
  ['current: a\ncontexts:\n  a:\n    password: !SECRET x\n', 4, 'quote text that starts with !'],
  ['current: a\ncontexts:\n  a: {}\n  a: {}\n', 4, 'a name appears twice'],
  ['current: a\ncontexts:\n  a: SECRET\n', 3, 'a is not a mapping'],
  ['current: a\ncontexts:\n  a:\n    user: x\n', 3, 'the context a has no endpoints'],
  ['current: a\ncontexts:\n  a:\n    endpoint: x:1\n', 3, 'unknown fields: endpoint (line 4)'],
  ['current: a\ncontexts:\n  a: {password: x,SECRET}\n', 3, 'a name without a value (line 3)'],
  ['current: a\ncontexts:\n  a:\n    password SECRET: x\n', 3, 'fields: password (line 4)'],
  ['current: a\ncontexts:\n  a: {endpoints: x:1}\n  readOnly: true\n', 4, 'outside every context'],
  ['current: a\ncontexts:\n  a: {endpoints: x:1}\nprotect: [/a]\n', 4, 'outside every context'],
  ['current: a\ncontexts:\n  a: {endpoints: x:1}\n---\ncontexts: {}\n', 4, 'a second document'],
  ['current: b\ncontexts:\n  a:\n    endpoints: x:1\n', 1, 'the current context b does not exist'],
  ['current: [a]\ncontexts:\n  a:\n    endpoints: x:1\n', 1, '"current" must be the name'],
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
])('reports the error in %j at line %i', async (content, line, what) => {
  using contexts = await withContexts(content)
  const { error } = await connectOptionsFor(contexts)
  expect(error).toContain(`Error: ${contexts.file}:${line}: `)
  expect(error).toContain(what)
  expect(error).not.toMatch(/SEC|RET/)
  // Commands that need no context still work.
  expect(await connectOptionsFor(contexts, ['--endpoints=x:1'])).toMatchObject({
    endpoints: ['x:1'],
  })
  expect((await contexts.run(['version'])).code).toBe(0)
})

test('tolerates, reports and preserves fields of a newer version', async () => {
  const text = `version: 2
current: a
contexts:
  a:
    endpoints: [x:1]
    proxy:
      via: [b] # later
`
  using contexts = await withContexts(text)
  expect(await connectOptionsFor(contexts)).toMatchObject({ endpoints: ['x:1'] })
  const showResult = await contexts.run(['context', 'show'])
  expect(`${showResult.stdout}`).toBe('name: a\nendpoints: [x:1]\n')
  expect(showResult.stderr).toMatch(/refuses every write: .*:6: unknown field: proxy;/)
  await contexts.run(['context', 'set', 'a', '--user', 'u'])
  expect(contexts.text()).toBe(`${text}    user: u\n`)
})

test('accepts flag-style field names and YAML anchors', async () => {
  using contexts = await withContexts(`base: &base
  endpoints: a:1, a:2
  Read-Only: "true"
contexts:
  a:
    <<: *base
    insecure-transport: false
`)
  const got = await connectOptionsFor(contexts, ['--context=a'])
  expect(got.endpoints).toEqual(['a:1', 'a:2'])
  expect(got.tls?.insecureTransport).toBe(false)
  expect(got.guards).toMatchObject([{ context: 'a', isReadOnly: true }])
})

test('expands ~ to the home directory', async () => {
  using contexts = await withContexts('contexts: { a: { endpoints: a:1, cacert: ~/ca.crt } }')
  const { tls } = await connectOptionsFor(contexts, ['--context=a'], { HOME: '/home/me' })
  expect(tls?.cacert).toBe(path.normalize('/home/me/ca.crt'))
})

describe('an unreadable file', () => {
  test('is reported with the reason', async () => {
    using contexts = await withContexts()
    await mkdir(contexts.file, { recursive: true })
    const error = `Error: ${contexts.file} cannot be read: is a directory`
    expect(await connectOptionsFor(contexts)).toEqual({ error })
  })

  test('is reported if permission is denied', async ({ skip }) => {
    skip(isWindows || process.getuid?.() === 0, 'no file mode keeps this user from reading')
    using contexts = await withContexts(unixText)
    await chmod(contexts.file, 0)
    const error = `Error: ${contexts.file} cannot be read: permission denied`
    expect(await connectOptionsFor(contexts)).toEqual({ error })
    expect(await connectOptionsFor(contexts, ['--endpoints=a:1'])).toMatchObject({ guards: [] })
  })
})

describe('writing', () => {
  const set = (contexts: ContextsFixture) =>
    contexts.run(['context', 'set', 'a', '--endpoints=a:1'])

  test('makes the file readable only by its owner and leaves no temporary file', async () => {
    using contexts = await withContexts()
    expect((await set(contexts)).code).toBe(0)
    expect((await stat(contexts.file)).mode & 0o777).toBe(privateFileMode)
    await chmod(contexts.file, 0o644)
    await set(contexts)
    expect((await stat(contexts.file)).mode & 0o777).toBe(privateFileMode)
    expect(await readdir(path.dirname(contexts.file))).toEqual(['config.yaml'])
  })

  test('preserves a symbolic link', async ({ skip }) => {
    using contexts = await withContexts('')
    const real = path.join(contexts.folder, 'real.yaml')
    await writeFile(real, '')
    await rm(contexts.file)
    await symlinkOrSkip(real, contexts.file, skip)
    expect((await set(contexts)).code).toBe(0)
    expect((await lstat(contexts.file)).isSymbolicLink()).toBe(true)
    expect(await connectOptionsFor(contexts, ['--context=a'])).toMatchObject({ endpoints: ['a:1'] })
  })
})

describe('an edit', () => {
  const set = (text: string | undefined, fields: Record<string, string | string[] | undefined>) =>
    applyContextEdit(text, { kind: 'set', name: 'a', fields }, 'f')

  test('creates a missing file with a header comment', () => {
    expect(
      set(undefined, { endpoints: ['a:1', 'b:1'], user: 'u' }),
    ).toBe(`# Clusters by name, for tsctl: see \`tsctl help context\`.

contexts:
  a:
    endpoints: [a:1, b:1]
    user: u
`)
  })

  test('preserves the spelling, position and comment of a field', () => {
    const text = 'contexts:\n  a:\n    # who\n    User: u # me\n    read-only: true\n    x: 1\n'
    expect(set(text, { user: 'v', readOnly: undefined })).toBe(
      'contexts:\n  a:\n    # who\n    User: v # me\n    x: 1\n',
    )
  })

  test('quotes values where YAML requires it', () => {
    const values = { password: ': #x', user: 'true', cacert: ' a ', key: '*b' }
    const text = set('contexts:\n', values)
    expect(text).toContain('password: ": #x"')
    expect(text).toContain('key: "*b"')
  })

  test('refuses to modify a context that is a YAML alias', () => {
    const text = 'x: &x { endpoints: x:1 }\ncontexts:\n  a: *x\n'
    expect(() => set(text, { user: 'u' })).toThrow('f:3: a is a YAML alias (*name)')
  })
})
