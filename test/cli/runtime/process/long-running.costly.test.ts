// Tests that the long-running commands work, and can be stopped, while their output is full and in
// blocking mode. They must also leave that mode alone, because other programs share it.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { suiteDir } from '../../../support/disks/test-dirs.js'
import { freePorts } from '../../../support/network/free-ports.js'
import { programArgv } from '../../../support/programs/program.js'
import { isBlocking, openStalledOutput } from '../../../support/programs/stalled-output.js'
import { needsScript } from '../../../support/programs/system-programs.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { needsLinux } from '../../../support/runner/skipping.js'
import { eventually } from '../../../support/servers/cluster.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const server = suiteServer()
const destination = suiteServer({ config: { initialClusterToken: 'other' } })
const dir = suiteDir()

const tsctl = createTsctl({ server })

const waitFor = (pattern: RegExp, ...args: string[]): Promise<true> =>
  eventually(`${args.join(' ')} prints ${pattern}`, async () => {
    return pattern.test(await tsctl.summary(args)) || undefined
  })

interface Scenario {
  args: readonly string[]
  /** Resolves when the command has worked after an attempt to print. */
  waitUntilWorking(): Promise<unknown>
  /** Checks what the command has done after SIGTERM. */
  checkStopped?(): Promise<unknown>
}

/** A job that ends with its supervisor, even if that is killed. */
const job = ['--', 'sh', '-c', 'exec 2>&-; while kill -0 $PPID; do sleep 0.1; done']

const holder = (name: string, args: readonly string[]): Scenario => ({
  args,
  waitUntilWorking: () => waitFor(/\//, 'get', `${name}/`, '--prefix'),
  checkStopped: async () => expect(await tsctl.summary('get', `${name}/`, '--prefix')).toBe('0'),
})

async function serving(name: string, logOutputs: string): Promise<Scenario> {
  const [port] = await freePorts(1)
  const url = `http://127.0.0.1:${port}`
  const args = ['server', `--data-dir=${path.join(dir, name)}`, `--log-outputs=${logOutputs}`]
  args.push(`--listen-client-urls=${url}`, `--advertise-client-urls=${url}`)
  args.push('--listen-peer-urls=http://127.0.0.1:0')
  const put = () => createTsctl({ server: url }).summary('put k v')
  return { args, waitUntilWorking: async () => expect(await put()).toBe('0 | OK') }
}

const scenarios = {
  // The warning about the TTL is printed before the job starts.
  lock: (name) => holder(name, ['lock', name, '--ttl=0', ...job]),
  elect: (name) => holder(name, ['elect', name, 'me']),
  'put --while': (name) => ({
    args: ['put', name, 'here', '--while', ...job],
    async waitUntilWorking() {
      await waitFor(/^0 \| 1$/, 'del', name)
      await waitFor(/here/, 'get', name)
    },
    checkStopped: async () => expect(await tsctl.summary('get', name)).toBe('0'),
  }),
  async 'lease keep-alive'() {
    const id = (await tsctl.summary('lease grant 9')).split(' ')[3] ?? ''
    const waitForRemaining = (seconds: RegExp) => waitFor(seconds, 'lease', 'timetolive', id)
    await waitForRemaining(/remaining\([1-7]s/)
    return {
      args: ['lease', 'keep-alive', id],
      async waitUntilWorking() {
        for (const seconds of [/\(8s/, /\([1-7]s/, /\(8s/]) await waitForRemaining(seconds)
      },
    }
  },
  'backup follow': (name) => ({
    args: ['backup', 'follow', path.join(dir, name)],
    async waitUntilWorking() {
      await tsctl('put', name, 'saved')
      await waitFor(/saved/, 'export', name, '--from', path.join(dir, name))
    },
  }),
  'mirror follow': (name) => ({
    args: ['mirror', 'follow', `/${name}`, '--to', `http://${destination.endpoint}`],
    async waitUntilWorking() {
      await tsctl('put', `/${name}/k`, 'copied')
      const get = () => createTsctl({ server: destination }).summary('get', `/${name}/k`)
      await eventually('the key is copied', async () => /copied/.test(await get()) || undefined)
    },
  }),
  server: (name) => serving(name, 'stdout,stderr'),
  'server --log-outputs=/dev/stderr': (name) => serving(name, '/dev/stderr'),
} satisfies Record<string, (name: string) => Scenario | Promise<Scenario>>

type Case = readonly [command: keyof typeof scenarios, output: 'pipe' | 'socket']

/** These are a command with a job, an agent and the server. */
const always: readonly Case[] = [
  ['lock', 'socket'],
  ['backup follow', 'pipe'],
  ['server', 'socket'],
]
const cases = repetitions<readonly Case[]>({
  always,
  all: [
    ...always,
    ['lease keep-alive', 'pipe'],
    ['elect', 'pipe'],
    ['put --while', 'pipe'],
    ['put --while', 'socket'],
    ['mirror follow', 'socket'],
    ['server --log-outputs=/dev/stderr', 'pipe'],
  ],
})

describe('the built program', needsLinux, () => {
  test.concurrent.for(cases)(
    'runs `%s` with a stalled %s',
    async ([command, kind], { onTestFinished }) => {
      const name = `${command}-${kind}`.replace(/\W+/g, '-')
      const scenario: Scenario = await scenarios[command](name)
      using output = await openStalledOutput(kind, path.join(dir, `${name}.out`))
      const [program = '', ...args] = [...programArgv(), ...scenario.args]
      const env = { PATH: process.env.PATH, ETCDCTL_ENDPOINTS: server.endpoint }
      const { descriptor } = output
      const child = spawn(program, args, { env, stdio: ['ignore', descriptor, descriptor] })
      onTestFinished(() => void child.kill('SIGKILL'))
      const exited = once(child, 'exit')
      await scenario.waitUntilWorking()
      expect(isBlocking(output)).toBe(true)
      child.kill('SIGTERM')
      await exited
      await scenario.checkStopped?.()
    },
  )

  test(
    'restores the key of `put --while` while the terminal is stopped',
    needsScript,
    async ({ onTestFinished }) => {
      const { args, waitUntilWorking } = scenarios['put --while']('terminal')
      const quoted = [...programArgv(), ...args].map((arg) => `'${arg}'`).join(' ')
      const env = { PATH: process.env.PATH, ETCDCTL_ENDPOINTS: server.endpoint }
      const line = `echo ready; read _; exec ${quoted}`
      const terminal = spawn('script', ['-qec', line, '/dev/null'], { env })
      onTestFinished(() => void terminal.kill('SIGKILL'))
      await once(terminal.stdout, 'data')
      terminal.stdin.write('\x13\n') // Ctrl-S stops the output.
      // The second warning is certain to come after the start of the job.
      await waitUntilWorking()
      await waitUntilWorking()
    },
  )
})
