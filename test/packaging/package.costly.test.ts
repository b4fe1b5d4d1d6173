// These tests check that the packed tarball works when it is installed outside this checkout, with
// no other packages. Installing from a git URL takes over a minute, so `npm run check:install`
// tests that instead.
import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { cp, readdir, readFile, symlink, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { promisify } from 'node:util'
import { beforeAll, describe, expect, test } from 'vitest'
import { pages } from '../docs/pages.js'
import { suiteDir, testDir } from '../support/disks/test-dirs.js'
import { recordChunks, withoutAcceptedCache } from '../support/programs/recorded-start.js'
import { startEmbedded } from '../support/servers/embedded.js'
import { defineLibraryTests } from './library-tests.js'

const checkout = path.join(import.meta.dirname, '../..')
const typescript = path.join(checkout, 'node_modules/typescript/bin/tsc')
const project = suiteDir()

const run = async (command: string, ...args: readonly string[]): Promise<string> => {
  const { stdout } = await promisify(execFile)(command, args, { cwd: project })
  return stdout
}

beforeAll(async () => {
  await run('npm', 'pack', '--silent', '--pack-destination', project, checkout)
  const [tarball = ''] = await readdir(project)
  await writeFile(path.join(project, 'package.json'), '{ "type": "commonjs" }')
  await run('npm', 'install', '--offline', '--silent', `./${tarball}`)
  await run('npm', 'install', '--offline', '--silent', '--global', '--prefix=global', tarball)
})

test('a global install can start a server and connect to it', async () => {
  const tsctl = path.join(project, 'global/bin/tsctl')
  const job = `"${tsctl}" put greeting hello && "${tsctl}" get greeting`
  expect(await run(tsctl, 'run', '--', 'sh', '-c', job)).toBe('OK\ngreeting\nhello\n')
})

test('the command reports the version in package.json', async () => {
  const { version } = JSON.parse(await readFile(path.join(checkout, 'package.json'), 'utf8'))
  const output = await run(path.join(project, 'global/bin/tsctl'), '--version')
  expect(output).toContain(`tsctl version: ${version}\n`)
})

test('the package has the manual, and every file to which it links', async () => {
  for (const page of pages) {
    const file = path.join(project, 'node_modules/tsctl', page)
    const links = (await readFile(file, 'utf8')).matchAll(/\]\((?!https?:)([^)#\s]+)/g)
    const targets = [...links].map(([, link = '']) => path.join(file, '..', link))
    expect(
      targets.filter((target) => !existsSync(target)),
      page,
    ).toEqual([])
  }
})

test.each(['get k --prefix', 'member list -w table'])(
  'the installed command uses its code caches for `%s`',
  async (line) => {
    await using server = await startEmbedded({ storage: 'memory' })
    const script = path.join(project, 'global/bin/tsctl')
    const chunks = await recordChunks(script, line.split(' '), server)
    expect(chunks.map(({ chunk }) => chunk)).toContain('main.cjs')
    expect(withoutAcceptedCache(chunks)).toEqual([])
  },
)

defineLibraryTests((script) => run(process.execPath, '-e', script))

const program = `import { type Change, connect, Etcd, EtcdError } from 'tsctl'
  import { type Lock } from 'tsctl/client'
  import { startServer } from 'tsctl/server'
  import { useServer } from 'tsctl/jest'
  import * as runner from 'tsctl/node-test'
  export async function follow(etcd: Etcd): Promise<Change | undefined> {
    const lock: Lock = await etcd.lock('a', { ttl: '10s' })
    const port = (await etcd.getJson<{ port: number }>('a'))?.port.toFixed()
    for await (const change of etcd.watch('a', { initial: true })) {
      if (change.value === port && !lock.lost.aborted) return change
    }
    return undefined
  }
  export async function count(): Promise<string> {
    const connection = await connect({ endpoints: [(await startServer()).endpoint] })
    const { kv } = connection
    try {
      return (await kv.range({ count_only: true })).count
    } catch (error) {
      if (error instanceof EtcdError) return error.message
      return useServer().endpoint + runner.useServer().endpoint
    }
  }`

test('the type declarations compile with and without @types/node', async () => {
  await writeFile(path.join(project, 'required.cts'), program)
  const vitest = `import { useServer as inVitest } from 'tsctl/vitest'\nexport { inVitest }`
  await writeFile(path.join(project, 'imported.mts'), `${program}\n${vitest}`)
  const strict = ['--noEmit', '--strict', '--exactOptionalPropertyTypes', '--skipLibCheck', 'false']
  // TypeScript's own library files take most of the time, and are not ours to check.
  strict.push('--skipDefaultLibCheck')
  const forNode = ['--module', 'nodenext', 'required.cts', 'imported.mts']
  const compile = (options: readonly string[] = forNode) =>
    run(process.execPath, typescript, ...strict, ...options)
  expect(await compile()).toBe('')
  expect(await compile(['--module', 'node16', 'required.cts', 'imported.mts'])).toBe('')
  const forBundlers = ['--module', 'esnext', '--moduleResolution', 'bundler', '--target', 'es2022']
  expect(await compile([...forBundlers, 'imported.mts'])).toBe('')
  for (const name of ['@types/node', 'undici-types']) {
    const installed = path.join('node_modules', name)
    await cp(path.join(checkout, installed), path.join(project, installed), { recursive: true })
  }
  expect(await compile()).toBe('')
})

/** A program that uses most of the client and prints `b false true b`. */
const clientProgram = `import { Etcd } from 'tsctl'
  import { startServer } from 'tsctl/server'
  const server = await startServer()
  const etcd = new Etcd(server.endpoint)
  await etcd.put('a', '1', { ttl: '30s' })
  const changes = etcd.watch('b')
  await changes.ready()
  await etcd.putJson('b', { port: 80 })
  const { value } = await changes.next()
  const lock = await etcd.lock('job')
  const { aborted } = lock.lost
  await lock.release()
  const transaction = etcd.txn().if('a', 'version', '=', 1).then((t) => t.delete('a'))
  const { succeeded } = await transaction.commit()
  console.log(value.key, aborted, succeeded, ...(await etcd.getAll()).keys())
  await etcd.close()
  await server.stop()`

const installed = (id: string): string => path.join(checkout, 'node_modules', id)

test('a program bundled with esbuild or vite runs without the package', async () => {
  await writeFile(path.join(project, 'working.mjs'), clientProgram)
  const vite = `export default { ssr: { noExternal: true }, build: {
    ssr: 'working.mjs', outDir: 'vite', rollupOptions: { output: { entryFileNames: 'it.mjs' } } } }`
  await writeFile(path.join(project, 'vite.config.mjs'), vite)
  await run(process.execPath, installed('vite/bin/vite.js'), 'build', '--logLevel=error')
  const bundled = ['--bundle', '--platform=node', '--format=esm', '--outfile=esbuild/it.mjs']
  await run(installed('esbuild/bin/esbuild'), 'working.mjs', ...bundled, '--log-level=error')
  // Run the bundles outside of the project, where the package cannot be resolved.
  const elsewhere = testDir()
  for (const bundler of ['vite', 'esbuild']) {
    await cp(path.join(project, bundler), path.join(elsewhere, bundler), { recursive: true })
    const output = await run(process.execPath, path.join(elsewhere, bundler, 'it.mjs'))
    expect(output, bundler).toBe('b false true b\n')
  }
})

const testFileFor = (runner: string, more: string): string => `${more}
  import { useServer } from 'tsctl/${runner}'
  const server = useServer()
  test('reads what it wrote', async () => {
    const etcd = await server.etcd()
    await etcd.put('a', '1')
    if ((await etcd.get('a')) !== '1') throw new Error('no backup was found there')
  })`

const sharedServerTest = `import { appendFile } from 'node:fs/promises'
  import { useSharedServer } from 'tsctl/vitest'
  import { expect, test } from 'vitest'
  const server = useSharedServer()
  test.each([1, 2])('finds only its own keys (%i)', async () => {
    const etcd = await server.etcd()
    expect(await etcd.count()).toBe(0)
    await etcd.put('a', '1')
    expect(await etcd.count()).toBe(1)
    await appendFile('shared.txt', server.endpoint + ' ' + server.prefix + '\\n')
  })`

describe('with vitest installed', () => {
  beforeAll(() => symlink(installed('vitest'), path.join(project, 'node_modules/vitest')))

  test('useServer() works in vitest and node:test files', async () => {
    await writeFile(
      path.join(project, 'a.test.mjs'),
      testFileFor('vitest', "import { test } from 'vitest'"),
    )
    const vitestArgs = ['run', '--reporter=json', 'a.test.mjs']
    const report = JSON.parse(
      await run(process.execPath, installed('vitest/vitest.mjs'), ...vitestArgs),
    )
    expect(report).toMatchObject({ success: true, numPassedTests: 1 })
    await writeFile(
      path.join(project, 'b.mjs'),
      testFileFor('node-test', "import { test } from 'node:test'"),
    )
    expect(await run(process.execPath, '--test', '--test-reporter=tap', 'b.mjs')).toMatch(
      /^# pass 1$/m,
    )
  })

  test('test files share one server that a global setup starts', async () => {
    const setup = `export default () => shareServer()\nimport { shareServer } from 'tsctl/server'`
    await writeFile(path.join(project, 'setup.mjs'), setup)
    const config =
      "export default { test: { globalSetup: 'setup.mjs', include: ['shared-*.mjs'] } }"
    await writeFile(path.join(project, 'vitest.config.mjs'), config)
    await writeFile(path.join(project, 'shared-1.mjs'), sharedServerTest)
    await writeFile(path.join(project, 'shared-2.mjs'), sharedServerTest)
    const vitestArgs = [installed('vitest/vitest.mjs'), 'run', '--reporter=json']
    expect(JSON.parse(await run(process.execPath, ...vitestArgs))).toMatchObject({
      numPassedTests: 4,
    })
    const lines = (await readFile(path.join(project, 'shared.txt'), 'utf8')).trim().split('\n')
    const [endpoints, prefixes] = [0, 1].map(
      (at) => new Set(lines.map((line) => line.split(' ')[at])),
    )
    expect([endpoints?.size, prefixes?.size]).toEqual([1, 2])
  })
})

test('the installed package has no install scripts for npm to run or warn about', async () => {
  const scriptsIn = async (folder: string): Promise<string[]> => {
    const { scripts } = JSON.parse(await readFile(path.join(folder, 'package.json'), 'utf8'))
    return Object.keys(scripts).filter((name) => /^((pre|post)?install|prepare)$/.test(name))
  }
  expect(await scriptsIn(path.join(project, 'node_modules/tsctl'))).toEqual([])
  // The `prepare` script builds the package when it is installed from a clone of the repository.
  expect(await scriptsIn(checkout)).toEqual(['prepare'])
})

test('every library that the manual lists ships with its license and copyright notice', async () => {
  const read = (file: string) => readFile(path.join(project, 'node_modules/tsctl', file), 'utf8')
  const [, ...licenses] = (await read('dist/LICENSES.txt')).split(/^(?=\S+ \d\S*: \S)/m)
  const licensedLibraries = licenses.map((text) => text.replace(/ .*/s, ''))
  const page = await read('docs/internals/libraries.md')
  const libraries = [...page.matchAll(/^- \[(\S+)\]\(https:\S+\) /gm)].map(([, name]) => name)
  expect(libraries).toContain('yaml')
  expect(licensedLibraries).toEqual(expect.arrayContaining(libraries))
  expect(licenses.filter((text) => !/copyright/i.test(text))).toEqual([])
})
