// Tests the flags and forms that users guess from other commands, and the hints for near misses.
import { beforeAll, expect, test } from 'vitest'
import type { RunOptions } from '../../support/cli/run.js'
import { createTsctl } from '../../support/cli/tsctl.js'
import { suiteServer } from '../../support/servers/suite-server.js'

const server = suiteServer()

const tsctl = createTsctl({ server, env: { NO_COLOR: '1', PAGER: 'cat' } })

async function shownBy(line: string | readonly string[], options: RunOptions = {}) {
  const { code, shown } = await tsctl(line, options)
  return `${code} ${shown}`
}

beforeAll(async () => {
  for (const value of ['one', 'two', 'three']) await shownBy(`put /app/a ${value}`)
})

test.each([
  ['lease grant 1m', /^0 .*TTL\(60s\)/],
  ['lease grant 90500ms', /^0 .*TTL\(91s\)/],
  ['lease grant 1.1h', /^0 .*TTL\(3960s\)/],
  ['lease grant 1.5', /^128 Error: bad TTL \(strconv.ParseInt: parsing "1.5": invalid syntax/],
  ['lock --ttl 30s', /^128 Error: lock takes a lock name/],
  ['lock name --ttl 30x', /^1 Error: invalid argument "30x"/],
  [
    'watch /none --for 50ms --command-timeout 50ms --endpoints 127.0.0.1:1',
    /^2 .*before any server/s,
  ],
  ['watch /none --for 1s --timeout 1s', /^128 .*use only one/],
  ['diff --from 2 --to-prefix a --file-prefix b', /^128 .*use only one/],
  ['del /none -y', /^0 0\n$/],
  ['help del', /-y, --yes/],
  ['help sources', /^0 With --from/],
  ['history /app/a --since 3 -w csv --columns value', /^0 value\n"two"\n"three"\n$/],
  ['history /app/a --since 4 --diff', /^0 +4 PUT.*\n +-two\n +\+three\n$/],
  ['history /app/a --since 99', /^1 .*99/],
  ['history /app/a --since 2h', /^1 .*use a revision/],
])('%s', async (line, expected) => {
  expect(await shownBy(line)).toMatch(expected)
})

test.each([
  ['ls /app/a', '/app/a is a key and has no keys under it'],
  ['ls /none', 'no keys'],
  ['history /app --no-pager', 'use /app/ instead of /app\n'],
  ['history /app/a --since 5 --no-pager', '/app/a has no changes since revision 5'],
])('on a terminal, `%s` says: %s', async (line, hint) => {
  expect(await shownBy(line, { terminal: { columns: 80 } })).toContain(hint)
})

test.each([
  ['version("/k") > 0', 'quote the value: version("/k") > "0"'],
  ['value("/k") = \'a b\'', 'quote the value: value("/k") = "a b"'],
  ['version(/k) > "0"', 'use double quotes and spaces as in version("/key") > "0"'],
])('txn --if %s shows the right form', async (comparison, advice) => {
  expect(await shownBy(['txn', '--if', comparison, '--then', 'get a'])).toBe(
    `3 Error: malformed comparison: ${comparison}; ${advice}\n`,
  )
})
