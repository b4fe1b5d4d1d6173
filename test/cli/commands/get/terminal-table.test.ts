// Tests what `get -w table` changes on a terminal, and that a pipe does not get it.
import { beforeAll, expect, test } from 'vitest'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const server = suiteServer()
const onTerminal = { terminal: { columns: 80 }, env: { NO_COLOR: '1' } }

const tsctl = createTsctl({ server })

beforeAll(async () => {
  const values = {
    '/n/a': '9',
    '/n/b': '100',
    '/d/a': '96s',
    '/t/a': '9',
    '/t/b': 'ten',
    '/echo/json': '{"a":1}\n',
    '/echo/text': '[a]\n',
  }
  for (const [key, value] of Object.entries(values)) await tsctl(`put ${key} ${value}`)
})

test('--keys-only leaves out the column of values only on a terminal', async () => {
  const line = 'get /n/a --keys-only -w table'
  expect((await tsctl(line, onTerminal)).stdout).not.toContain('VALUE')
  expect((await tsctl(`${line} --columns key,value`, onTerminal)).stdout).toContain('VALUE')
  expect((await tsctl(line)).stdout).toContain('VALUE')
})

test('numbers in the order of their bytes get a hint that sorts them', async () => {
  const line = '--prefix --columns value -w table --sort-by'
  const { stdout, stderr } = await tsctl(`get /n/ ${line} value`, onTerminal)
  expect(stdout).toMatch(/100.*9/s)
  const fields = /`--sort-by (\S+)` compares numbers/.exec(stderr)?.[1]
  const sorted = await tsctl(`get /n/ ${line} ${fields}`, onTerminal)
  expect(sorted).toEqual({ code: 0, stdout: expect.stringMatching(/9.*100/s), stderr: '' })
  expect((await tsctl(`get /d/ ${line} value`, onTerminal)).stderr).toContain('compares durations')
  expect((await tsctl(`get /t/ ${line} value`, onTerminal)).stderr).toBe('')
  expect((await tsctl(`get /none/ ${line} value`, onTerminal)).stderr).toBe('')
  expect((await tsctl(`get /n/ ${line} value`)).stderr).toBe('')
})

test('JSON is shown without its final newline, and other text with it', async () => {
  const { stdout } = await tsctl('get /echo/ --prefix -w table', onTerminal)
  expect(stdout).toContain('| {"a":1} ')
  expect(stdout).toContain('| "[a]\\n" ')
})
