// Tests what both UIs show of realistic values: the preview, the value, its history and its diff.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { escapeInvisible } from '../../../../src/cli/ui/model/format.js'
import { Etcd } from '../../../../src/sdk/client/client.js'
import { type EmbeddedServer, startEmbedded } from '../../../support/servers/embedded.js'
import { startWebUiServer, type WebUiServer } from '../../../support/servers/web-ui-server.js'
import { realisticValues } from '../../../support/values/realistic-values.js'

let server: EmbeddedServer
let etcd: Etcd
let ui: WebUiServer
beforeAll(async () => {
  server = await startEmbedded({ storage: 'memory' })
  etcd = new Etcd(server.endpoint)
  ui = await startWebUiServer(['ui', '--write'], { ETCDCTL_ENDPOINTS: server.endpoint })
})
afterAll(async () => {
  await ui[Symbol.asyncDispose]()
  await etcd.close()
  await server[Symbol.asyncDispose]()
})

/** Writes two versions of a key, and returns everything that the UIs show of them. */
async function show(key: string, before: Buffer | string, after: Buffer | string) {
  await etcd.put(key, before)
  await etcd.put(key, after)
  // The UI learns of a new revision from its watch, which may lag.
  const { revision } = server.server.service.store
  const [from, at] = [String(revision - 1), String(revision)]
  const { lines } = await ui.call('difference', { key, from, to: at })
  return {
    previews: JSON.stringify(await ui.call('previews', { keys: [key], at })),
    value: await ui.call('value', { key, at }),
    summary: (await ui.call('history', { key })).changes[0]?.summary,
    changedLines: lines.filter(({ mark }) => mark !== ' ').map(({ text }) => text),
  }
}

test.each(realisticValues)('shows $name', async ({ name, kind, before, after, changed }) => {
  const { previews, value, summary, changedLines } = await show(`/${name}`, before, after)
  expect(value).toMatchObject({ kind: kind === 'json' ? 'JSON' : kind, isText: kind !== 'binary' })
  expect(previews).toContain(`"isDescription":${kind === 'binary'}`)
  expect(changedLines.map((line, index) => line.includes(changed[index]))).toEqual([true, true])
  if (kind === 'binary') return
  const text = after.toString()
  expect(value.stored === text).toBe(true)
  expect(escapeInvisible(text) === text.replaceAll('\r', '\\x0d')).toBe(true)
  expect(summary).toMatch(new RegExp(`${changed[0]}.* → .*${changed[1]}`))
})

test('escapes lines that would look equal', async () => {
  const { changedLines } = await show('/price', '10 EUR', '10\u00a0EUR')
  expect(changedLines).toEqual(['10 EUR', '10\\u00a0EUR'])
})

test.each([
  ['a comma in text', 'a,\nb', 'a\nb'],
  ['white space in JSON', '[1,2]', '[1, 2]'],
])('shows a difference of only %s', async (name, before, after) => {
  const { changedLines } = await show(`/${name}`, before, after)
  expect(changedLines).toEqual([before, after].map((text) => text.split('\n')[0]))
})

test.each([
  ['token', 'token\n', ['token', String.raw`token\n`]],
  ['old\n', 'new', [String.raw`old\n`, 'new']],
  ['old', 'new \t', ['old', String.raw`new\x20\t`]],
  ['', '\n', [String.raw`\n`]],
  ['[1]', '[1]\n', ['[1]', String.raw`[1]\n`]],
])('shows the white space at the end when %j becomes %j', async (before, after, expected) => {
  expect((await show('/token', before, after)).changedLines).toEqual(expected)
})

test('the preview of an edit shows white space that changes along with a field', async () => {
  const [before, value] = ['{ "a": 1 }\n', '{"a":2}']
  await etcd.put('/spaced', before)
  const { revision } = server.server.service.store
  const { lines } = await ui.call('plan', { what: 'put', key: '/spaced', value, revision })
  expect(lines.map(({ text }) => text)).toEqual([String.raw`{ "a": 1 }\n`, value])
})

test('does not call a changed secret unchanged', async () => {
  const key = '/registry/secrets/default/token'
  await show(key, 'old', 'new')
  const { revision } = server.server.service.store
  const bounds = { from: String(revision - 1), to: String(revision) }
  expect(await ui.call('difference', { key, ...bounds })).toMatchObject({
    lines: [],
    isChanged: true,
  })
})

test('names a change of only the white space in JSON', async () => {
  expect((await show('/layout', '{"a":1}', '{ "a": 1 }')).summary).toBe('only white space changed')
})
