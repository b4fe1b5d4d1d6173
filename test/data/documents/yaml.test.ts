// Tests the YAML parser: aliases and merge keys, likely mistakes, and the causes of syntax errors.
import { expect, test } from 'vitest'
import { flattenMapping, WrittenProblem } from '../../../src/data/documents/document.js'
import { parseYaml } from '../../../src/data/documents/yaml.js'

/** Returns the mistakes and then the entries or the error, each with its line number. */
function read(text: string): string[] {
  const results: string[] = []
  const report = ({ line, message }: WrittenProblem) => results.push(`${line}: ${message}`)
  try {
    const root = parseYaml(text, report)
    if (root.kind !== 'names') return [root.kind]
    for (const { key, value } of flattenMapping(root, { separator: '/' }).entries)
      results.push(`${key}=${value}`)
  } catch (error) {
    if (!(error instanceof WrittenProblem)) throw error
    report(error)
  }
  return results
}

test('an alias inside an anchored value keeps its target when that anchor is set again', () => {
  expect(read('a: &x 1\nb: &y [*x]\nc: &x 2\nd: *y')).toEqual(['a=1', 'b=[1]', 'c=2', 'd=[1]'])
})

test.each([
  ['<<', 'b/x=1'],
  ['!!merge <<', 'b/x=1'],
  ['!!merge "<<"', 'b/x=1'],
  ['!!str <<', 'b/<</x=1'],
  ['! <<', 'b/<</x=1'],
  ["'<<'", 'b/<</x=1'],
])('the name %s gives %s', (name, entry) => {
  expect(read(`a: &a {x: 1}\nb:\n  ${name}: *a`)).toEqual(['a/x=1', entry])
})

test('in a list, merged fields follow the own fields and keep their literals', () => {
  expect(read('a: &a {x: 1.10, y: 2}\nb: [{<<: *a, y: "3"}]')).toContain('b=[{"y":"3","x":1.10}]')
})

test('a merged field has the lines of its definition', () => {
  const root = parseYaml('a: &a\n  x:\n    - 1\n<<: *a')
  expect(root.kind === 'names' && [root.nameLines.get('x'), root.values.get('x')?.line]).toEqual([
    2, 3,
  ])
})

test('the number of aliases is not limited', () => {
  const tenants = Array.from({ length: 500 }, (_, index) => `t${index}: {<<: *d}`)
  expect(read(['d: &d {a: 1}', ...tenants].join('\n'))).toHaveLength(501)
})

test('merge keys that expand exponentially are refused', () => {
  const lines = [`a0: &a0 {x: ${'x'.repeat(10_000)}}`]
  for (let index = 1; index < 40; index++)
    lines.push(`a${index}: &a${index} {<<: [*a${index - 1}, *a${index - 1}]}`)
  expect(read(lines.join('\n'))).toEqual([expect.stringContaining('aliases expand to more than')])
})

test.each(['a: #s3cret', 'a:   ##s3cret # old\r\n', 'a:\n- #s3cret', 'a: {b: #s3cret\n }'])(
  'the comment in %j is a likely mistake',
  (text) => {
    expect(read(text)[0]).toMatch(/^\d: the value is empty, because # starts(?!.*s3cret)/)
  },
)

test.each(['a: # none', 'a: ## none', 'a: #', 'a: "" #none', 'a:\n  #b: 1', 'a: #x\n  b: 1'])(
  'the comment in %j is no mistake',
  (text) => {
    expect(read(text)).toEqual([expect.stringMatching(/^a(=|\/b=1)$/)])
  },
)

test.each([
  ['l:\n  - a\n   - b', '3: the list item is indented too far'],
  ['a: ! s3cret', '1: a leading ! is a YAML tag, not part of the value'],
  ['a: !', '1: a leading ! is a YAML tag, not part of the value'],
])('%j is the likely mistake %s', (text, expected) => {
  const [mistake, entry] = read(text)
  expect(mistake).toContain(expected)
  expect(mistake).not.toContain('s3cret')
  expect(entry).toMatch(/^\w+=/)
})

test.each([
  'a: nginx:1.25',
  'a:b: 1',
  'a:\n- db1:2379\n- -x\n- b=c',
  'a: [\n  db1:2379,\n  db2:2379]',
  'a:\n  https://example.com/?b=c',
  'a:\n  jdbc:postgresql://db1/shop',
  'a:\n  -1.5',
  'a: run\n  --level=debug',
  'a: we meet at\n  12:30 in room 2, where\n  the rule is a=b',
  'a:\n  fe80::1',
  'a: YWJj\n  ZA==',
  'a:\n  "port:5433"',
  'a: |\n  port:5433',
  'a: |',
  'a: >-\n',
  'a:\n  registry.example.com/shop:1.27',
  'a: -Xms1g\n  -Duser.timezone=UTC',
  'a:\n  host=db1\n  sslmode=require',
  'a:\n- b\n  - c',
  'a: [b // c,\n  d]',
])('%j is no mistake', (text) => {
  expect(read(text)).toEqual([expect.stringMatching(/^a(:b)?=/)])
})

test('a tag gives quoted text in a list its type', () => {
  const items = '!!int "1", !!bool "true", !!null "", !!float \'1.5\', !!str "1", "1"'
  expect(read(`a: [${items}]\nb: !!null "null"`)).toEqual(['a=[1,true,null,1.5,"1","1"]', 'b=null'])
})

test.each(["a: 'p\u2028  q'", "a: 'p\u0085  q'", "a: 'p\u2029\n  q'", 'a: |-\n  p\u2028  q'])(
  'the line break of YAML 1.1 in %j is a likely mistake',
  (text) => expect(read(text)[0]).toMatch(/^1: .*indentation in YAML 1.1/),
)

test('the closing quote after a final line break needs no indentation', () => {
  expect(read("a: 'x\n\n'\nb:\n  - c: 'y\n\n'\n")).toEqual(['a=x\n', 'b=[{"c":"y\\n"}]'])
  expect(read("a: |\n x\n\n'\n")).toEqual([expect.stringMatching(/^4: /)])
})

test('a colon without a name is a likely mistake', () => {
  expect(read('l:\n- a: [b]: c')[0]).toContain('2: a colon has no name before it')
})

test.each([
  ['mode:s3cret\nport: 80', '1: a space is missing after the colon'],
  ['port: 80\n"mode":s3cret', '2: a space is missing after the colon'],
  ['a:\n  b:s3cret\n  c: 1', '2: a space is missing after the colon'],
  ['mode:s3cret\nport:80', '1: a space is missing after the colon'],
  ['a:\u00a0s3cret\nb: 1', '1: a no-break or other special space would be read as text'],
  ['a:\n\tb: s3cret', '2: the line is indented with a tab'],
  ['a: |\n  x\n\ts3cret', '3: the line is indented with a tab'],
  ['a: 1\n=======\nb: s3cret', '2: the file has merge conflict markers'],
  ['a: 1\n  b: s3cret', '2: the indentation does not match'],
  ['a:\n    b: 1\n  c: s3cret', '3: the indentation does not match'],
  ['a:\n  - 1\n - s3cret', '3: the indentation does not match'],
  ['a: s3cret: x', '1: the value contains a colon and a space'],
  ['a: "s3cret\nb: 1\nc: 2', '1: missing closing quote'],
  ["a: 's3cret''\nb: 1", '1: missing closing quote'],
  ['a: "s3cret\\"\nb: 1', '1: missing closing quote'],
  ['a: "s3cret\ntwo"', '1: missing closing quote, or a later line of the text is not indented'],
  ['a: 1\nb: !!set\n  # no!\n  s3cret: null', '2: this YAML tag is not supported'],
  ['? a\n  : s3cret', '2: the indentation does not match'],
  ['a: [s3cret\nb: 1', '1: missing closing ]'],
  ['a: ["s3cret" "x"]', '1: a comma is missing'],
  ["a: 'it's3cret'", '1: unexpected text in column 8'],
  ['a: 1\nb = s3cret', '2: expected a name, a colon and a space'],
  ['a: @s3cret', '1: the text starts with a character that YAML reserves'],
  ['a: &x\n  <<: *x', '2: an alias refers to a value that contains'],
  ['a: &x [1]\nb:\n  <<: *x', '3: the value of << must be a mapping'],
  ['!!binary aGk=: s3cret', '1: a mapping key must be a string'],
])('the error for %j is %s', (text, expected) => {
  const results = read(text)
  expect(results).toEqual([expect.stringContaining(expected)])
  expect(results.join()).not.toContain('s3cret')
})
