// Runs the test files that docs/guides/testing.md shows, in a vitest process of their own.
import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { expect, test } from 'vitest'
import { createSampleProject, root } from './samples.js'

test('the test files in testing.md pass', async () => {
  await using project = await createSampleProject()
  const { dir, samples, runNode } = project
  const setup = samples.find(({ text }) => text.includes('shareServer'))
  const globalSetup = JSON.stringify(`${setup?.file}.mts`)
  const config = `export default { test: { globalSetup: ${globalSetup}, include: ['testing-*.mts'],
    exclude: [${globalSetup}], isolate: false, maxWorkers: 1,
    testTimeout: 60_000, hookTimeout: 60_000 } }`
  await writeFile(path.join(dir, 'vitest.config.mjs'), config)
  const files = samples.filter(({ isTest }) => isTest).map(({ file }) => path.basename(file))
  const args = ['run', '--reporter=json', ...files]
  const report = await runNode(path.join(root, 'node_modules/vitest/vitest.mjs'), ...args).catch(
    ({ stdout }) => stdout,
  )
  expect(JSON.parse(report), report).toMatchObject({ success: true, numPassedTests: files.length })
})
