// Tests the arguments of `member`, with etcdctl's messages and exit codes.
import { expect, test } from 'vitest'
import { run } from '../../support/cli/run.js'

const parseError = (call: string, text: string) =>
  `strconv.${call}: parsing "${text}": invalid syntax`
const badMember = `bad member ID arg (${parseError('ParseUint', 'zz')}), expecting ID in Hex`
test.each<[string[], number, string]>([
  [['member', 'add'], 128, 'member name not provided'],
  [['member', 'add', 'n'], 128, 'member peer urls not provided'],
  [['member', 'add', 'n', 'x'], 128, 'too many arguments'],
  [
    ['member', 'add', 'n', 'HTTP://a:1', 'http://b:2'],
    128,
    'too many arguments, did you mean --peer-urls=HTTP://a:1, did you mean --peer-urls=http://b:2',
  ],
  [
    ['member', 'add', 'n', '--peer-urls=ftp://a:1'],
    1,
    'URL scheme must be http, https, unix, or unixs: ftp://a:1',
  ],
  [
    ['member', 'add', 'n', '--peer-urls=http://a'],
    1,
    'URL address does not have the form "host:port": http://a',
  ],
  [
    ['member', 'add', 'n', '--peer-urls=http://a:1/x'],
    1,
    'URL must not contain a path: http://a:1/x',
  ],
  [['member', 'remove'], 128, 'member ID is not provided'],
  [['member', 'remove', '1', '2'], 128, 'member ID is not provided'],
  [['member', 'remove', 'zz'], 128, badMember],
  [['member', 'update', 'zz'], 128, badMember],
  [['member', 'update', '1f'], 128, 'member peer urls not provided'],
  [
    ['member', 'update', '1f', '--peer-urls=http://127.0.0.1:238O'],
    1,
    'parse "http://127.0.0.1:238O": invalid port ":238O" after host',
  ],
  [
    ['member', 'update', '1f', '--peer-urls=http://a:1,http://a b:1'],
    1,
    'parse "http://a b:1": invalid character " " in host name',
  ],
  [['member', 'promote'], 128, 'member ID is not provided'],
  [['member', 'list', '--consistency', 'x'], 4, 'unknown consistency flag "x"'],
])('rejects %j without connecting', async (args, code, message) => {
  // Run as etcdctl, because tsctl also accepts member names in place of IDs.
  const result = await run(args, { program: 'etcdctl' })
  const stderr = result.stderr.replace(/^--consistency is .*\n/, '')
  expect({ code: result.code, stderr }).toEqual({
    code,
    stderr: `Error: ${message}\n`,
  })
  expect(result.dialled).toEqual([])
})
