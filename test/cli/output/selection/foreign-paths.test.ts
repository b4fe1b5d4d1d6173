// Tests that a path in the syntax of kubectl or jq gets a message with the path that works.
import { beforeAll, describe, expect, test } from 'vitest'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const server = suiteServer()

const tsctl = createTsctl({ server })

/** Returns the exit code and all output. A usage error is not the last line. */
async function resultOf(line: string, ...more: string[]): Promise<string> {
  const { code, stdout, stderr } = await tsctl(line, more)
  return `${code} | ${stdout}${stderr}`.trim()
}

const values = {
  '/app': {
    pods: [{ id: 'good' }, { image: 'good', ports: [{ n: 'good' }] }],
    tags: ['good'],
    labels: { 'k8s.io/app': 'good', 'a.b': { c: 'good' } },
    name: 'good',
    'x[0]': 'good',
  },
  '/list': [{ id: 'good' }],
  '/mixed/1': { state: 'done', db: { port: 1 } },
  '/mixed/2': { db: [{ host: 'a' }] },
  '/mixed/3': [{ color: 'red' }],
}

beforeAll(async () => {
  for (const [key, value] of Object.entries(values))
    await resultOf('put', key, JSON.stringify(value))
})

const suggestedPath = (output: string): string | undefined =>
  /(?:but one has|try|write) (?:\w+ or )?'?(value[^\s;']*)/.exec(output)?.[1]

describe.each([
  ['value.pods.image', 'value.pods.1.image', 'a list needs an index'],
  ['value.pods.ports.n', 'value.pods.1.ports.0.n', 'a list needs an index'],
  ['value.pods.Image', 'value.pods.1.image', 'a list needs an index'],
  ['value.tags.first', 'value.tags.0', 'a list needs an index'],
  ['value.pods[*].image', 'value.pods.1.image', 'no wildcards'],
  ['value.pods[].image?', 'value.pods.1.image', 'no wildcards'],
  ['value.pods.*.image', 'value.pods.1.image', 'no wildcards'],
  ['value.tags[?(@=="good")]', 'value.tags.0', 'jq'],
  ['value.tags[-1]', 'value.tags.0', 'counts from the first item'],
  ['value.labels["k8s.io/app"]', 'value.labels.k8s\\.io/app', 'dot in a name'],
  ["value.labels['k8s.io/app']", 'value.labels.k8s\\.io/app', 'dot in a name'],
  ['value.labels[k8s.io/app]', 'value.labels.k8s\\.io/app', 'dot in a name'],
  ['value.labels."a.b".c', 'value.labels.a\\.b.c', 'no quotes'],
  ['value.labels.k8s.io/app', 'value.labels.k8s\\.io/app', 'needs quotes in a shell'],
  ['value.labels.a.b.c', 'value.labels.a\\.b.c', 'needs quotes in a shell'],
  ['value.labels.a\\\\.b.c', 'value.labels.a\\.b.c', 'dot in a name'],
  ['value["name"]', 'value.name', 'no brackets'],
  ['{.name}', 'value.name', 'write name or value.name'],
  ['.tags[]', 'value.tags.0', 'no wildcards'],
  ['{.labels.a\\.b.c}', 'value.labels.a\\.b.c', 'unknown column'],
  ['$.tags[0]', 'value.tags.0', 'unknown column'],
  ['pods.0.id', 'value.pods.0.id', 'use one of: key, '],
])('%s', (typed, expected, rule) => {
  test.each([
    ['--columns', `key,Title:${typed}`],
    ['--where', `${typed}=good`],
  ])('%s names the path', async (flag, argument) => {
    const output = await resultOf('get /app', flag, argument)
    expect(suggestedPath(output)).toBe(expected)
    expect(output).toContain(rule)
  })

  test('that path works', async () => {
    expect(await resultOf('get /app --strict --columns', expected)).toBe('0 | good')
  })
})

test.each([
  ['get /list --columns value.id', 'but one has value.0.id'],
  ['get /app --raw --columns value.pods.id', 'but one has value.pods.0.id'],
  ['del /app --where value.tags[]!=x', 'nothing deleted: no value has the field value.tags[], but'],
  ['member list --columns N:.name', 'unknown column ".name"; write name'],
  ['get /app --columns "A":key', 'double quotes enclose a whole item'],
  ['get /app --columns value.x\\[0]', '0 | good'],
  ['get /app --columns value.y\\[0]', 'value.y\\[0]; names must match exactly'],
  ['get /app --columns value.* -w jsonl', '"value.x\\\\[0]":"good"'],
  ['get /app --columns .tags[0],N:.name -w jsonl', '0 | {"value.tags.0":"good","N":"good"}'],
  ['get /app --where .pods[1].image=good --sort-by .name --columns key', '0 | /app'],
  ['get /app --count-by .name', '0 | good\t1'],
  ['get /app --raw --columns .pods.[0].id', '0 | good'],
  ['get /app --print-value-only --columns .name', '0 | good'],
  ['get /list --columns value[0].id', '0 | good'],
  ['get /mixed/ --prefix --columns value.stat', 'but one has "state"; names must match exactly'],
  ['get /mixed/ --prefix --columns value.size', 'value.size; names must match exactly'],
])('%s', async (line, expected) => {
  expect(await resultOf(line)).toContain(expected)
})

test.each([
  ['/app', 'value.tags[]', '4'],
  ['/app', 'value.pods.image', '4'],
  ['/app', 'value.labels.a.b.c', '4'],
  ['/app', 'value.pods.[*].id', '4'],
  // The field may be missing only today.
  ['/app', 'value.labels.a.b.d', '0'],
  ['/app', 'value.pods.color', '0'],
  ['/app', 'value.tags.1', '0'],
  ['/mixed/', 'value.db.host', '0'],
  ['/mixed/', 'value.color', '0'],
])('a strict count of %s with %s exits with %s', async (prefix, field, code) => {
  const line = `get ${prefix} --prefix --where ${field}=a --count-only --strict=all`
  expect((await resultOf(line)).split(' ')[0]).toBe(code)
})

test.each([
  ['value.pods.image', /^4 .*a list needs an index/],
  ['value.pods.color', /^0 /],
])('--expect-count 0 with %s gives %s', async (field, expected) => {
  expect(await resultOf(`get /app --where ${field}=a --expect-count 0`)).toMatch(expected)
})
