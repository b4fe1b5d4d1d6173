// The programs in the pages about the client and about testing compile, and run one after the other
// against one server. Programs print what the comments behind `console.log` say; test files pass.
import { execFile } from 'node:child_process'
import { mkdir, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import { transform } from 'esbuild'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { type Embedded, startEmbedded } from '../support/embedded.js'
import { allowSlowTests } from '../support/timeouts.js'

allowSlowTests()

const root = path.join(import.meta.dirname, '../..')
const pages = ['client', 'from-etcd3', 'programs', 'testing']
const library = path.join(root, 'src/sdk/test-server')

const options = {
  target: 'es2022',
  lib: ['es2023', 'esnext.disposable'],
  module: 'nodenext',
  strict: true,
  exactOptionalPropertyTypes: true, // as the sources want it
  types: ['node'],
  skipLibCheck: true,
  noEmit: true,
  paths: {
    'tsctl/client': [path.join(root, 'src/sdk/client/client.ts')],
    'tsctl/server': [path.join(library, 'library.ts')],
    'tsctl/vitest': [path.join(library, 'vitest.ts')],
  },
}

interface Sample {
  page: string
  text: string
  /** Without its ending. */
  file: string
  isTest: boolean
}

let dir: string
let server: Embedded
const samples: Sample[] = []

const run = async (...words: readonly string[]): Promise<string> => {
  const { stdout } = await promisify(execFile)(process.execPath, words, { cwd: dir })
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
    const content = await readFile(path.join(root, `docs/${page}.md`), 'utf8')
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

test('all of them compile', async () => {
  const files = samples.map(({ file }) => `${file}.mts`)
  await writeFile(
    path.join(dir, 'tsconfig.json'),
    JSON.stringify({ compilerOptions: options, files }),
  )
  const compile = run(path.join(root, 'node_modules/typescript/bin/tsc'), '-p', dir)
  expect(await compile.catch(({ stdout }) => stdout)).toBe('')
})

/** One process for all of a page starts fast; it ends when each has closed what it opened. */
const oneByOne = `for (const file of process.argv.slice(1)) {
  await import(file)
  console.log('\\x1e')
}`

test.each(pages)('the programs of %s.md print what they say', async (page) => {
  const programs = samples.filter((one) => one.page === page && !one.isTest)
  for (const { text, file } of programs) {
    const { code } = await transform(text, { loader: 'ts', format: 'esm', target: 'node20' })
    await writeFile(`${file}.mjs`, code)
  }
  const files = programs.map(({ file }) => `${file}.mjs`)
  const printed = (await run('--input-type=module', '-e', oneByOne, ...files)).split('\x1e\n')
  expect(printed).toHaveLength(programs.length + 1)
  for (const [at, { text }] of programs.entries()) {
    const shown = [...text.matchAll(/console\.log\(.*\) \/\/ (.+)$/gm)].map(([, one]) => one)
    expect(printed[at]?.split('\n'), text).toEqual(expect.arrayContaining(shown))
  }
})

test('the test files of testing.md pass', async () => {
  const setup = samples.find(({ text }) => text.includes('shareServer'))
  const globalSetup = JSON.stringify(`${setup?.file}.mts`)
  const config = `export default { test: { globalSetup: ${globalSetup}, include: ['testing-*.mts'],
    exclude: [${globalSetup}], isolate: false, maxWorkers: 1 } }`
  await writeFile(path.join(dir, 'vitest.config.mjs'), config)
  const files = samples.filter(({ isTest }) => isTest).map(({ file }) => path.basename(file))
  const words = ['run', '--reporter=json', ...files]
  const report = await run(path.join(root, 'node_modules/vitest/vitest.mjs'), ...words).catch(
    ({ stdout }) => stdout,
  )
  expect(JSON.parse(report)).toMatchObject({ success: true, numPassedTests: files.length })
})
