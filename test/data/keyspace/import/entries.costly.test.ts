// Tests how `import` turns a file into keys. Values are stored as written, so `1.10` stays `1.10`.
// Anything that cannot be stored that way is rejected with its line number.
import { Readable } from 'node:stream'
import { describe, expect, test } from 'vitest'
import { parseEntries } from '../../../../src/data/keyspace/import/entries.js'
import { openInput } from '../../../../src/data/keyspace/import/open-input.js'
import type { Files } from '../../../../src/platform/files/files.js'

async function importedEntries(text: string, file = 'input'): Promise<string[]> {
  const { entries } = await parseEntries(text, { file, separator: '/' })
  return entries.map(({ key, value }) => `${key}=${value}`)
}

const numericScalars = [
  '1.10',
  '0644',
  '0008001',
  '1e3',
  '0xff',
  '.5',
  '+5',
  '1_000',
  '12345678901234567890',
]
const specialScalars = [
  'yes',
  'No',
  'on',
  'true',
  'TRUE',
  'null',
  '~',
  '.inf',
  '2026-12-23',
  '12:30:45',
  '0o17',
]

test.each([...numericScalars, ...specialScalars])(
  'the YAML scalar %s is stored as written',
  async (text) => {
    expect(await importedEntries(`a: ${text}`)).toEqual([`a=${text}`])
    expect(await importedEntries(`a: {b: ${text} } # comment`)).toEqual([`a/b=${text}`])
    expect(await importedEntries(`${text}: {${text}: x}`)).toEqual([`${text}/${text}=x`])
  },
)

test.each(['10.00', '0.0000001', '1E400', '-0', '-0.0', '12345678901234567890', 'true', 'null'])(
  'the JSON scalar %s is stored as written, including inside lists',
  async (text) => {
    const json = `{"a":${text},"b":[${text},{"c":${text}}]}`
    const expected = [`a=${text}`, `b=[${text},{"c":${text}}]`]
    expect(await importedEntries(json, 'a.json')).toEqual(expected)
    expect(await importedEntries(json.replaceAll(':', ': '))).toEqual(expected)
  },
)

describe('import accepts', () => {
  test.each<[string, string, string[]]>([
    ['quotes', `a: "1\\t\\u00e9"\nb: 'it''s'\n"c d": x`, ['a=1\té', "b=it's", 'c d=x']],
    [
      'blocks',
      'a: |\n  x\n   y\nb: >-\n  x\n  y\nc: |+\n  x\n\nd: x\n y',
      ['a=x\n y\n', 'b=x y', 'c=x\n\n', 'd=x y'],
    ],
    ['CRLF line endings', 'a: |\r\n  x\r\n  y\r\nb: 1\r\n', ['a=x\ny\n', 'b=1']],
    ['CR line endings', 'a: 1\rb: 2\r', ['a=1', 'b=2']],
    ['empty values', 'a:\nb: ""\nc: {d: }', ['a=', 'b=', 'c/d=']],
    [
      'lists',
      'a: [1.10, 0644, "1", yes, ~, True, {x: 1}]\nb:\n- 1',
      ['a=[1.10,"0644","1","yes",null,true,{"x":1}]', 'b=[1]'],
    ],
    ['anchors', 'a: &x 1.0\nb: *x\nc: &y {d: 0}\ne: *y', ['a=1.0', 'b=1.0', 'c/d=0', 'e/d=0']],
    ['an anchor that is set again', 'a: &x 1\nb: &x 2\nc: *x', ['a=1', 'b=2', 'c=2']],
    [
      'merged names',
      'a: &a {x: 1, y: 1}\nb: &b {x: 2, z: 2}\nc:\n  <<: [*a, *b]\n  y: 3',
      ['a/x=1', 'a/y=1', 'b/x=2', 'b/z=2', 'c/y=3', 'c/x=1', 'c/z=2'],
    ],
    ['a name that looks like a merge', '"<<": x', ['<<=x']],
    [
      'standard YAML tags',
      'a: !!str 010\nb: !!int "7"\nc: !!binary aGk=\nd: !!map {e: 1}',
      ['a=010', 'b=7', 'c=hi', 'd/e=1'],
    ],
    ['a marked document', '%YAML 1.1\n--- # one\na: 1\n...\n# end\n---\n# nothing\n', ['a=1']],
    ['comments in JSON', '// x\n{"a": 1, // y\n "b": [2,], /* z */\n}', ['a=1', 'b=[2]']],
    ['JSON with unquoted names', "{a: 1.0, b: 'x'}", ['a=1.0', 'b=x']],
    ['escapes in JSON', '{"a\\/b":"\\ud83d\\ude00\\n\\""}', ['a/b=😀\n"']],
    [
      'an export of Consul',
      '[\n\t{\n\t\t"key": "a/b",\n\t\t"flags": 0,\n\t\t"value": ' +
        '"MS4w"\n\t},{"key":"c/","flags":0,"value":""}]',
      ['a/b=1.0', 'c/='],
    ],
    [
      'a Consul API response',
      '[{"LockIndex":0,"Key":"a","Flags":0,"Value":"MQ==","CreateIndex":7},{"Key":"b/","Flags":0,"Value":null}]',
      ['a=1', 'b/='],
    ],
    [
      'a file for Consul without flags',
      '[{"key":"shop/","value":""},{"key":"shop/db1","value":"bGl2ZQ=="},{"key":"b","value":"ZGIx"}]',
      ['shop/=', 'shop/db1=live', 'b=db1'],
    ],
    ['a binary value for Consul', '[{"key":"b","flags":0,"value":"/w=="}]', ['b=\ufffd']],
    ['settings with a header', '{"header":{"title":"x"}}', ['header/title=x']],
  ])('%s', async (_what, text, expected) => {
    expect(await importedEntries(text)).toEqual(expected)
  })

  test.each<[string, string, string[]]>([
    ['quotes and comments', 'A="b c" # d\nB=\'$x\'\nC=1 # e\nD=\n', ['A=b c', 'B=$x', 'C=1', 'D=']],
    ['a colour', 'A=#fff\nB=a#b\nC= # none', ['A=#fff', 'B=a#b', 'C=']],
    ['numbers', 'A=0644\nB=1.10\nC=null', ['A=0644', 'B=1.10', 'C=null']],
    ['CRLF', 'A="x\r\ny"\r\nB=1\r\n', ['A=x\ny', 'B=1']],
    ['escapes', 'A="\\"a\\\\b\\n\\$c"', ['A="a\\b\n$c']],
  ])('a .env file with %s', async (_what, text, expected) => {
    expect(await importedEntries(text, '.env')).toEqual(expected)
  })
})

test.each<[string, string, string]>([
  ...[['prod', 'blue', 'blog'], ['enUS'], ['c2VjcmV0', 'true'], ['bGl2ZQ==', 8080]].map(
    (values): [string, string, string] => [
      `a list of plain values that look like base64: ${values}`,
      JSON.stringify(values.map((value, index) => ({ key: `app/${index}`, value }))),
      'a top-level list can be imported only',
    ],
  ),
  ['two documents', 'a: 1\n---\nb: 2', 'line 3: a second document'],
  ['a duplicate name', 'a: 1\nb:\n  c: 1\n  c: 2', 'line 4: the name "c" appears twice'],
  ['a duplicate name in JSON', '{"a":1,\n"\\u0061":2}', 'line 2: the name "a" appears twice'],
  ['a tag of another program', 'a: 1\nb: !vault |\n  x', 'line 2: this YAML tag is not supported'],
  ['a set', 'a: !!set {x, y}', 'line 1: this YAML tag is not supported'],
  ['an unknown anchor', 'a: 1\nb: *x', 'line 2: '],
  ['an anchor within itself', 'a: &x\n  b: *x', 'contains the alias itself'],
  ['a merge of text', 'a:\n  <<: 1', 'line 2: the value of << must be a mapping'],
  ['a name that is a list', '? [a, b]\n: 1', 'line 1: a mapping key must be a string'],
  ['aliases that expand exponentially', aliasBomb(), 'aliases expand to more than'],
  ['a comment that YAML does not know', '{a: 1, // x\n b: 2}', 'line 1: a comment begins with #'],
  ['no base64', 'a: !!binary "-"', 'line 1: the value is not base64'],
  [
    'JSON that was cut',
    '{"a":1,\n"b":{"c":',
    'line 2: invalid JSON: expected a value, found the end of the input',
  ],
  [
    'lines of JSON without keys',
    '{"a":1}\n{"a":2}',
    'line 2: invalid JSON: expected nothing after the document, but found more text in column 1',
  ],
  ['half a character', '{"a":"\\ud83d"}', 'unpaired surrogate'],
  ['excessive nesting', '['.repeat(100_000), 'nesting exceeds 500 levels'],
  ['a list', '[\n1,2]', 'line 1: expected an object'],
  ['a list with a plain value', '[{"key":"a","value":"b"}]', 'line per key instead'],
  ['a list with a word that is base64', '[{"key":"a","value":"live"}]', 'line per key instead'],
  ['a list with a binary value', '[{"key":"b","value":"/w=="}]', 'add "flags":0'],
  ['a list with encoded keys', '[{"key":"L2E=","value":"MQ=="}]', 'with plain keys'],
])('rejects %s with a precise error', async (_what, text, expectedError) => {
  await expect(importedEntries(text)).rejects.toThrow(expectedError)
})

test.each<[string, string, string]>([
  [
    'text after a closing quote',
    'A=1\nH="a"b\nC="d"',
    'line 2: text follows the closing quotation mark',
  ],
  ['an unterminated quote', 'A=1\nB="c\n', 'line 2: missing closing quote'],
  ['a duplicate name', 'A=1\nA=2', 'line 2: the name "A" appears twice'],
  ['something else', 'A=1\n[b]', 'line 2: expected NAME=VALUE'],
])('rejects a .env file with %s and names the line', async (_what, text, expectedError) => {
  await expect(importedEntries(text, '.env')).rejects.toThrow(expectedError)
})

test.each([
  'a: *s3cret',
  'a: !s3cret',
  'a: !!s3cret',
  'a: !x!s3cret',
  'a: |s3cret',
  'a: >s3cret',
  'a: "\\Us3cret00"',
  'a: "s3cret\\ud83d"',
  '{"a": "x"s3cret"}',
  'A="x"s3cret',
  '{"header":{},"kvs":[s3cret',
])('the error for %s does not quote the value', async (text) => {
  await expect(importedEntries(text)).rejects.toThrow(/^input, line 1: (?!.*s3cret)/s)
})

test.each([
  ['a: &s3cret', 'line 1: the value is empty, because & starts an anchor'],
  ['a: {b:s3cret}', 'line 1: a name has no value; put a space'],
  ['? s3cret\nb: 1', 'line 1: a name has no value; write a colon'],
  ['A=-----BEGIN KEY-----\ns3cret==', 'line 1: a multi-line value must be quoted'],
])('the likely mistake %j is an error, and a warning with --force', async (text, message) => {
  const deps = {
    files: {} as Files,
    input: { allChunks: () => Readable.from([Buffer.from(text)]) },
  }
  const options = {
    file: '-',
    toPrefix: undefined,
    separator: Buffer.from('/'),
    acceptsPlainFolder: false,
    isWholeState: false,
  }
  const { source } = await openInput(deps, { ...options, force: true })
  expect(source.notices).toEqual([expect.stringContaining(message)])
  await expect(openInput(deps, options)).rejects.toThrow(message)
})

test('an empty value with an anchor that an alias uses is no mistake', async () => {
  const deps = {
    files: {} as Files,
    input: { allChunks: () => Readable.from([Buffer.from('a: &empty\nb: *empty\n')]) },
  }
  const { source } = await openInput(deps, {
    file: '-',
    toPrefix: undefined,
    separator: Buffer.from('/'),
    acceptsPlainFolder: false,
    isWholeState: true,
  })
  expect(source.keyCount).toBe(2)
})

/** Returns ten lines of YAML whose aliases expand to hundreds of millions of items. */
function aliasBomb(): string {
  const lines = ['a0: &a0 [x]']
  for (let index = 1; index < 10; index++)
    lines.push(`a${index}: &a${index} [${`*a${index - 1},`.repeat(9)}]`)
  return lines.join('\n')
}

test('reads 50,000 names without a quadratic slowdown', async () => {
  const names = Array.from({ length: 50_000 }, (_, index) => [`name ${index}`, index])
  expect(await importedEntries(JSON.stringify(Object.fromEntries(names)))).toHaveLength(50_000)
})
