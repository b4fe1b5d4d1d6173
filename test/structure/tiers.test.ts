// These tests check which files `npm run test:unit` and the scheduled run select.
import { expect, test } from 'vitest'
import { costlyFiles, exhaustiveFiles, listTier } from '../support/tiers.js'
import { listFiles } from './source-files.js'

test('the unit tier has the tests that stay in their process, and no others', () => {
  const files = listTier('unit')
  expect(files).toContain('cli/output/box.test.ts')
  expect(files).toContain('cli/main.test.ts')
  // These start a process directly, start a server through a helper, and read the build.
  expect(files).not.toContain('packaging/start-up.test.ts')
  expect(files).not.toContain('server/rpc/kv.test.ts')
  expect(files).not.toContain('cli/output/golden.test.ts')
})

test('the files that a tier selects by name exist', () => {
  const names = [...exhaustiveFiles, ...costlyFiles].map((name) => `test/${name}`)
  expect(listFiles('test')).toEqual(expect.arrayContaining(names))
})

test.each([
  ['costly', 'cli/ui/web/page.test.ts'],
  ['etcd', 'conformance/golden.test.ts'],
  ['kine', 'conformance/kine-commands.test.ts'],
])('the tier %s has %s', (tier, file) => {
  const files = listTier(tier)
  expect(files).toContain(file)
  expect(files).not.toContain('cli/output/box.test.ts')
})
