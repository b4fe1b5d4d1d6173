// Tests commands with a context that names several endpoints or has a misspelt field.
import { mkdir, stat, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import { lastLine } from '../../../support/cli/run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { suiteDir } from '../../../support/disks/test-dirs.js'
import { freePorts } from '../../../support/network/free-ports.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const server = suiteServer()
const folder = suiteDir()

beforeAll(async () => {
  const [dead, alsoDead] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`)
  const contexts = [
    `  degraded: { endpoints: ['${dead}', '${server.endpoint}'] }`,
    `  down: { endpoints: ['${dead}', '${alsoDead}'] }`,
    `  typo: { endpoints: ['${server.endpoint}'], protected: [/orders/] }`,
  ]
  await mkdir(path.join(folder, 'tsctl'))
  await writeFile(path.join(folder, 'tsctl/config.yaml'), `contexts:\n${contexts.join('\n')}\n`)
})

const tsctl = createTsctl({ env: { XDG_CONFIG_HOME: folder } })

test('snapshot save chooses a healthy member of the context', async () => {
  const file = path.join(folder, 'night.db')
  const { code, stderr } = await tsctl('--context degraded snapshot save', file)
  expect([code, stderr]).toEqual([0, ''])
  expect((await stat(file)).size).toBeGreaterThan(0)
})

test('snapshot save fails if no member of the context is healthy', async () => {
  const result = await tsctl('--context down snapshot save', path.join(folder, 'none.db'))
  expect([result.code, lastLine(result)]).toEqual([
    5,
    expect.stringMatching(/no member is healthy \(([\d.:]+: connection refused(; )?){2}\)/),
  ])
})

test.each([
  ['--context typo put /orders/1 x', 7],
  ['--context degraded copy /orders /other --to typo', 7],
  ['--context typo get /orders/1', 0],
  ['--context typo ls /orders', 0],
  ['--context typo del /orders/1', 7],
])('%s exits with %i, because of an unknown field', async (line, expectedCode) => {
  await tsctl('--context degraded put /orders/1 old')
  const { code, stderr } = await tsctl(line)
  expect(code, stderr).toBe(expectedCode)
  expect(stderr).toMatch(code === 0 ? /^$/ : /:4: unknown field: protected/)
})
