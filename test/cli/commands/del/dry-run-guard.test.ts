// Tests that a dry run fails exactly if a protected prefix would stop the real deletion.
import { beforeAll, beforeEach, expect, test } from 'vitest'
import { lastLine } from '../../../support/cli/run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { withContexts } from '../../../support/cli/with-contexts.js'
import { suiteResource } from '../../../support/runner/suite-resource.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const server = suiteServer()
const contexts = suiteResource(() => withContexts())

const tsctl = createTsctl(() => ({ env: contexts.env }))

beforeAll(async () => {
  await tsctl(`context set prod --endpoints ${server.endpoint} --protect /a/app/,/b/empty/`)
  await tsctl(`context set reader --endpoints ${server.endpoint} --read-only`)
})
beforeEach(async () => {
  for (const key of ['/a/app/x', '/a/tmp/y', '/b/z']) await tsctl(`--context prod put ${key} 1`)
})

test.each([
  ['/a/app/x', '/a/app/x'],
  ['/a/ --prefix', '/a/app/x /a/tmp/y'],
  ['/a/a /a/b --range', '/a/app/x'],
  ['/a/tmp --from-key', '/a/tmp/y /b/z'],
  ['/b/ --prefix', '/b/z'],
  ['/a/ --prefix --where value=1', '/a/app/x /a/tmp/y'],
  ['/a/ --prefix --name x', '/a/app/x'],
])('del %s --dry-run prints the keys and the refusal', async (args, keys) => {
  const { code, stdout, stderr } = await tsctl(`--context prod del ${args} --dry-run`)
  expect([code, stdout]).toEqual([7, `${keys.replaceAll(' ', '\n')}\n`])
  const real = await tsctl(`--context prod del ${args}`)
  const refusal = lastLine(real).replace('Error: ', '')
  expect([real.code, stderr]).toEqual([
    7,
    'to preview the change without this error, use a read-only context\n' +
      `Error: without --dry-run, this would fail with: ${refusal}\n`,
  ])
})

test.each([
  '/a/tmp/y',
  '/a/tmp/ --prefix',
  '/a/ --prefix --name y',
  '/b/ --prefix --where value=1',
])('del %s --dry-run has no warning, because the deletion is allowed', async (args) => {
  expect(await tsctl(`--context prod del ${args} --dry-run`)).toMatchObject({ code: 0, stderr: '' })
  expect((await tsctl(`--context prod del ${args}`)).stdout).toBe('1\n')
})

test.each([
  ['prod', '/a/app', 7, '- /a/app/x\n+ /a/app/z\n'],
  ['prod', '/a/tmp', 0, '- /a/tmp/y\n+ /a/tmp/z\n'],
  ['reader', '/a/app', 0, '- /a/app/x\n+ /a/app/z\n'],
])('in %s, the preview of a copy that prunes %s exits with %i', async (name, to, code, plan) => {
  const result = await tsctl(`--context ${name} copy /b ${to} --prune --dry-run`)
  expect([result.code, result.stdout]).toEqual([code, plan])
})

test.each(['del /a/app/x', 'del /a/ --prefix --name x', 'import - --format json --to-prefix /a/'])(
  'a read-only context previews %s without a warning',
  async (line) => {
    const result = await tsctl(`--context reader ${line} --dry-run`, { stdin: '{"new":"1"}' })
    expect(result).toMatchObject({ code: 0, stderr: '' })
  },
)
