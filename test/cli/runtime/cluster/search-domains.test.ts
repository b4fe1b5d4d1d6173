// Tests that SRV lookups apply search domains in the order of Go's resolver.
import { expect, test } from 'vitest'
import { listSearchNames, searchSrv } from '../../../../src/cli/runtime/cluster/search-domains.js'

test.each([
  ['a.b', 'search x y', 'h', 'a.b a.b.x a.b.y'],
  ['a.b', 'search x y\noptions rotate ndots:2', 'h', 'a.b.x a.b.y a.b'],
  ['a.b.c', 'search x\noptions ndots:2', 'h', 'a.b.c a.b.c.x'],
  ['a.b.', 'search x\noptions ndots:5', 'h', 'a.b.'],
  ['a.b', 'search x y\r\ndomain z\r\n', 'h', 'a.b a.b.z'],
  ['a.b', '# search x\n; search y', 'h.corp.test', 'a.b a.b.corp.test'],
  ['a.b', 'search .', 'h.corp.test', 'a.b'],
])('completes %s with %j on the host %s', (name, config, host, names) => {
  expect(listSearchNames(name, { config, host }).join(' ')).toBe(names)
})

test('returns the first records, or the error for the name as it was given', async () => {
  const files = { readFile: async () => Buffer.from('search x y z\n') }
  const resolve = async (name: string) => {
    if (!/^found\.b\.[yz]$/.test(name)) throw new Error(`no ${name}`)
    return [{ name, port: 1, priority: 0 }]
  }
  expect(await searchSrv('found.b', files, resolve)).toMatchObject([{ name: 'found.b.y' }])
  await expect(searchSrv('other.b', files, resolve)).rejects.toThrow(/^no other\.b$/)
})
