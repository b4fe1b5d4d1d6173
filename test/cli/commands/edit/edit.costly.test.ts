// Tests `edit` with short shell commands as editors: what is stored, what is rejected, and that no
// edit is lost.
import { execFileSync } from 'node:child_process'
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { openEnd } from '../../../../src/protocol/etcd/key-order.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { connected } from '../../../support/clients/connecting.js'
import { suiteDir } from '../../../support/disks/test-dirs.js'
import { suiteResource } from '../../../support/runner/suite-resource.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const server = suiteServer()
const connection = suiteResource(() => connected(server.endpoint))
const folder = suiteDir("it's edited-")
const originalTmpdir = process.env.TMPDIR
beforeAll(() => {
  process.env.TMPDIR = folder
})
afterAll(async () => {
  if (originalTmpdir === undefined) delete process.env.TMPDIR
  else process.env.TMPDIR = originalTmpdir
})

const tsctl = createTsctl({ server })
const put = (value: string | Buffer, ...flags: string[]): Promise<unknown> => {
  if (flags.length === 0)
    return connection.kv.put({ key: Buffer.from('app/a'), value: Buffer.from(value) })
  return tsctl('put app/a', ...flags, { stdin: value })
}

async function storedValue(): Promise<{ value: string; lease?: string; version: number }> {
  const text = await tsctl.summary('get app/a -w jsonl')
  return JSON.parse(text.replace(/^0 \| /, ''))
}

/** Runs `edit`. `editor` is a shell command to which the file name is appended. */
async function edit(editor: string, env: Record<string, string> = {}, flags: string[] = []) {
  const editorEnv = { EDITOR: editor, PATH: process.env.PATH ?? '', ...env }
  const { code, stdout, stderr } = await tsctl('edit app/a', ...flags, { env: { ...editorEnv } })
  const [, file] = /^your edit is saved in (.*)$/m.exec(stderr) ?? []
  const kept = file === undefined ? undefined : await readFile(file, 'utf8')
  if (file !== undefined) await rm(path.dirname(file), { recursive: true })
  expect(await readdir(folder)).toEqual([])
  return { said: `${code} ${stdout}${stderr.trimEnd().split('\n').at(-1)}`, kept }
}

/**
 * Returns an editor command that replaces the file with this text, interpreted as a `printf`
 * format.
 */
const editorWriting = (text: string): string => `f() { printf '${text}' > "$1"; }; f`

beforeEach(() => connection.kv.deleteRange({ key: openEnd, range_end: openEnd }))

test.each([
  [
    'an editor command with arguments and shell quoting',
    'a b',
    'sed -i.old -e "s/a b/c  d/"',
    'c  d',
  ],
  ['an editor that adds a final newline', 'a', editorWriting('b\\n'), 'b'],
  ['an editor that adds a final CRLF', 'a', editorWriting('b\\r\\n'), 'b'],
  ['a deliberate extra newline', 'a', editorWriting('b\\n\\n'), 'b\n'],
  ['a value with a final newline', 'a\n', editorWriting('b\\n'), 'b\n'],
  ['a removed final newline', 'a\n', editorWriting('b'), 'b'],
  ['an emptied file', 'a', editorWriting(''), ''],
  ['JSON that stays JSON', '{"a":1}', editorWriting('{"a":2}\\n'), '{"a":2}'],
  ['YAML that stays YAML', 'a: 1\n', editorWriting('a: [2]\\n'), 'a: [2]\n'],
  ['text that was not JSON before', '{a', editorWriting('{b'), '{b'],
])('stores the edited value, given %s', async (_what, value, editor, expected) => {
  await put(value)
  expect(await edit(editor)).toEqual({ said: '0 1 written, 0 deleted\n', kept: undefined })
  expect((await storedValue()).value).toBe(expected)
})

describe('--decode pretty-prints JSON in the editor, and', () => {
  const long = '{"id":12345678901234567890,"list":[1.0,{"a":[]}],"text":"\\u00e4, {x: 1}"}'
  const change = 'sed -i.old -e "s/1.0/[2,3]/"'
  test.each([
    ['it on one line again', long, change, long.replace('1.0', '[2,3]')],
    ['JSON with its original spacing', '{"a": 1.0, "b": 2}\n', change, '{"a": [2, 3], "b": 2}\n'],
    ['multi-line JSON with its original lines', '{\n"a":1.0}', change, '{\n"a":[2,3]}'],
    ['other text without reformatting', 'a = 1.0, b', change, 'a = [2,3], b'],
  ])('stores %s', async (_what, value, editor, expected) => {
    await put(value)
    expect((await edit(editor, {}, ['--decode'])).said).toBe('0 1 written, 0 deleted\n')
    expect((await storedValue()).value).toBe(expected)
  })

  test('stores nothing if only whitespace changed', async () => {
    await put(' {"a" :1}')
    const editor = editorWriting('{"a":\\n1}')
    expect((await edit(editor, {}, ['--decode'])).said).toMatch(/^0 nothing to change/)
  })

  test('shows one field per line with numbers and escapes unchanged', async () => {
    await put(long)
    const file = `${folder}.seen`
    await edit(`f() { cp "$1" "${file}"; }; f`, {}, ['--decode'])
    const seen = await readFile(file, 'utf8')
    await rm(file)
    expect(seen).toBe(
      [
        '{',
        '  "id": 12345678901234567890,',
        '  "list": [',
        '    1.0,',
        '    {',
        '      "a": []',
        '    }',
        '  ],',
        '  "text": "\\u00e4, {x: 1}"',
        '}',
      ].join('\n'),
    )
  })
})

test('VISUAL takes precedence over EDITOR', async () => {
  await put('a')
  await edit(editorWriting('editor'), { VISUAL: editorWriting('visual') })
  expect((await storedValue()).value).toBe('visual')
})

test('an edited key keeps its lease', async () => {
  await put('a', '--ttl', '500s')
  const { lease } = await storedValue()
  await edit(editorWriting('b'))
  expect(await storedValue()).toMatchObject({ value: 'b', lease })
  expect(lease).toMatch(/^[0-9a-f]+$/)
})

describe('edit writes nothing', () => {
  test.each([
    ['when nothing changed', 'a', 'true', /^0 nothing to change\n$/, undefined],
    [
      'when only a final newline was added',
      'a',
      editorWriting('a\\n'),
      /^0 nothing to change\n$/,
      undefined,
    ],
    ['when the editor fails', 'a', 'false', /^1 .*`false` failed \(exit status 1\)$/, undefined],
    ['when there is no such editor', 'a', 'no-editor 2>&-', /^1 .*\(exit status 127\)$/, undefined],
    [
      'when the editor fails after saving',
      'a',
      'f() { printf b > "$1"; false; }; f',
      /^1 .* failed \(/,
      'b',
    ],
    ['when the file is gone', 'a', 'rm', /^1 .*the editor has removed the file$/, undefined],
    ['without an editor and a terminal', 'a', '', /^1 .*there is no terminal/, undefined],
    ['when JSON is broken', '{"a":1}', editorWriting('{"a":}'), /^1 .*not valid JSON/, '{"a":}'],
    [
      'when YAML is broken',
      'a: 1',
      editorWriting('a: b: c'),
      /^1 .*no longer valid YAML/,
      'a: b: c',
    ],
    [
      'when the value is too large',
      'a',
      'f() { yes | head -c 2000000 > "$1"; }; f',
      /^1 .* bytes/,
      'y\n'.repeat(1_000_000).slice(0, -1),
    ],
  ])('%s', async (_what, value, editor, said, kept) => {
    await put(value)
    const result = await edit(editor)
    expect(result.said).toMatch(said)
    expect(result.kept).toBe(kept)
    expect(await storedValue()).toMatchObject({ value, version: 1 })
  })

  test.each([
    ['bytes that are not text', Buffer.of(0xff, 1), /^1 .*is not text/],
    ['a zero byte', Buffer.of(0x61, 0), /^1 .*is not text/],
    ['an object that is encrypted', 'k8s:enc:aescbc:v1:key1:xyz', /use `kubectl edit`$/],
    [
      'a custom resource',
      '{"apiVersion":"b/v1","kind":"Car","metadata":{"name":"a","namespace":"n","uid":"1"}}',
      /use `kubectl edit car a --namespace n`$/,
    ],
  ])('for %s', async (_what, value, said) => {
    await put(value)
    expect((await edit(editorWriting('b'))).said).toMatch(said)
    expect((await storedValue()).version).toBe(1)
  })

  test('for a key that does not exist', async () => {
    expect((await edit(editorWriting('b'))).said).toBe(
      '1 Error: there is no key app/a; create it with `tsctl put`',
    )
  })
})

test.each([
  ['changed', ['put', 'app/a', 'theirs'], '0 | app/a\ntheirs'],
  ['deleted', ['del', 'app/a'], '0'],
])('keeps the edit in a file if another client has %s the key', async (_what, args, value) => {
  await put('a')
  const pipes = await mkdtemp(path.join(tmpdir(), '..', 'pipes-'))
  const [open, done] = [path.join(pipes, 'open'), path.join(pipes, 'done')]
  execFileSync('mkfifo', [open, done])
  const editing = edit(`f() { echo > ${open}; read _ < ${done}; echo mine > "$1"; }; f`)
  await readFile(open)
  await tsctl(args)
  await writeFile(done, '\n')
  expect(await editing).toEqual({
    said: '7 0 written, 0 deleted\nError: 1 key was modified concurrently and skipped: app/a',
    kept: 'mine',
  })
  expect(await tsctl.summary('get app/a')).toBe(value)
  await rm(pipes, { recursive: true })
})
