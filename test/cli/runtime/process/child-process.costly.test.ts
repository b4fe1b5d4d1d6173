// Tests that the commands that run a child process forward their signals to it. They run the build
// as a real process, with and without a terminal.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { beforeAll, expect, onTestFinished, test } from 'vitest'
import { shellQuote } from '../../../../src/cli/command-line/arguments/shell-quote.js'
import { lastLine, run } from '../../../support/cli/run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { testDir } from '../../../support/disks/test-dirs.js'
import { binary, programArgv } from '../../../support/programs/program.js'
import { splitWithShell } from '../../../support/programs/split-with-shell.js'
import { needsScript } from '../../../support/programs/system-programs.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const server = suiteServer()
beforeAll(async () => {
  await createTsctl({ server })('put app/a 1')
})

/** A service that prints the signals that it receives, and exits with 9 after SIGTERM. */
const service = (firstCommand: string): string[] => [
  'sh',
  '-c',
  `for name in HUP INT QUIT USR1 USR2; do trap "echo got $name" $name; done
   trap 'echo got TERM; exit 9' TERM
   ${firstCommand}
   while kill -0 $PPID; do sleep 0.02; done`,
]

function start([file = '', ...args]: readonly string[]) {
  const env = { ETCDCTL_ENDPOINTS: server.endpoint, PATH: process.env.PATH }
  const child = spawn(file, args, { env })
  onTestFinished(() => void child.kill('SIGKILL'))
  let output = ''
  child.stdout.on('data', (chunk) => {
    output += chunk
  })
  return {
    child,
    code: once(child, 'close').then(([code]) => code),
    received: () => [...output.matchAll(/got (\w+)/g)].map(([, name]) => name),
    async waitFor(pattern: RegExp): Promise<string> {
      while (!pattern.test(output)) await once(child.stdout, 'data')
      return pattern.exec(output)?.[1] ?? ''
    },
  }
}

const commands: [string, number][] = [
  ['env app', 9],
  ['put service 1 --while', 9],
  ['lock name', 9],
  ['run', 9],
  ['watch app/a --rev 1', 143],
]
// The other tests of this file run `env`.
const always = commands.filter(([command]) => /^(lock|watch)/.test(command))

test.each(repetitions({ always, all: commands }))(
  '%s forwards every signal and exits with %d',
  async (command, code) => {
    const tsctl = start([...programArgv(), ...command.split(' '), '--', ...service('echo ready')])
    await tsctl.waitFor(/ready/)
    for (const name of ['HUP', 'USR1', 'USR2', 'QUIT', 'TERM'] as const) {
      tsctl.child.kill(`SIG${name}`)
      await tsctl.waitFor(new RegExp(`got ${name}`))
    }
    expect(await tsctl.code).toBe(code)
  },
)

test('a signal at the very start of the command reaches it', async () => {
  const tsctl = start([...programArgv(), 'env', 'app', '--', ...service('kill -TERM $PPID')])
  expect([await tsctl.code, tsctl.received()]).toEqual([9, ['TERM']])
})

const signals = repetitions({ always: ['SIGINT'], all: ['SIGINT', 'SIGTERM'] })

test.for(signals)('watch ends on a %s just as its command exits', async (signal, { skip }) => {
  skip(binary !== undefined, 'only Node can import a module that sends the signal at that moment')
  const preload = `import { ChildProcess } from 'node:child_process'
    const { emit } = ChildProcess.prototype
    ChildProcess.prototype.emit = function (name, ...args) {
      if (name === 'exit') process.kill(process.pid, '${signal}')
      return emit.call(this, name, ...args)
    }`
  const option = `NODE_OPTIONS=--import=data:text/javascript,${encodeURIComponent(preload)}`
  const watch = ['watch', 'app/a', '--rev', '1', '--', 'true']
  const tsctl = start(['env', option, ...programArgv(), ...watch])
  // Depending on when the signal is handled, it ends the process or becomes the exit code.
  const code = await tsctl.code
  expect([signal, signal === 'SIGINT' ? 130 : 143]).toContain(tsctl.child.signalCode ?? code)
})

test(
  'on a terminal, a signal from kill is forwarded and one from the keyboard is not',
  needsScript,
  async () => {
    // In a session of its own, the service receives only the signals that are forwarded.
    const argv = [...programArgv(), 'env', 'app', '--', 'setsid', ...service('echo "tsctl $PPID;"')]
    const line = `exec ${argv.map((arg) => shellQuote(arg)).join(' ')}`
    const terminal = start(['script', '-qec', line, '/dev/null'])
    const pid = Number(await terminal.waitFor(/tsctl (\d+);/))
    process.kill(pid, 'SIGINT')
    await terminal.waitFor(/got INT/)
    terminal.child.stdin.write('\x1c') // Ctrl-\ sends SIGQUIT.
    await terminal.waitFor(/\^\\/)
    process.kill(pid, 'SIGTERM')
    expect([await terminal.code, terminal.received()]).toEqual([9, ['INT', 'TERM']])
  },
)

const runInProcess = (line: string) =>
  run(splitWithShell(`tsctl ${line}`), {
    connection: 'real',
    env: { ETCDCTL_ENDPOINTS: server.endpoint, PATH: process.env.PATH ?? '' },
  })

test.each([
  ['lock spaces', '', 1],
  ['watch app/a --rev 1 --count 1 --timeout 60s', '--', 1],
  ['env app', '--', 127],
  ['put spaces v --while', '--', 127],
  ['run', '--', 127],
])('%s names `sh -c` for a command line in one argument', async (start, separator, code) => {
  const failed = await runInProcess(`${start} ${separator} 'true | true'`)
  expect(failed.code).toBe(code)
  expect(lastLine(failed)).toContain('exec: "true | true": executable file not found in $PATH')
  const remedy = /use `(-- sh -c 'COMMAND')`\n/.exec(failed.stderr)?.[1]
  const pasted = await runInProcess(`${start} ${remedy?.replace('COMMAND', 'true | true')}`)
  expect(pasted).toMatchObject({ code: 0, stderr: '' })
})

test('`sh -c` is not named for a name without a space, or for a program that exists', async () => {
  const script = path.join(testDir(), 'my script')
  await writeFile(script, '#!/no/such/interpreter\n', { mode: 0o755 })
  for (const command of ["no-such-program 'a b'", shellQuote(script)]) {
    const { code, stderr } = await runInProcess(`lock spaces -- ${command}`)
    expect([code, stderr]).toEqual([1, expect.stringMatching(/^Error: .*\n$/)])
  }
})
