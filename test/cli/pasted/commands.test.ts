// Tests commands with files that have special spaces. In the texts, an underscore stands for a
// no-break space.
import { readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { findTarget } from '../../../src/cli/fast-path/target.js'
import { Etcd } from '../../../src/sdk/client/client.js'
import { type ContextsFixture, withContexts } from '../../support/cli/with-contexts.js'
import { type EmbeddedServer, startEmbedded } from '../../support/servers/embedded.js'

let server: EmbeddedServer
let etcd: Etcd
let contexts: ContextsFixture

beforeAll(async () => {
  server = await startEmbedded({ storage: 'memory' })
  etcd = new Etcd(server.endpoint)
  contexts = await withContexts()
})
afterAll(async () => {
  contexts[Symbol.dispose]()
  await etcd.close()
  await server[Symbol.asyncDispose]()
})

const pasted = (text: string): string => text.replaceAll('_', '\u00a0')

async function tsctl(line: string, stdin = '') {
  const env = { ETCDCTL_ENDPOINTS: server.endpoint }
  const args = pasted(line).split(' ')
  const { code, stdout, stderr } = await contexts.run(args, { connection: 'real', env, stdin })
  return { code, stdout: stdout.toString(), stderr }
}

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
    ['_   readOnly: true', 6],
    ['____readOnly: true', 6],
    ['  __readOnly: true', 6],
    ['    _readOnly: true', 6],
    ['    readOnly:_true', 6],
    ['    readOnly: true_# note', 6],
    ['_ _ protect:\n      - /a/', 6],
    ['    protect: [/a/,_/b/]', 6],
    ['    protect: [/a/, _/b/]', 6],
    ['    protect:\n      - /a/\n      - _/b/', 8],
    ['    protect:\n      - /a/_# note', 7],
    ['    protect: [app:_x/,_/b/]', 6],
  ])('with %j only reads, and leaves the others alone', async (lines, line) => {
    for (const isLast of [false, true]) {
      await writeContexts(lines, { isLast })
      const warned = { code: 0, stderr: naming(line) }
      const write = await tsctl('--context prod put k v')
      expect(write.code).not.toBe(0)
      expect(write.stderr).toMatch(RegExp(`nothing was written: .*:${line}: .*no-break`))
      expect(await tsctl('--context prod get k --strict=all')).toMatchObject(warned)
      expect(await tsctl('context show prod --strict=all')).toMatchObject(warned)
      expect(await tsctl(`--context ${isLast ? 'dev' : 'test'} put k v`)).toMatchObject(silent)
    }
  })

  test.each([
    '    protect: [/a/, /b/]',
    '    protect: [/My_App/] # a_note',
    '    protect: [/Salle_#1/, app:_x/]',
    '    protect:\n      - /Salle_#1/\n      - app:_x/',
    '    passwordCommand: _echo a_#b_',
  ])('with %j writes silently', async (lines) => {
    await writeContexts(lines)
    expect(await tsctl('--context prod put k v --strict=all')).toMatchObject(silent)
  })

  test.each(['____commandTimeout: 9s', '    _commandTimeout: 9s', '____readOnly: false'])(
    'with %j writes with a warning',
    async (lines) => {
      await writeContexts(lines)
      const result = await tsctl('--context prod put k v --strict=all')
      expect(result).toMatchObject({ code: 0, stderr: naming(6) })
    },
  )

  test.each(['/a/_', '/a/\u3000', '\u3000あ/', '"_/a/"'])(
    'with the prefix %j only reads',
    async (item) => {
      await writeContexts(`    protect: [/b/, ${item}]`)
      expect((await tsctl('--context prod put k v')).stderr).toMatch(/damaged guard.*:6: /)
      expect((await tsctl('--context prod get k')).code).toBe(0)
    },
  )

  test('in one line has a damaged guard only if the space is in the guard', async () => {
    const put = async (fields: string) => {
      const line = `  prod: { endpoints: '${server.endpoint}', ${fields} }`
      await contexts.write(pasted(`contexts:\n${line}\n`))
      return tsctl('--context prod put k v')
    }
    expect(await put('backup: a_, protect: [/a/]')).toMatchObject({ code: 0, stderr: naming(2) })
    for (const fields of ['protect: [/a/,_/b/]', 'backup: a,_protect: /a/', 'protect: /a/,_/b/'])
      expect((await put(fields)).stderr).toContain('damaged guard')
  })

  test.each([
    ['    read_only: true', 'read\\u00a0'],
    ['    _readOnyl: true', '\\u00a0readOnyl'],
    ['    "readOnly_": true\n    _user: ann', 'readOnly\\u00a0'],
    ['    \u200buser: ann', '\\u200buser'],
    ['    \u200breadOnly: true', '\\u200breadOnly'],
    ['    protect\u2060: [/a/]', 'protect\\u2060'],
  ])('with %j has an unknown field', async (lines, field) => {
    await writeContexts(lines)
    const { code, stderr } = await tsctl('--context prod del k')
    expect([code, stderr]).toEqual([7, expect.stringContaining(`:6: unknown field: ${field};`)])
  })

  test.each([
    '  p_:\n    endpoints: a:1\n    readOnly: true',
    '  p_:\n    endpoints: a:1',
    '__p:\n____endpoints: a:1\n____readOnly: true',
  ])('%j is neither duplicated nor left behind by an edit', async (lines) => {
    for (const edit of ['set p --endpoints b:1', 'remove p']) {
      await writeContexts(lines, { isLast: true })
      const before = contexts.text()
      expect(await tsctl(`context ${edit}`)).toMatchObject({ code: 1, stderr: naming(6) })
      expect(contexts.text()).toBe(before)
    }
  })

  test('that merges a damaged guard only reads', async () => {
    const base = `base: &base\n  endpoints: ${server.endpoint}\n  _readOnly: true\n`
    const dev = `  dev: { endpoints: '${server.endpoint}' }\n`
    await contexts.write(pasted(`${base}contexts:\n  prod: { <<: *base }\n${dev}`))
    expect((await tsctl('--context prod put k v')).stderr).toContain('damaged guard')
    expect(await tsctl('--context dev put k v')).toMatchObject(silent)
  })

  test('stays the current one if that line is damaged', async () => {
    await contexts.write(pasted('_current: a\ncontexts:\n  a:\n    endpoints: 127.0.0.1:1\n'))
    const { stdout, stderr } = await contexts.run(['context', 'show'])
    expect([`${stdout}`, stderr]).toEqual([expect.stringContaining('name: a'), naming(1)])
  })

  test('with a warning leaves the fast path', async () => {
    await writeContexts('    _user: ann')
    const targetOf = (name: string) =>
      findTarget(
        { flags: new Map([['context', name]]), args: [], isRead: true, isStrict: false },
        { env: contexts.env, program: 'tsctl' },
      )
    expect(await targetOf('prod')).toBeUndefined()
    expect(await targetOf('dev')).toBeDefined()
  })

  test.each(['____readOnly: true', '    _readOnly: true', '    protect: [/a/,_/b/]'])(
    'keeps %j through edits',
    async (lines) => {
      for (const edit of ['use dev', 'set dev --user ann', 'set prod --dial-timeout 9s']) {
        await writeContexts(lines, { isLast: true })
        expect((await tsctl(`context ${edit}`)).code).toBe(0)
        expect((await tsctl('--context prod put k v')).stderr).toContain('damaged guard')
      }
    },
  )

  test.each(['set new --endpoints 127.0.0.1:1', 'remove prod'])(
    '`context %s` does not give its damaged guard to another',
    async (edit) => {
      await writeContexts('____readOnly: true', { isLast: true })
      const before = contexts.text()
      expect(await tsctl(`context ${edit}`)).toMatchObject({ code: 1, stderr: naming(6) })
      expect(contexts.text()).toBe(before)
      await writeContexts('    _readOnly: true', { isLast: true })
      expect(await tsctl(`context ${edit}`)).toMatchObject(silent)
    },
  )

  test('is saved with quotes around a special space', async () => {
    await writeContexts('')
    expect(await tsctl('context set prod --password-command _a_#')).toMatchObject(silent)
    expect(contexts.text()).toContain(pasted('"_a_#"'))
    expect(await tsctl('context set prod --protect /Salle_#1/')).toMatchObject(silent)
    expect((await tsctl('context set prod --protect /a/,_/b/')).stderr).toContain('start or end')
    expect(contexts.text()).toContain(pasted('["/Salle_#1/"]'))
    expect((await tsctl('--context prod put k v')).code).toBe(0)
  })
})

describe('import', () => {
  test.each(['', ' --prune --yes'])(
    'refuses a name that is indented with a special space%s',
    async (flags) => {
      await etcd.put('/app/db/port', '5432')
      const result = await tsctl(`import - --to-prefix /app${flags}`, pasted('db:\n_ port: 1\n'))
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
    expect(await tsctl(line, pasted(text))).toMatchObject({ code: 1, stderr })
    const warned = { code: 0, stderr: expect.stringMatching(/^Warning: .*no-break/) }
    expect(await tsctl(`${line} --force --strict=all`, pasted(text))).toMatchObject(warned)
    expect(await etcd.get(pasted(`/forced/${key}`))).toBe(value)
  })

  test('of access accepts such a name with --force, as `diff` does', async () => {
    const file = path.join(contexts.folder, 'names.yaml')
    writeFileSync(file, pasted('roles:\n  _a: []\n'))
    const warned = { code: 0, stderr: naming(2) }
    expect(await tsctl(`auth import ${file} --dry-run --force`)).toMatchObject(warned)
    expect((await tsctl(`diff /none --to ${file} --force`)).stderr).toMatch(/^Warning: .*line 2: /)
  })

  test.each(['import - --to-prefix /app', 'import - --format json', 'auth import - --dry-run'])(
    '`%s` refuses JSON that is indented with special spaces',
    async (line) => {
      const result = await tsctl(line, pasted('{\n__"users":_1\n}'))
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
  ])('`%s` only warns of %j, even in strict mode', async (line, text, lineNumber) => {
    const result = await tsctl(`${line} --strict=all`, pasted(text))
    expect(result).toMatchObject({ code: 0, stderr: naming(lineNumber) })
  })

  test.each([exported, reordered])('refuses an export that loses a field', async (format) => {
    const result = await tsctl('import -', pasted(format('  value: a\n  _lease: "1f"')))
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
  const result = await tsctl(line.replace('FILE', file))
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
    expect(await tsctl(`import ${args} --strict=all`, stdin)).toMatchObject(silent)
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
    await expectImport(`-${flags}`, (await tsctl(`export /spaces ${format}`)).stdout)
  })

  test('pass through export --to-dir', async () => {
    for (const [key, value] of Object.entries<string>(entries)) await etcd.put(key, value)
    const folder = path.join(contexts.folder, 'export')
    await tsctl(`export /spaces --to-dir ${folder}`)
    await expectImport(folder)
  })

  test('pass through export --format env, as values', async () => {
    for (const [index, text] of texts.entries()) await etcd.put(`/env/A${index}`, text)
    const { stdout } = await tsctl('export /env --format env')
    expect(await tsctl('import - --format env --to-prefix /copy', stdout)).toMatchObject(silent)
    for (const [index, text] of texts.entries())
      expect(await etcd.get(`/copy/A${index}`)).toBe(text)
  })

  test.each(formats)('are read from export %s of 8521199e', async (_format, flags, name) => {
    const file = new URL(`../../../fixtures/special-spaces/${name}`, import.meta.url)
    await expectImport(`-${flags}`, readFileSync(file, 'utf8'))
  })
})
