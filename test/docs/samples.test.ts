// Tests that the code samples in the pages about the client and about testing compile, and runs
// them in sequence against one server. Programs must print the text in the comment after each
// `console.log`, and test files must pass.
import { execFile } from 'node:child_process'
import { mkdir, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import { transform } from 'esbuild'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { type EmbeddedServer, startEmbedded } from '../support/embedded.js'
import { allowSlowTests } from '../support/timeouts.js'

allowSlowTests()

const root = path.join(import.meta.dirname, '../..')
const pages = ['client', 'migrate-from-etcd3', 'client-examples', 'testing']
const testServerDir = path.join(root, 'src/sdk/test-server')

const options = {
  target: 'es2022',
  lib: ['es2023', 'esnext.disposable'],
  module: 'nodenext',
  strict: true,
  exactOptionalPropertyTypes: true, // The imported sources require this option.
  types: ['node'],
  skipLibCheck: true,
  noEmit: true,
  paths: {
    'tsctl/client': [path.join(root, 'src/sdk/client/client.ts')],
    'tsctl/server': [path.join(testServerDir, 'library.ts')],
    'tsctl/vitest': [path.join(testServerDir, 'vitest.ts')],
  },
}

interface Sample {
  page: string
  text: string
  /** The path of the sample, without a file extension. */
  file: string
  isTest: boolean
}

let dir: string
let server: EmbeddedServer
const samples: Sample[] = []

const runNode = async (...args: readonly string[]): Promise<string> => {
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: dir })
  return stdout
}

beforeAll(async () => {
  dir = await mkdtemp(path.join(tmpdir(), 'samples-'))
  server = await startEmbedded({ storage: 'memory' })
  await mkdir(path.join(dir, 'node_modules'))
  await symlink(root, path.join(dir, 'node_modules/tsctl'))
  for (const name of ['@types', 'etcd3', 'vitest']) {
    await symlink(path.join(root, 'node_modules', name), path.join(dir, 'node_modules', name))
  }
  for (const page of pages) {
    const content = await readFile(path.join(root, `docs/guides/${page}.md`), 'utf8')
    for (const [, written = ''] of content.matchAll(/```ts\n([\s\S]*?)```/g)) {
      const text = written.replaceAll('127.0.0.1:2379', server.endpoint)
      const file = path.join(dir, `${page}-${samples.length}`)
      samples.push({ page, text, file, isTest: text.includes("from 'vitest'") })
      await writeFile(`${file}.mts`, text)
    }
  }
})
afterAll(async () => {
  await server[Symbol.asyncDispose]()
  await rm(dir, { recursive: true, force: true })
})

test('all samples compile', async () => {
  const files = samples.map(({ file }) => `${file}.mts`)
  await writeFile(
    path.join(dir, 'tsconfig.json'),
    JSON.stringify({ compilerOptions: options, files }),
  )
  const compile = runNode(path.join(root, 'node_modules/typescript/bin/tsc'), '-p', dir)
  expect(await compile.catch(({ stdout }) => stdout)).toBe('')
})

/**
 * A script that runs all samples of a page in one process, to save startup time. The process exits
 * only if every sample closes what it opened.
 */
const sequentialRunner = `for (const file of process.argv.slice(1)) {
  await import(file)
  console.log('\\x1e')
}`

test.each(pages)('the programs in %s.md print the documented output', async (page) => {
  const programs = samples.filter((one) => one.page === page && !one.isTest)
  for (const { text, file } of programs) {
    const { code } = await transform(text, { loader: 'ts', format: 'esm', target: 'node20' })
    await writeFile(`${file}.mjs`, code)
  }
  const files = programs.map(({ file }) => `${file}.mjs`)
  const printed = (await runNode('--input-type=module', '-e', sequentialRunner, ...files)).split(
    '\x1e\n',
  )
  expect(printed).toHaveLength(programs.length + 1)
  for (const [index, { text }] of programs.entries()) {
    const documented = [...text.matchAll(/console\.log\(.*\) \/\/ (.+)$/gm)].map(([, one]) => one)
    expect(printed[index]?.split('\n'), text).toEqual(expect.arrayContaining(documented))
  }
})

test('the test files in testing.md pass', async () => {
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
