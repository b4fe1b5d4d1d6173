// These tests send both runtimes every signal that a process can catch.
import { constants } from 'node:os'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { RangeResponse } from '../../../src/protocol/etcd/gen/rpc.js'
import { serve } from '../../support/grpc/harness.js'
import { repetitions } from '../../support/runner/repetitions.js'
import { withMember } from '../../support/servers/cluster.js'
import { type EmbeddedServer, startEmbedded } from '../../support/servers/embedded.js'
import {
  needsExecutable,
  needsLinuxShell,
  onEachRuntime,
  type Runtime,
  startScript,
} from './runtimes.js'

let server: EmbeddedServer
beforeAll(async () => {
  server = await startEmbedded({ storage: 'memory' })
})
afterAll(() => server.stop())

const notCatchable = ['SIGKILL', 'SIGSTOP']
const aliases = ['SIGIOT', 'SIGPOLL']
const allSignals = (Object.keys(constants.signals) as NodeJS.Signals[]).filter(
  (signal) => ![...notCatchable, ...aliases, 'SIGPWR'].includes(signal),
)

const signals = repetitions<readonly NodeJS.Signals[]>({
  always: ['SIGHUP', 'SIGUSR1', 'SIGUSR2', 'SIGTERM'],
  all: allSignals,
})

/** The system discards the signals that stop a process, because no shell could resume this one. */
const ignoredSignals = [
  ...['SIGCHLD', 'SIGCONT', 'SIGURG', 'SIGWINCH', 'SIGTSTP', 'SIGTTIN', 'SIGTTOU'],
  ...['SIGHUP', 'SIGPIPE', 'SIGUSR1', 'SIGUSR2', 'SIGXFSZ'],
]

type Script = ReturnType<typeof startScript>

/** A command that is waiting, and a function that lets it finish. */
type Waiting = Promise<{ script: Script; finish(): unknown }>

async function startGet(runtime: Runtime, flags: string): Waiting {
  const [received, released] = [newEvent(), newEvent()]
  const handle = async () => {
    received.emit()
    await released.emitted
    return RangeResponse.encode(RangeResponse.fromPartial({})).finish()
  }
  const { port } = await serve({ '/etcdserverpb.KV/Range': { kind: 'unary', handle } })
  const line = `exec tsctl get k ${flags} --endpoints=127.0.0.1:${port} --command-timeout=10s`
  const script = startScript(runtime, line)
  await received.emitted
  return { script, finish: released.emit }
}

function newEvent() {
  let emit = (): void => undefined
  const emitted = new Promise<void>((resolve) => {
    emit = resolve
  })
  return { emit, emitted }
}

async function startServer(runtime: Runtime): Waiting {
  const flags = '--listen-peer-urls= --listen-client-urls=http://127.0.0.1:0'
  const script = startScript(runtime, `exec tsctl server ${flags}`)
  await script.waitForOutput('\n')
  const endpoint = script.output.stdout.trim().split(' ').at(-1) ?? ''
  const finish = async () => {
    await withMember({ endpoint }, ({ kv }) => kv.put({ key: Buffer.from('k') }))
    script.child.kill('SIGTERM')
  }
  return { script, finish }
}

let lockCount = 0

/** The job exits with 0 when the script's input ends, and with 9 after a forwarded signal. */
async function startLock(runtime: Runtime, launch = 'exec'): Waiting {
  const job =
    'trap "kill \\$!; exit 9" HUP INT QUIT TERM ALRM XCPU USR1 USR2; cat <&3 & echo started; wait'
  const lock = `tsctl lock ${lockCount++} --endpoints=${server.endpoint}`
  const script = startScript(runtime, `${launch} ${lock} -- sh -c '${job}' 3<&0`)
  await script.waitForOutput('started')
  return { script, finish: () => script.child.stdin.end() }
}

/** Returns the exit code, or the signal that has ended the process. */
const endAfter = (
  start: (runtime: Runtime) => Waiting,
  signal: NodeJS.Signals,
  isIgnored: boolean,
) =>
  onEachRuntime(async (runtime) => {
    const { script, finish } = await start(runtime)
    script.child.kill(signal)
    if (isIgnored) await finish()
    const end = await script.exited
    // Node opens its debugger after SIGUSR1 unless that is caught.
    expect(script.output.stderr).not.toContain('Debugger')
    return end
  })

describe.each(signals)('the built program, after %s', needsLinuxShell, (signal) => {
  const isIgnored = ignoredSignals.includes(signal)

  test.each(['', '--prefix'])('in get k %s', async (flags) => {
    const end = await endAfter((runtime) => startGet(runtime, flags), signal, isIgnored)
    expect(end).toBe(isIgnored ? 0 : signal)
  })

  test('in server', async () => {
    const isShutdown = isIgnored || signal === 'SIGINT' || signal === 'SIGTERM'
    expect(await endAfter(startServer, signal, isIgnored)).toBe(isShutdown ? 0 : signal)
  })

  test('in lock', async () => {
    const isForwarded = /^SIG(HUP|INT|QUIT|TERM|ALRM|XCPU|USR.)$/.test(signal)
    const end = await endAfter(startLock, signal, isIgnored && !isForwarded)
    expect(end).toBe(isForwarded ? 9 : isIgnored ? 0 : signal)
  })
})

// Bun needs this signal for its garbage collector.
test(
  'the built program ignores SIGPWR as the executable, like etcdctl',
  needsExecutable,
  async () => {
    const { script, finish } = await startGet('executable', '')
    script.child.kill('SIGPWR')
    finish()
    expect(await script.exited).toBe(0)
  },
)

describe('the built program, when its process group receives a hangup,', needsLinuxShell, () => {
  async function endAfterHangup(runtime: Runtime, launch: string) {
    const { script, finish } = await startLock(runtime, launch)
    process.kill(-Number(script.child.pid), 'SIGHUP')
    finish()
    return script.exited
  }

  test('lets a job finish under nohup as the executable', needsExecutable, async () => {
    expect(await endAfterHangup('executable', 'exec nohup')).toBe(0)
  })

  test('lets a job finish under setsid', async () => {
    const launch = 'trap : HUP; sh -c \'trap "" HUP; setsid --wait "$@"; exit\' sh'
    expect(await onEachRuntime((runtime) => endAfterHangup(runtime, launch))).toBe(0)
  })
})
