// These tests check which files `npm run test:unit` runs.
import { expect, test } from 'vitest'
import { exhaustiveFiles, listUnitTests } from '../support/unit-tier.js'
import { listFiles } from './source-files.js'

test('the tier has the tests that stay in their process, and no others', () => {
  const files = listUnitTests()
  expect(files).toContain('cli/output/box.test.ts')
  expect(files).toContain('cli/main.test.ts')
  // These start a process directly, start a server through a helper, and read the build.
  expect(files).not.toContain('packaging/start-up.test.ts')
  expect(files).not.toContain('server/rpc/kv.test.ts')
  expect(files).not.toContain('cli/output/golden.test.ts')
})

test('the files that it leaves out by name exist', () => {
  const names = exhaustiveFiles.map((name) => `test/${name}`)
  expect(listFiles('test')).toEqual(expect.arrayContaining(names))
})
