// These tests run the built CLI (`npm run build`) as a separate process. They cover behavior that
// needs a real process: non-UTF-8 arguments, closed pipes, signals and exiting unprompted.

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { testDir } from '../support/disks/test-dirs.js'
import { binary, nodeScript, programArgv, programCommand } from '../support/programs/program.js'
import { needsBash } from '../support/programs/system-programs.js'
import { repetitions } from '../support/runner/repetitions.js'
import { needsLinux } from '../support/runner/skipping.js'
import { suiteResource } from '../support/runner/suite-resource.js'
import { withMember } from '../support/servers/cluster.js'
import { startEmbedded } from '../support/servers/embedded.js'
import { describeWithEtcd, startRealEtcd } from '../support/servers/real-etcd.js'

const root = path.join(import.meta.dirname, '../..')
const [program = '', ...programArgs] = programArgv()

interface ProcessResult {
  code: number | null
  signal: NodeJS.Signals | null
  stdout: Buffer
  stderr: string
}

async function waitForExit(child: ChildProcess): Promise<ProcessResult> {
  const out: Buffer[] = []
  const err: Buffer[] = []
  child.stdout?.on('data', (chunk: Buffer) => out.push(chunk))
  child.stderr?.on('data', (chunk: Buffer) => err.push(chunk))
  const [code, signal] = await once(child, 'close')
  return { code, signal, stdout: Buffer.concat(out), stderr: Buffer.concat(err).toString() }
}

const runShell = (
  script: string,
  endpoint = '127.0.0.1:1',
  [shell = 'sh', ...flags]: string[] = [],
): Promise<ProcessResult> =>
  waitForExit(
    spawn(shell, [...flags, '-c', `tsctl() { ${programCommand()} "$@"; }\n${script}`], {
      env: { PATH: process.env.PATH, ETCDCTL_ENDPOINTS: endpoint },
    }),
  )

const runBash = (script: string, endpoint?: string) =>
  runShell(script, endpoint, ['bash', '--norc'])

const put = (server: { endpoint: string }, key: string, value: string) =>
  withMember(server, ({ kv }) => kv.put({ key: Buffer.from(key), value: Buffer.from(value) }))

test('exits with the exit code of the command', async () => {
  expect(await runShell('tsctl version')).toMatchObject({ code: 0, stderr: '' })
  expect(await runShell('tsctl put')).toMatchObject({ code: 128 })
  expect(await runShell('tsctl nothing')).toMatchObject({ code: 1 })
})

test('hides passwords from the process list', needsLinux, async () => {
  const args = ['user', 'passwd', 'ann', '--user=root:sesame', '--password', 'sesame']
  const child = spawn(program, [...programArgs, ...args], { stdio: ['pipe', 'pipe', 'ignore'] })
  await once(child.stdout, 'data') // The prompt shows that the command has started.
  const title = readFileSync(`/proc/${child.pid}/cmdline`, 'latin1')
  child.stdin.end()
  await once(child, 'close')
  expect(title).toMatch(/^tsctl \(arguments hidden\)\0*$/)
})

test('reports a directory on standard input as an error, not as empty input', async () => {
  const got = await runShell('tsctl txn < /')
  expect(got).toMatchObject({ code: 3, stderr: 'Error: read /dev/stdin: is a directory\n' })
})

test('reports "no space left on device" when the output device is full', needsLinux, async () => {
  const got = await runShell('tsctl options > /dev/full')
  const stderr = 'Error: write to standard output: no space left on device\n'
  expect(got).toMatchObject({ code: 6, stderr })
})

test('the built program appends to a file without changing what it held', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  await put(server, 'k', 'v'.repeat(3000))
  const script = `f=$(mktemp); echo first >"$f"
    tsctl get k >>"$f"; tsctl get k --prefix >>"$f"; cat "$f"; rm "$f"`
  const { stdout } = await runShell(script, server.endpoint)
  expect(String(stdout)).toBe(`first\n${`k\n${'v'.repeat(3000)}\n`.repeat(2)}`)
})

test(
  'a lock is released on a signal, although another program has filled the pipe',
  needsLinux,
  async () => {
    await using server = await startEmbedded({ storage: 'memory' })
    // Descriptor 3 keeps the pipe open, and nothing reads from it.
    const script = `d=$(mktemp -d); mkfifo "$d/pipe"; exec 3<>"$d/pipe"; rm -r "$d"
      head -c 65536 /dev/zero >&3
      ${programCommand()} lock job --ttl=600 >&3 2>&- &
      trap "kill -KILL $!" EXIT
      tsctl watch job/ --prefix --rev=1 --count=1 >/dev/null
      kill -TERM $!
      tsctl watch job/ --prefix --rev=3 --count=1 | head -1`
    expect(String((await runShell(script, server.endpoint)).stdout)).toBe('DELETE\n')
  },
)

test('exits silently when standard output is closed', needsBash, async () => {
  const got = await runBash('set -o pipefail; tsctl options | true')
  expect(got).toMatchObject({ code: 0, stderr: '' })
})

test.each(repetitions({ always: ['version'], all: ['version', 'server --help'] }))(
  '`%s` prints the same with intact, damaged and missing code caches',
  async (line) => {
    const copy = testDir()
    for (const folder of ['bin', 'dist/cli']) {
      cpSync(path.join(root, folder), path.join(copy, folder), { recursive: true })
    }
    const runCopy = () => runShell(`'${process.execPath}' '${copy}/bin/tsctl.js' ${line}`)
    const withCaches = await runCopy()
    expect(withCaches).toMatchObject({ code: 0, stderr: '' })
    const { versions, platform, arch } = process
    const caches = path.join(copy, `dist/cli/cache-${versions.v8}-${platform}-${arch}`)
    // Another version of Node may have made the build, and its caches are then damaged for this
    // one.
    if (!existsSync(caches)) {
      const cli = path.dirname(caches)
      const built = readdirSync(cli).find((name) => name.startsWith('cache-'))
      cpSync(path.join(cli, built), caches, { recursive: true })
    }
    for (const name of readdirSync(caches)) writeFileSync(path.join(caches, name), 'not a cache')
    expect(await runCopy()).toEqual(withCaches)
    rmSync(caches, { recursive: true })
    expect(await runCopy()).toEqual(withCaches)
  },
)

test('the build escapes the same CSV cells as the source, including non-ASCII ones', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  await put(server, 'a', '£5')
  await put(server, 'b', '＝1+1')
  const { stdout } = await runShell('tsctl get a c -w csv --columns value', server.endpoint)
  expect(String(stdout).split(/\r?\n/).slice(1, 3)).toEqual(['"£5"', `"'＝1+1"`])
})

describeWithEtcd('against a real etcd', () => {
  const etcd = suiteResource(() => startRealEtcd())

  test('round-trips binary keys and values', needsBash, async () => {
    const script = "tsctl put $'\\xff\\n\\x80k' $'v\\xc3'; tsctl get $'\\xff\\n\\x80k'"
    const { stdout, stderr } = await runBash(script, etcd.endpoint)
    expect(stderr).toBe('')
    const kv = [0xff, 0x0a, 0x80, 0x6b, 0x0a, 0x76, 0xc3, 0x0a]
    expect(stdout).toEqual(Buffer.concat([Buffer.from('OK\n'), Buffer.from(kv)]))
    const real = await etcd.etcdctl(['get', '', '--prefix', '--keys-only', '-w', 'json'])
    expect(real).toContain(Buffer.of(0xff, 0x0a, 0x80, 0x6b).toString('base64'))
  })

  test('preserves NUL bytes in a value read from standard input', async () => {
    const script = "printf 'a\\0b\\n' | tsctl put nul; tsctl get nul --print-value-only"
    const { stdout } = await runShell(script, etcd.endpoint)
    expect(`${stdout}`).toBe('OK\na\0b\n\n')
  })

  test(
    'writes output larger than the pipe buffer in full, and tolerates an early close',
    needsBash,
    async () => {
      const value = 'x'.repeat(300_000)
      for (let i = 0; i < 10; i++) await put(etcd, `large/${i}`, value)
      const whole = await runShell('tsctl get large/ --prefix | wc -c', etcd.endpoint)
      expect(`${whole.stdout}`.trim()).toBe(String(10 * (300_000 + 'large/0\n\n'.length)))
      const script = 'set -o pipefail; tsctl get large/ --prefix | head -1'
      expect(await runBash(script, etcd.endpoint)).toMatchObject({
        code: 0,
        stdout: Buffer.from('large/0\n'),
        stderr: '',
      })
    },
  )

  test('exits even if standard input stays open', async () => {
    const child = spawn(program, [...programArgs, 'put', 'k', 'v', '--endpoints', etcd.endpoint])
    const { code, stdout } = await waitForExit(child)
    expect({ code, stdout: `${stdout}` }).toEqual({ code: 0, stdout: 'OK\n' })
  })

  // The first process of a container has PID 1, for which signals have no default action.
  const fakePid1Module = 'data:text/javascript,Object.defineProperty(process,"pid",{value:1})'
  test.for<[string, string[], object]>([
    ['through the default signal action', [], { code: null, signal: 'SIGINT', stderr: '' }],
    ['in a container', ['--import', fakePid1Module], { code: 130, signal: null, stderr: '' }],
  ])('exits on Ctrl-C %s', async ([, flags, expected], { skip }) => {
    skip(binary !== undefined && flags.length > 0, 'only Node can import a module that fakes PID 1')
    await put(etcd, 'sig', 'v')
    const args = [...flags, ...programArgs, 'watch', 'sig', '--rev=1', '--endpoints', etcd.endpoint]
    const child = spawn(program, args)
    const end = waitForExit(child)
    // The first event shows that the watch is running.
    await once(child.stdout, 'data')
    child.kill('SIGINT')
    expect(await end).toMatchObject(expected)
  })
})

test('warns if the bytes of an argument cannot be recovered', needsLinux, async () => {
  const stderrWith = async (nodeFlags: string[], arg: string) =>
    (
      await waitForExit(
        spawn(process.execPath, [...nodeFlags, nodeScript, 'version', `--context=${arg}`]),
      )
    ).stderr
  // A title overwrites /proc/self/cmdline, which macOS lacks.
  expect(await stderrWith(['--title=other'], 'id\ufffd')).toContain('bytes that are not UTF-8')
  expect(await stderrWith(['--title=other'], 'idé')).toBe('')
  expect(await stderrWith([], 'id\ufffd')).toBe('')
})
