// Tests that the code samples in the pages about the client and about testing compile, and runs the
// programs in sequence against one server. They must print the text in the comment after each
// `console.log`. sample-tests.costly.test.ts runs the samples that are test files.
import { readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { transform } from 'esbuild'
import { API } from 'typescript/unstable/sync'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { createSampleProject, pages, root, type SampleProject } from './samples.js'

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

let project: SampleProject
beforeAll(async () => {
  project = await createSampleProject()
})
afterAll(() => project[Symbol.asyncDispose]())

// Unlike `tsc`, the API can check the samples without checking all the sources that they import.
test('all samples compile', async () => {
  const files = project.samples.map(({ file }) => `${file}.mts`)
  const config = path.join(project.dir, 'tsconfig.json')
  await writeFile(config, JSON.stringify({ compilerOptions: options, files }))
  const api = new API({ cwd: project.dir })
  try {
    const program = api.updateSnapshot({ openProjects: [config] }).getProjects()[0]?.program
    if (program === undefined) throw new Error(`cannot load ${config}`)
    const diagnostics = files.flatMap((file) => [
      ...program.getSyntacticDiagnostics(file),
      ...program.getSemanticDiagnostics(file),
    ])
    expect(diagnostics).toEqual([])
  } finally {
    api.close()
  }
})

test('the first program runs with the command of its page', async () => {
  const page = await readFile(path.join(root, 'docs/guides/client.md'), 'utf8')
  const [, runner = '', name = ''] = /^npx (\S+) (\S+)/m.exec(page) ?? []
  expect(page).toContain(`Save this program as \`${name}\``)
  await writeFile(path.join(project.dir, name), project.samples[0]?.text ?? '')
  const program = fileURLToPath(import.meta.resolve(`${runner}/cli`))
  expect(await project.runNode(program, name)).toBe('shop\nundefined\n')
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
  const { samples, runNode } = project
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
