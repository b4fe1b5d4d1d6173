// Tests commands on a narrow terminal: a table keeps what a flag has asked for, and text wraps.
import { expect, test } from 'vitest'
import { run } from '../../../support/cli/run.js'
import { frozenClock } from '../../../support/clocks/timeout-clocks.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const server = suiteServer()

const shownAt = async (columns: number, line: string): Promise<string> => {
  const args = [
    '--endpoints',
    server.endpoint,
    '--no-pager',
    ...line.split(' ').map((arg) => arg.replace('_', ' ')),
  ]
  const options = { terminal: { columns }, env: { NO_COLOR: '1' }, clock: frozenClock }
  return (await run(args, { connection: 'real', ...options })).shown
}

const key = '/a-directory-with-a-long-name/key'

test.each([
  [`put ${key} new --prev-kv`, 'PREVIOUS'],
  [`del ${key} --prev-kv`, 'PREVIOUS'],
  [`txn --then get_${key}`, 'RESPONSES'],
  ['find / --long', 'SIZE'],
  ['ls / --long', 'KEYS'],
  [`get ${key} --columns key,createRevision,lease`, 'CREATE REVISION'],
])('%s keeps the column %s', async (line, title) => {
  await shownAt(80, `put ${key} old`)
  const shown = await shownAt(30, `${line} -w table`)
  expect(shown.split('Hint:')[0]).toContain(title)
})

test('doctor wraps its findings and remedies, but no command', async () => {
  const lines = (await shownAt(60, 'doctor --user ann:pw')).split('\n')
  expect(lines.filter((line) => line.length > 60).map((line) => line.trim())).toEqual([
    expect.stringMatching(/^tsctl --endpoints .* user add root$/),
    expect.stringMatching(/^tsctl --endpoints .* auth enable$/),
  ])
})
