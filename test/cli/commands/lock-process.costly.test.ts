// Tests `lock` as a real process that receives signals or is killed before it can clean up. These
// tests need the build, which `npm test` makes first.

import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { symlinkSync } from 'node:fs'
import path from 'node:path'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import { promisify } from 'node:util'
import { describe, expect, test } from 'vitest'
import { startServer as startBundled } from '../../../src/sdk/test-server/library.js'
import { run } from '../../support/cli/run.js'
import { etcdctl } from '../../support/cli/tools.js'
import { testDir } from '../../support/disks/test-dirs.js'
import { programArgv, programFile } from '../../support/programs/program.js'
import { repetitions } from '../../support/runner/repetitions.js'
import { suiteResource } from '../../support/runner/suite-resource.js'
import { describeWithEtcd, needsEtcdIf, startRealEtcd } from '../../support/servers/real-etcd.js'

const [program = '', ...programArgs] = programArgv()

interface StartedProcess {
  child: ChildProcess
  /** The first line of standard output. */
  firstLine: Promise<string>
  ended: Promise<{ code: number | null; signal: NodeJS.Signals | null; stderr: string }>
}

function start(args: readonly string[], endpoint: string): StartedProcess {
  const env = { ETCDCTL_ENDPOINTS: endpoint, PATH: process.env.PATH }
  const child = spawn(program, [...programArgs, ...args], { env })
  let stderr = ''
  child.stderr.on('data', (chunk) => {
    stderr += chunk
  })
  const firstLine = once(createInterface({ input: child.stdout }), 'line').then(([line]) => line)
  const ended = once(child, 'close').then(([code, signal]) => ({ code, signal, stderr }))
  return { child, firstLine, ended }
}

interface RunningServer extends AsyncDisposable {
  readonly endpoint: string
  /** A server without this clock expires its leases in real time. */
  readonly clock?: { advance(duration: string): Promise<void> }
}

function processTests(startServer: () => Promise<RunningServer>): void {
  const server = suiteResource(() => startServer())

  test.each([
    [[], 'read input'],
    [['--stdin'], 'read input'],
    [['--stdin=false'], 'read '],
  ])('with the flags %j, the command prints %j', async (flags, expected) => {
    const args = ['lock', 'n', ...flags, '--', 'sh', '-c', 'echo "read $(cat)"']
    const { child, firstLine, ended } = start(args, server.endpoint)
    child.stdin?.end('input')
    expect([await firstLine, (await ended).code]).toEqual([expected, 0])
  })

  test('under the name etcdctl, the command gets no input', () => {
    const link = path.join(testDir(), 'etcdctl')
    symlinkSync(programFile, link)
    const env = { ETCDCTL_ENDPOINTS: server.endpoint, PATH: process.env.PATH }
    const output = promisify(execFile)(link, ['lock', 'n', 'cat'], { env })
    output.child.stdin?.end('input')
    return expect(output).resolves.toEqual({ stdout: '', stderr: '' })
  })

  test('after a piped password, the command gets no arbitrary part of the input', async () => {
    const args = ['lock', 'n', '--user=ann', '--', 'sh', '-c', 'echo "read $(head -c 5)"']
    const { child, ended } = start(args, server.endpoint)
    const output = text(child.stdout ?? expect.unreachable())
    // Most of the input is never read.
    child.stdin?.on('error', () => undefined).end(`secret\n${'x'.repeat(2 ** 21)}`)
    expect([await output, (await ended).code]).toEqual(['Password: \nread \n', 0])
  })

  // child-process.costly.test.ts sends SIGTERM to `lock` too.
  const signals = repetitions<NodeJS.Signals[]>({ always: ['SIGINT'], all: ['SIGINT', 'SIGTERM'] })
  test.each(signals)('forwards %s to the command', async (signal) => {
    const trap = `trap 'exit 9' ${signal.slice(3)}; echo ready; while :; do sleep 0.02; done`
    const { child, firstLine, ended } = start(
      ['lock', 'n', '--', 'sh', '-c', trap],
      server.endpoint,
    )
    expect(await firstLine).toBe('ready')
    child.kill(signal)
    expect(await ended).toEqual({ code: 9, signal: null, stderr: 'Error: exit status 9\n' })
  })

  test.each([
    ['3>&1 9>&1', '01239'],
    ['3>&1 4>&1 5>&1', '012345'],
  ])(
    'the command inherits exactly the file descriptors that a shell opened with %s',
    async (redirections, all) => {
      const each = 'for n in 0 1 2 3 4 5 6 7 8 9; do [ -e /dev/fd/$n ] && printf $n >&3; done'
      const script = `"$0" "$@" lock n -- sh -c '${each}' ${redirections} >/dev/null`
      const env = { ETCDCTL_ENDPOINTS: server.endpoint, PATH: process.env.PATH }
      const child = spawn('sh', ['-c', script, program, ...programArgs], { env })
      expect(await text(child.stdout)).toBe(all)
    },
  )

  test('without a command, the first signal releases the lock', async () => {
    const { child, firstLine, ended } = start(['lock', 'n'], server.endpoint)
    expect(await firstLine).toMatch(/^n\/[0-9a-f]+$/)
    child.kill('SIGTERM')
    expect(await ended).toEqual({ code: 0, signal: null, stderr: '' })
    const env = { ETCDCTL_ENDPOINTS: server.endpoint }
    const remaining = await run(['get', 'n/', '--prefix'], { env, connection: 'real' })
    expect(remaining.stdout.toString()).toBe('')
  })

  for (const waiter of ['tsctl', 'etcdctl']) {
    const title = `the lock of a killed holder passes to ${waiter} after the TTL`
    test(title, needsEtcdIf(waiter === 'etcdctl'), async () => {
      const ttlSeconds = server.clock === undefined ? 2 : 600
      const holder = start(['lock', 'n', `--ttl=${ttlSeconds}`], server.endpoint)
      await holder.firstLine
      holder.child.kill('SIGKILL')
      await holder.ended
      await server.clock?.advance(`${ttlSeconds + 1}s`)
      const env = { ETCDCTL_ENDPOINTS: server.endpoint, PATH: process.env.PATH ?? '' }
      const args = ['lock', 'n', 'true']
      const next =
        waiter === 'tsctl' ? run(args, { env, connection: 'real' }) : etcdctl.run(args, env)
      expect((await next).code).toBe(0)
    })
  }
}

describe('lock as a process, on the bundled server', () => processTests(() => startBundled()))
for (const startEtcd of repetitions({ always: [], all: [startRealEtcd] })) {
  describeWithEtcd('lock as a process, on a real etcd', () => processTests(() => startEtcd()))
}
