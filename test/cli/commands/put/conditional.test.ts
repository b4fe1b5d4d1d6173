// Tests `put` with conditions (--if-absent, --if-value, --if-rev) and with its own lease (--ttl).
import { expect, test } from 'vitest'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const server = suiteServer()

const tsctl = createTsctl({ server })

const storedValue = (key: string): Promise<string> =>
  tsctl.summary('get', key, '--print-value-only')

test('put writes only when its condition holds', async () => {
  expect(await tsctl.summary('put a 1 --if-absent')).toBe('0 | OK')
  expect(await tsctl.summary('put a 2 --if-absent')).toBe(
    '7 | Error: nothing written: "a" already exists (last modified at revision 2)',
  )
  expect(await tsctl.summary("put a 2 --if-value ''")).toMatch(/^7 /)
  expect(await tsctl.summary('put a 2 --if-rev 0')).toMatch(/^7 /)
  expect(await tsctl.summary('put a 2 --if-rev 2 --prev-kv')).toBe('0 | OK\na\n1')
  expect(await tsctl.summary('put b 1 --if-value x')).toMatch(/"b" does not exist$/)
  expect(await storedValue('a')).toBe('0 | 2')
})

test('put --ttl creates a lease, and leaves none behind if nothing is written', async () => {
  expect(await tsctl.summary('put leased 1 --ttl 90s --if-absent')).toBe('0 | OK')
  expect(await tsctl.summary('lease list')).toMatch(/^0 \| found 1 leases\n/)
  expect(await tsctl.summary('put leased 2 --ttl 90s --if-absent')).toMatch(/^7 /)
  expect(await tsctl.summary('lease list')).toMatch(/^0 \| found 1 leases\n/)
  expect(await tsctl.summary('put a 1 --ttl 90s --lease 1')).toMatch(/^128 /)
  expect(await tsctl.summary('put a 1 --ttl 0s')).toMatch(/^1 /)
})

test('put --set and --unset change fields under a condition, and keep the lease', async () => {
  await tsctl('put json', '{"a": 1, "b": 2}', '--ttl', '1h')
  const lease = await tsctl.summary('get json --columns lease')
  expect(await tsctl.summary('put json --set b=5 --if-rev 1')).toMatch(/^7 /)
  expect(await tsctl.summary('put json --unset a --set a:=3')).toBe('0 | OK')
  expect(await storedValue('json')).toBe('0 | {"b": 2, "a": 3}')
  expect(await tsctl.summary('get json --columns lease')).toBe(lease)
})
