// Tests the columns `name` and `clusterId`, which appear only if they are named.
import { beforeAll, expect, test } from 'vitest'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const server = suiteServer({ storage: 'disk' })
const tsctl = createTsctl({ server })

beforeAll(async () => {
  for (const key of ['/s/a/', '/s/a/b::c', '/s/服务', 'plain', '/gone/x'])
    await tsctl(`put ${key} 1`)
  await tsctl('del /gone/x')
})

test.each([
  ['get /s/ --prefix --keys-only', '\nb::c\n服务'],
  ['get plain', 'plain'],
  ['get /s/ --prefix --where name=服务', '服务'],
  ['find /s --sort-by revision --limit 2', '服务\nb::c'],
  ['find --separator :: --name c', 'c'],
  ['find /gone --deleted', 'x'],
  ['watch / --prefix --rev 1 --count 2 --where name=x', 'x\nx'],
])('`%s` prints the last segment as name', async (line, names) => {
  expect((await tsctl.summary(`${line} --columns name`)).split(' | ', 2)).toEqual(['0', names])
  expect(await tsctl.summary(`${line} -w jsonl`)).not.toContain('"name"')
})

test('del refuses a condition on name, which may be meant for value.name', async () => {
  expect(await tsctl.summary('del /s/ --prefix --where name!=web')).toMatch(/^4/)
})

test.each(['endpoint status', 'member list', 'status --timeout 1m'])(
  '`%s` prints clusterId in hexadecimal',
  async (line) => {
    const [, decimal = ''] =
      /"cluster_id":(\d+)/.exec(await tsctl.summary('get plain -w json')) ?? []
    const id = BigInt(decimal).toString(16)
    const condition = `--where clusterId=0${id.toUpperCase()}`
    expect(await tsctl.summary(`${line} --columns clusterId ${condition}`)).toBe(`0 | ${id}`)
    expect(await tsctl.summary(`${line} -w jsonl`)).not.toContain('clusterId')
  },
)
