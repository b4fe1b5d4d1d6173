// Tests commands with files that have special spaces. In the texts, an underscore stands for a
// no-break space.
import { readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { Etcd } from '../../../src/sdk/client/client.js'
import { createTsctl } from '../../support/cli/tsctl.js'
import { withContexts } from '../../support/cli/with-contexts.js'
import { suiteResource } from '../../support/runner/suite-resource.js'
import { suiteServer } from '../../support/servers/suite-server.js'

const server = suiteServer()
const etcd = suiteResource(() => new Etcd(server.endpoint))
const contexts = suiteResource(() => withContexts())

const pasted = (text: string): string => text.replaceAll('_', '\u00a0')

const tsctl = createTsctl(() => ({ server, env: contexts.env }))
const paste = (line: string, stdin = '') => tsctl(pasted(line).split(' '), { stdin })

const silent = { code: 0, stderr: '' }
const naming = (line: number) => expect.stringMatching(`(line |:)${line}: .*no-break`)

describe('a context', () => {
  /** `lines` start in line 6, and end the context `prod`. */
  function writeContexts(lines: string, { isLast = false } = {}) {
    const context = (name: string): string => `  ${name}:\n    endpoints: ${server.endpoint}\n`
    const rest = isLast ? '' : context('test')
    return contexts.write(pasted(`contexts:\n${context('dev')}${context('prod')}${lines}\n${rest}`))
  }

  test.each([
    ['    protect: [/a/,_/b/]', 6],
    ['    protect: [/Salle_#1/]', 6],
    ['    protect: [app:_x/]', 6],
    ['    protect:\n      - /a/\n      - _/b/', 8],
    ['    protect:\n      - /a/_# note', 7],
    ['    protect:\n      [\n        a\n\n          b_\n      ]', 10],
    ['    backup: a_', 6],
  ])('with %j only reads, even after an edit, and leaves the others alone', async (lines, line) => {
    await writeContexts(lines)
    expect(await paste('context set test --dial-timeout 9s')).toMatchObject(silent)
    const write = await paste('--context prod put k v')
    expect(write.code).not.toBe(0)
    expect(write.stderr).toMatch(RegExp(`nothing was written: .*:${line}: .*no-break`))
    expect(await paste('--context prod get k')).toMatchObject(silent)
    expect(await paste('--context test put k v')).toMatchObject(silent)
  })

  test.each([
    ['____readOnly: true', 6],
    ['    _readOnly: true', 6],
    ['    readOnly:_true', 6],
    ['    protect:\n      - /a/\n       _- /b/', 8],
    ['    protect: &shared [app:_x/]', 6],
    ['_current: prod', 6],
  ])('with %j makes the file invalid, which no edit changes', async (lines, line) => {
    await writeContexts(lines, { isLast: true })
    const before = contexts.text()
    for (const command of ['--context prod get k', 'context remove prod'])
      expect(await paste(command)).toMatchObject({ code: 1, stderr: naming(line) })
    expect(contexts.text()).toBe(before)
  })

  test('names the space that makes a value invalid', async () => {
    await writeContexts('    readOnly: true_# note')
    expect(await paste('--context prod put k v')).toMatchObject({ code: 1, stderr: naming(6) })
  })

  test.each([
    '    protect: [/My_App/] # a_note',
    '    protect: ["/Salle_#1/", "app:_x/"]',
    '    passwordCommand: echo a:_b',
  ])('with %j writes silently', async (lines) => {
    await writeContexts(lines)
    expect(await paste('--context prod put k v --strict=all')).toMatchObject(silent)
  })

  test.each(['/a/_', '/a/\u3000', '\u3000あ/', '"_/a/"', '/a/\u200b'])(
    'with the prefix %j only reads',
    async (item) => {
      await writeContexts(`    protect: [/b/, ${item}]`)
      expect((await paste('--context prod put k v')).stderr).toMatch(/damaged guard.*:6: /)
      expect((await paste('--context prod get k')).code).toBe(0)
    },
  )

  test.each([
    ['    read_only: true', 'read\\u00a0'],
    ['    "readOnly_": true', 'readOnly\\u00a0'],
    ['    \u200buser: ann', '\\u200buser'],
    ['    \u200breadOnly: true', '\\u200breadOnly'],
    ['    protect\u2060: [/a/]', 'protect\\u2060'],
  ])('with %j has an unknown field', async (lines, field) => {
    await writeContexts(lines)
    const { code, stderr } = await paste('--context prod del k')
    expect([code, stderr]).toEqual([7, expect.stringContaining(`:6: unknown field: ${field};`)])
  })

  test('is saved with quotes around a special space', async () => {
    await writeContexts('')
    expect(await paste('context set prod --password-command _a_#')).toMatchObject(silent)
    expect(contexts.text()).toContain(pasted('"_a_#"'))
    expect(await paste('context set prod --protect /Salle_#1/')).toMatchObject(silent)
    expect((await paste('context set prod --protect /a/,_/b/')).stderr).toContain('start or end')
    expect(contexts.text()).toContain(pasted('["/Salle_#1/"]'))
    expect((await paste('--context prod put k v')).code).toBe(0)
  })
})

describe('import', () => {
  test.each(['', ' --prune --yes'])(
    'refuses a name that is indented with a special space%s',
    async (flags) => {
      await etcd.put('/app/db/port', '5432')
      const result = await paste(`import - --to-prefix /app${flags}`, pasted('db:\n_ port: 1\n'))
      expect(result).toMatchObject({ code: 1, stderr: naming(2) })
      expect(await etcd.get('/app/db/port')).toBe('5432')
    },
  )

  test.each([
    ['yaml', 'k:\n- \u3000a: 1', 'k', '[{"\u3000a":1}]'],
    ['yaml', '\u3000はじめに: x', '\u3000はじめに', 'x'],
    ['properties', 'Nom_=Name', 'Nom_', 'Name'],
    ['properties', '\u3000見出し=x', '\u3000見出し', 'x'],
    ['properties', 'db.port_5432', 'db.port_5432', ''],
  ])('accepts the %s text %j only with --force', async (format, text, key, value) => {
    const line = `import - --to-prefix /forced --format ${format}`
    const stderr = expect.stringMatching(/no-break.*(quote|escape).*--force/)
    expect(await paste(line, pasted(text))).toMatchObject({ code: 1, stderr })
    const warned = { code: 0, stderr: expect.stringMatching(/^Warning: .*no-break/) }
    expect(await paste(`${line} --force --strict=all`, pasted(text))).toMatchObject(warned)
    expect(await etcd.get(pasted(`/forced/${key}`))).toBe(value)
  })

  test('of access accepts such a name with --force, as `diff` does', async () => {
    const file = path.join(contexts.folder, 'names.yaml')
    writeFileSync(file, pasted('roles:\n  _a: []\n'))
    const warned = { code: 0, stderr: naming(2) }
    expect(await paste(`auth import ${file} --dry-run --force`)).toMatchObject(warned)
    expect((await paste(`diff /none --to ${file} --force`)).stderr).toMatch(/^Warning: .*line 2: /)
  })

  test.each(['import - --to-prefix /app', 'import - --format json', 'auth import - --dry-run'])(
    '`%s` refuses JSON that is indented with special spaces',
    async (line) => {
      const result = await paste(line, pasted('{\n__"users":_1\n}'))
      expect(result).toMatchObject({ code: 1, stderr: expect.stringMatching(/^Error.*2: .*JSON/) })
      expect(result.stderr).toEqual(naming(2))
    },
  )

  const exported = (value: string): string =>
    `tsctlExport: 1\nprefix: /app\ncount: 1\nkeys:\n- key: /app/a\n${value}\nend: 1\n`
  const reordered = (value: string): string =>
    `count: 1\nend: 1\nprefix: /app\nkeys:\n- key: /app/a\n${value}\ntsctlExport: 1\n`

  test.each([
    ['import - --to-prefix /app --prune --yes', 'a: _1\n', 1],
    ['import - --to-prefix /app --format properties', 'a=_1\n', 1],
    ['import -', exported('  value: _1'), 6],
    ['import -', reordered('  value: _1'), 6],
    ['auth import - --dry-run --prune', 'roles:\n  a:\n  - read: _/a/\nusers:\n', 3],
  ])('`%s` refuses %j', async (line, text, lineNumber) => {
    const result = await paste(line, pasted(text))
    expect(result).toMatchObject({ code: 1, stderr: naming(lineNumber) })
  })

  test.each([exported, reordered])('refuses an export that loses a field', async (format) => {
    const result = await paste('import -', pasted(format('  value: a\n  _lease: "1f"')))
    expect(result).toMatchObject({ code: 1, stderr: naming(7) })
  })
})

test.each([
  ['auth import FILE --dry-run', 'users:\nroles:\n  _a:\n', 3],
  ['get k --decode --encryption-provider-config FILE', 'resources:\n- a: 1\n_ providers:\n', 3],
  ['context import kubeadm FILE', 'spec:\n_ containers:\n', 2],
])('`%s` refuses special indentation', async (line, text, lineNumber) => {
  const file = path.join(contexts.folder, 'settings.yaml')
  writeFileSync(file, pasted(text))
  const result = await paste(line.replace('FILE', file))
  expect(result).toMatchObject({ code: 1, stderr: naming(lineNumber) })
})

describe('keys and values with special spaces', () => {
  const texts = [...'\u00a0\u202f\u3000'].flatMap((space) =>
    ['_', '_a', 'a_b', 'a_', 'a:_b', 'a_#b', '-_a'].map((it) => it.replace('_', space)),
  )
  const entries = Object.fromEntries([
    ...texts.map((text) => [`/spaces/${text}`, text]),
    ['/spaces/lines', pasted('a_\n_b:_1\n_')],
    ['/spaces/paragraph', '\u3000a\n\u3000b\n'],
  ])

  async function expectImport(args: string, stdin = ''): Promise<void> {
    await etcd.deletePrefix('/spaces/')
    expect(await paste(`import ${args} --strict=all`, stdin)).toMatchObject(silent)
    const imported: Record<string, string> = {}
    for await (const { key, valueBytes } of etcd.list('/spaces/')) imported[key] = `${valueBytes}`
    expect(imported).toEqual(entries)
  }

  const formats = [
    ['--format jsonl', '', 'export.jsonl'],
    ['--format yaml', '', 'export.yaml'],
    ['--nested', ' --to-prefix /spaces', 'nested.yaml'],
  ]

  test.each(formats)('pass through export %s', async (format, flags) => {
    for (const [key, value] of Object.entries<string>(entries)) await etcd.put(key, value)
    await expectImport(`-${flags}`, (await paste(`export /spaces ${format}`)).stdout)
  })

  test('pass through export --to-dir', async () => {
    for (const [key, value] of Object.entries<string>(entries)) await etcd.put(key, value)
    const folder = path.join(contexts.folder, 'export')
    await paste(`export /spaces --to-dir ${folder}`)
    await expectImport(folder)
  })

  test('pass through export --format env, as values', async () => {
    for (const [index, text] of texts.entries()) await etcd.put(`/env/A${index}`, text)
    const { stdout } = await paste('export /env --format env')
    expect(await paste('import - --format env --to-prefix /copy', stdout)).toMatchObject(silent)
    for (const [index, text] of texts.entries())
      expect(await etcd.get(`/copy/A${index}`)).toBe(text)
  })

  test.each(formats)('are read from export %s of 8521199e', async (_format, flags, name) => {
    const file = new URL(`../../../fixtures/special-spaces/${name}`, import.meta.url)
    await expectImport(`-${flags}`, readFileSync(file, 'utf8'))
  })
})
