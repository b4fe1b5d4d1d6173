// Tests `put --while`: the key exists while the command runs, is rewritten whenever it is lost, and
// is deleted when the command exits.
import { expect, test } from 'vitest'
import { liveRun } from '../../../support/cli/live-run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const server = suiteServer()

const tsctl = createTsctl({ server })

test('writes the key before the command starts and deletes it when the command exits', async () => {
  expect(await tsctl.summary("put w/1 here --while -- sh -c 'exit 3'")).toBe('3')
  const events = (await tsctl.summary('history w/1 -w csv --columns event')).split('\n')
  expect(events.slice(1)).toEqual(['"PUT"', '"DELETE"'])
})

test('leaves an existing key alone and does not run the command', async () => {
  await tsctl('put taken theirs')
  expect(await tsctl.summary("put taken ours --while -- sh -c 'exit 3'")).toMatch(
    /^7 \| Error: nothing written: "taken" already exists \(last modified at revision \d+\)$/,
  )
  expect(await tsctl.summary('get taken --print-value-only')).toBe('0 | theirs')
})

test('rewrites a lost key while the command keeps running', async () => {
  const args = ['put', 'w/2', 'here', '--while', '--', 'sleep', '600']
  const env = { ETCDCTL_ENDPOINTS: server.endpoint, PATH: process.env.PATH ?? '' }
  const registered = liveRun(args, env)
  await tsctl('wait w/2')
  const [lease = ''] = /[0-9a-f]{16}/.exec(await tsctl.summary('lease list')) ?? []
  await tsctl('lease revoke', lease)
  await registered.waitForOutput(/writing it again\nw\/2 was restored\n$/)
  await tsctl('del w/2')
  await registered.waitForOutput(
    /restored\nw\/2 was deleted; writing it again\nw\/2 was restored\n$/,
  )
  await tsctl('put w/2 theirs')
  await registered.waitForOutput(/w\/2 was overwritten by another client/)
  await tsctl('del w/2')
  await registered.waitForOutput(/overwritten.*\nw\/2 was restored\n$/)
  expect(await tsctl.summary('get w/2 --print-value-only')).toBe('0 | here')
  registered.interrupt('SIGTERM')
  expect(await registered.code).toBe(128 + 15)
  expect(await tsctl.summary('get w/2')).toBe('0')
})

test.each([
  [['k', '--while', '--', 'true'], 'needs a value and a command'],
  [['k', 'v', 'true', '--while'], 'needs a value and a command'],
  [['k', 'v', '--while', '--'], 'needs a value and a command'],
  [['k', 'v', '--while', '--if-rev=3', '--', 'true'], 'cannot be used with --if-rev'],
])('rejects put %j', async (args, message) => {
  expect(await tsctl.summary('put', ...args)).toMatch(new RegExp(`^128 .*--while.*${message}`))
})
