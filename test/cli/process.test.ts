// The tool as it is installed: the bundle (`npm run build`), as a process of its own. What only a
// process shows: words that are no text, pipes that close, signals, an end that comes by itself.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { startEmbedded } from '../support/embedded.js'
import { describeWithEtcd, type RealEtcd, startRealEtcd } from '../support/real-etcd.js'

const root = path.join(import.meta.dirname, '../..')
const tool = path.join(root, 'bin', 'tsctl.js')

interface Ended {
  code: number | null
  signal: NodeJS.Signals | null
  stdout: Buffer
  stderr: string
}

async function ended(child: ChildProcess): Promise<Ended> {
  const out: Buffer[] = []
  const err: Buffer[] = []
  child.stdout?.on('data', (piece: Buffer) => out.push(piece))
  child.stderr?.on('data', (piece: Buffer) => err.push(piece))
  const [code, signal] = await once(child, 'close')
  return { code, signal, stdout: Buffer.concat(out), stderr: Buffer.concat(err).toString() }
}

const shell = (script: string, endpoint = ''): Promise<Ended> =>
  ended(
    spawn(
      'bash',
      ['--norc', '-c', `tsctl() { '${process.execPath}' '${tool}' "$@"; }\n${script}`],
      {
        env: { PATH: process.env.PATH, ETCDCTL_ENDPOINTS: endpoint },
      },
    ),
  )

test('the exit code is the command’s', async () => {
  expect(await shell('tsctl version')).toMatchObject({ code: 0, stderr: '' })
  expect(await shell('tsctl put')).toMatchObject({ code: 128 })
  expect(await shell('tsctl nothing')).toMatchObject({ code: 1 })
})

test.runIf(process.platform === 'linux')('a password leaves the list of processes', async () => {
  const words = ['user', 'passwd', 'ann', '--user=root:sesame', '--password', 'sesame']
  const child = spawn(process.execPath, [tool, ...words], { stdio: ['pipe', 'pipe', 'ignore'] })
  await once(child.stdout, 'data') // it asks, so it runs
  const title = readFileSync(`/proc/${child.pid}/cmdline`, 'latin1')
  child.stdin.end()
  await once(child, 'close')
  expect(title).toMatch(/^tsctl \(arguments hidden\)\0*$/)
})

test('a directory as standard input is an error, no empty input', async () => {
  const got = await shell('tsctl txn < /')
  expect(got).toMatchObject({ code: 3, stderr: 'Error: read /dev/stdin: is a directory\n' })
})

test.runIf(process.platform === 'linux')(
  'a full device is told in the words for that',
  async () => {
    const got = await shell('tsctl options > /dev/full')
    const stderr = 'Error: write to standard output: no space left on device\n'
    expect(got).toMatchObject({ code: 6, stderr })
  },
)

test('a closed standard output is quiet', async () => {
  const got = await shell('set -o pipefail; tsctl options | true')
  expect(got).toMatchObject({ code: 0, stderr: '' })
})

test.each(['version', 'server --help'])(
  '`%s` prints the same with intact, damaged and missing code caches',
  async (line) => {
    const copy = mkdtempSync(path.join(tmpdir(), 'tsctl-caches-'))
    onTestFinished(() => rmSync(copy, { recursive: true }))
    for (const folder of ['bin', 'dist/cli']) {
      cpSync(path.join(root, folder), path.join(copy, folder), { recursive: true })
    }
    const runCopy = () => shell(`'${process.execPath}' '${copy}/bin/tsctl.js' ${line}`)
    const withCaches = await runCopy()
    expect(withCaches).toMatchObject({ code: 0, stderr: '' })
    const caches = path.join(copy, `dist/cli/cache-${process.versions.v8}`)
    for (const name of readdirSync(caches)) writeFileSync(path.join(caches, name), 'not a cache')
    expect(await runCopy()).toEqual(withCaches)
    rmSync(caches, { recursive: true })
    expect(await runCopy()).toEqual(withCaches)
  },
)

test('the build guards the same CSV cells as the source, whatever their characters', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const script = `tsctl put a '£5' && tsctl put b '＝1+1' && tsctl get a c -w csv --columns value`
  const { stdout } = await shell(script, server.endpoint)
  expect(String(stdout).split(/\r?\n/).slice(3, 5)).toEqual(['"£5"', `"'＝1+1"`])
})

describeWithEtcd('against a real etcd', () => {
  let etcd: RealEtcd
  beforeAll(async () => {
    etcd = await startRealEtcd()
  })
  afterAll(() => etcd[Symbol.asyncDispose]())

  test('keys and values of any bytes go in and come out', async () => {
    const script = "tsctl put $'\\xff\\n\\x80k' $'v\\xc3'; tsctl get $'\\xff\\n\\x80k'"
    const { stdout, stderr } = await shell(script, etcd.endpoint)
    expect(stderr).toBe('')
    const kv = [0xff, 0x0a, 0x80, 0x6b, 0x0a, 0x76, 0xc3, 0x0a]
    expect(stdout).toEqual(Buffer.concat([Buffer.from('OK\n'), Buffer.from(kv)]))
    const real = await etcd.etcdctl(['get', '', '--prefix', '--keys-only', '-w', 'json'])
    expect(real).toContain(Buffer.of(0xff, 0x0a, 0x80, 0x6b).toString('base64'))
  })

  test('a value of standard input keeps its NUL bytes', async () => {
    const script = "printf 'a\\0b\\n' | tsctl put nul; tsctl get nul --print-value-only"
    const { stdout } = await shell(script, etcd.endpoint)
    expect(`${stdout}`).toBe('OK\na\0b\n\n')
  })

  test('an answer far larger than a pipe arrives whole, and half of it is no error', async () => {
    const value = 'x'.repeat(300_000)
    for (let i = 0; i < 10; i++) await etcd.etcdctl(['put', `large/${i}`], value)
    const whole = await shell('tsctl get large/ --prefix | wc -c', etcd.endpoint)
    expect(`${whole.stdout}`.trim()).toBe(String(10 * (300_000 + 'large/0\n\n'.length)))
    const script = 'set -o pipefail; tsctl get large/ --prefix | head -1'
    expect(await shell(script, etcd.endpoint)).toMatchObject({
      code: 0,
      stdout: Buffer.from('large/0\n'),
      stderr: '',
    })
  })

  test('it ends by itself though standard input stays open', async () => {
    const child = spawn(process.execPath, [tool, 'put', 'k', 'v', '--endpoints', etcd.endpoint])
    const { code, stdout } = await ended(child)
    expect({ code, stdout: `${stdout}` }).toEqual({ code: 0, stdout: 'OK\n' })
  })

  // The first process of a container has the number 1, and no signal ends it by default.
  const first = 'data:text/javascript,Object.defineProperty(process,"pid",{value:1})'
  test.each([
    ['as the signal does by default', [], { code: null, signal: 'SIGINT', stderr: '' }],
    ['in a container', ['--import', first], { code: 130, signal: null, stderr: '' }],
  ])('Ctrl-C ends it %s', async (_when, flags, wanted) => {
    const words = [...flags, tool, 'watch', 'sig', '--endpoints', etcd.endpoint]
    const child = spawn(process.execPath, words)
    const end = ended(child)
    // Changes are made until the first one shows: then the watch runs for certain.
    const isRunning = once(child.stdout, 'data')
    let isSeen = false
    void isRunning.then(() => {
      isSeen = true
    })
    while (!isSeen) await etcd.etcdctl(['put', 'sig', 'v'])
    child.kill('SIGINT')
    expect(await end).toMatchObject(wanted)
  })
})
