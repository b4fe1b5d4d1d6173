// Tests what the supervisor does with the processes that a command has started, on real processes.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { beforeAll, describe, expect, type TestContext, test } from 'vitest'
import { shellQuote } from '../../../../src/cli/command-line/arguments/shell-quote.js'
import { Supervisor } from '../../../../src/cli/runtime/process/supervisor.js'
import { systemFiles } from '../../../../src/platform/files/files.js'
import { listProcesses } from '../../../../src/platform/process/process-list.js'
import { processExists } from '../../../../src/platform/process/process-state.js'
import { systemRandom } from '../../../../src/platform/random.js'
import { systemClock } from '../../../../src/platform/time/clock.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { programArgv } from '../../../support/programs/program.js'
import { needsScript } from '../../../support/programs/system-programs.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { needsLinux } from '../../../support/runner/skipping.js'
import { eventually } from '../../../support/servers/cluster.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const server = suiteServer()
beforeAll(async () => {
  await createTsctl({ server })('put app/a 1')
})

/** Returns a command that prints its process ID, and runs until the test process has exited. */
const worker = (trap = ''): string =>
  `sh -c '${trap}\necho "worker $$;"; while kill -0 ${process.pid}; do sleep 0.05; done'`

const supervised = (command: string, script: string): string[] => [
  ...programArgv(),
  ...command.split(' '),
  ...['--', 'sh', '-c', script],
]

const inTerminal = (argv: readonly string[]): string[] => [
  'script',
  '-qec',
  `exec ${argv.map((arg) => shellQuote(arg)).join(' ')}`,
  '/dev/null',
]

function start([file = '', ...args]: readonly string[], { onTestFinished }: TestContext) {
  const env = { ETCDCTL_ENDPOINTS: server.endpoint, PATH: process.env.PATH }
  const child = spawn(file, args, { env })
  let output = ''
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (output += text))
  const waitFor = (pattern: RegExp) =>
    eventually(`${pattern}`, async () => pattern.exec(output) ?? undefined)
  const workerPid = waitFor(/worker (\d+);/).then(([, pid]) => Number(pid))
  async function isWorkerRunning(): Promise<boolean> {
    const pid = await workerPid
    return (await listProcesses({ pid, marker: 'none' }))?.some((it) => it.pid === pid) === true
  }
  onTestFinished(async () => {
    child.kill('SIGKILL')
    if (await isWorkerRunning()) process.kill(await workerPid, 'SIGKILL')
  })
  const code = once(child, 'exit').then(([exitCode]) => exitCode)
  return { child, code, waitFor, workerPid, isWorkerRunning }
}

test(
  'waits for the job if Ctrl-C is reported after the exit of the command',
  needsLinux,
  async () => {
    let deliver = (_signal: NodeJS.Signals) => {}
    const warnings: string[] = []
    const ctx = {
      clock: systemClock,
      files: systemFiles,
      hint() {},
      random: systemRandom,
      stderr: { isTTY: true, write: () => true },
      onInterrupt(callback: typeof deliver) {
        deliver = callback
        return () => {}
      },
      warning(text: string) {
        warnings.push(text)
        deliver('SIGTERM')
      },
    }
    let queryCount = 0
    const detector = {
      async wasSignaled() {
        setTimeout(() => deliver('SIGINT'))
        return queryCount++ === 0
      },
      reset() {},
      stop() {},
    }
    // The command exits with a code, as one that traps SIGINT does.
    const command = ['sh', '-c', `${worker()} >/dev/null & exit 130`]
    const exit = await new Supervisor(ctx, () => detector).run(command, process.env, {})
    expect(exit).toEqual({ kind: 'exit', code: 130 })
    expect(warnings).toEqual([expect.stringMatching(/^waiting for the processes/)])
  },
)

describe.concurrent('the built program', needsLinux, () => {
  test(
    'keeps the lock for a process that ignores Ctrl-C, until a second one',
    needsScript,
    async (context) => {
      const script = `${worker('trap "" INT; trap "echo got TERM; exit" TERM')} &
        read line </dev/tty; echo "typed $line;"; wait`
      const terminal = start(inTerminal(supervised('lock terminal', script)), context)
      const pid = await terminal.workerPid
      terminal.child.stdin.write('yes\n')
      await terminal.waitFor(/typed yes;/)
      terminal.child.stdin.write('\x03')
      await terminal.waitFor(new RegExp(`Warning: waiting for .*${pid}`, 's'))
      expect(await createTsctl({ server }).summary('lock terminal --wait=0 true')).toMatch(/^7/)
      terminal.child.stdin.write('\x03')
      await terminal.waitFor(/got TERM/)
      expect([await terminal.code, await terminal.isWorkerRunning()]).toEqual([255, false])
    },
  )

  test(
    'shares one detector among the commands of `watch`, and still forwards a signal',
    needsScript,
    async (context) => {
      const script = `echo "$ETCD_WATCH_VALUE in $PPID;"
        [ $ETCD_WATCH_VALUE != '"last"' ] || exec ${worker('trap "echo got INT; exit" INT')}`
      const terminal = start(inTerminal(supervised('watch events --rev=1', script)), context)
      async function runEvent(value: string): Promise<number> {
        await createTsctl({ server })('put events', value)
        return Number((await terminal.waitFor(new RegExp(`"${value}" in (\\d+);`)))[1])
      }
      const pid = await runEvent('first')
      const findOnlyChild = () =>
        eventually('only the detector is left', async () => {
          const processes = await listProcesses({ pid, marker: 'none' })
          const children = processes?.filter(({ parent }) => parent === pid)
          return children?.length === 1 ? children[0]?.pid : undefined
        })
      const detectorPid = await findOnlyChild()
      await runEvent('second')
      expect(await findOnlyChild()).toBe(detectorPid)
      // A signal between two commands ends the detector, so the next command needs a new one.
      process.kill(detectorPid, 'SIGUSR1')
      await eventually('the detector is gone', async () => !processExists(detectorPid) || undefined)
      await runEvent('last')
      await terminal.workerPid
      process.kill(pid, 'SIGINT')
      await terminal.waitFor(/got INT/)
      expect(await terminal.code).toBe(130)
    },
  )

  const commands = ['env app', 'put service 1 --while', 'run']
  test.for(repetitions({ always: ['env app'], all: commands }))(
    'ends the whole job of `%s` after SIGTERM',
    async (command, context) => {
      const script = `(${worker('trap "sleep 0.2; exit" TERM')} &); exec sleep 600`
      const tsctl = start(supervised(command, script), context)
      await tsctl.workerPid
      tsctl.child.kill('SIGTERM')
      expect([await tsctl.code, await tsctl.isWorkerRunning()]).toEqual([143, false])
    },
  )

  test('ends the whole job if another program kills the command', async (context) => {
    const tsctl = start(supervised('lock killed', `echo "shell $$;"; ${worker()}; :`), context)
    await tsctl.workerPid
    process.kill(Number((await tsctl.waitFor(/shell (\d+);/))[1]), 'SIGKILL')
    expect([await tsctl.code, await tsctl.isWorkerRunning()]).toEqual([255, false])
  })

  test('leaves a background process running if the command exits by itself', async (context) => {
    const tsctl = start(supervised('lock background', `${worker()} &`), context)
    expect([await tsctl.code, await tsctl.isWorkerRunning()]).toEqual([0, true])
  })

  const signals = repetitions<NodeJS.Signals[]>({
    always: ['SIGALRM'],
    all: ['SIGTERM', 'SIGALRM'],
  })
  test.for(signals)(
    'ends a child in its own session after %s, if its parent was still running',
    async (signal, context) => {
      const tsctl = start(supervised(`lock ${signal}`, `setsid ${worker()}; true`), context)
      await tsctl.workerPid
      tsctl.child.kill(signal)
      expect([await tsctl.code, await tsctl.isWorkerRunning()]).toEqual([255, false])
    },
  )

  test('leaves a daemon running after SIGTERM', async (context) => {
    const script = `(setsid ${worker()} &); echo detached; exec sleep 600`
    const tsctl = start(supervised('lock daemon', script), context)
    await Promise.all([tsctl.workerPid, tsctl.waitFor(/detached/)])
    tsctl.child.kill('SIGTERM')
    expect([await tsctl.code, await tsctl.isWorkerRunning()]).toEqual([255, true])
  })

  test('sends a signal only to a command that handles it', async (context) => {
    const script = `trap 'echo got $((n += 1))' HUP; ${worker()} & while kill -0 $!; do wait; done`
    const tsctl = start(supervised('env app', script), context)
    await tsctl.workerPid
    for (const count of [1, 2]) {
      tsctl.child.kill('SIGHUP')
      await tsctl.waitFor(new RegExp(`got ${count}`))
    }
    expect(await tsctl.isWorkerRunning()).toBe(true)
  })
})
