// Tests a watch whose command has a backlog when --timeout, a signal or a failure ends it.
import { readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { beforeEach, expect, onTestFinished, test } from 'vitest'
import { connect } from '../../../../src/connection/connect.js'
import { type Clock, systemClock } from '../../../../src/platform/time/clock.js'
import { liveRun } from '../../../support/cli/live-run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { testDir } from '../../../support/disks/test-dirs.js'
import { eventually } from '../../../support/servers/cluster.js'
import { startEmbedded } from '../../../support/servers/embedded.js'

let env: Record<string, string>
let dir = ''

const timeoutMs = 1_234_567

const tsctl = createTsctl(() => ({ env }))
const file = (name: string): string => path.join(dir, name)

/** The revisions are 2 for q/1, 3 for q/2 and q/3, and 4 for q/4. */
beforeEach(async () => {
  const server = await startEmbedded({ storage: 'memory' })
  onTestFinished(() => server[Symbol.asyncDispose]())
  env = { ETCDCTL_ENDPOINTS: server.endpoint, PATH: process.env.PATH ?? '' }
  dir = testDir()
  await tsctl('put q/1 v')
  await tsctl("txn '--then=put q/2 v' '--then=put q/3 v'")
  await tsctl('put q/4 v')
})

/** It logs each key. For the key in $1, it waits for the file `code`, and exits with its text. */
const script = `cd "$0"; trap 'exit 0' TERM; echo $ETCD_WATCH_KEY | tr -d '"' >> log
  [ $ETCD_WATCH_KEY = "\\"$1\\"" ] || exit 0
  until [ -s code ]; do sleep 0.02; done; exit $(cat code)`

const readLog = async (): Promise<string[]> => `${await readFile(file('log'))}`.trim().split('\n')

/** Starts a watch, and returns once its command is running for `key`. */
async function runUntil(key: string, flags: readonly string[]) {
  for (const name of ['log', 'code']) await writeFile(file(name), '')
  // The time stands still, so that a slow machine does not look like an outage.
  const clock: Clock = Object.create(systemClock)
  let expire = (): void => {}
  clock.now = () => 0
  clock.after = (ms, callback) => {
    if (ms === timeoutMs) expire = callback
    return systemClock.after(ms, callback)
  }
  let signal: AbortSignal | undefined
  async function connectAndObserve(...args: Parameters<typeof connect>) {
    const connection = await connect(...args)
    const { kv } = connection
    const range: typeof kv.range = (request, options) => {
      signal = options?.signal
      return kv.range(request, options)
    }
    return Object.create(connection, {
      kv: { value: Object.create(kv, { range: { value: range } }) },
    })
  }
  const line = ['watch', 'q/', '--prefix', `--timeout=${timeoutMs}ms`, ...flags]
  const options = { clock, connect: connectAndObserve }
  const watch = liveRun([...line, '--', 'sh', '-c', script, dir, key], env, options)
  await eventually('the command runs', async () => (await readLog()).includes(key) || undefined)
  async function finish(code: number): Promise<number> {
    await writeFile(file('code'), `${code}`)
    return watch.code
  }
  const ends = {
    failure: () => finish(1),
    signal() {
      watch.interrupt('SIGTERM')
      return watch.code
    },
    async timeout() {
      expire()
      // The read that confirms the end of the time has the signal that ends the watch.
      await eventually('the time has ended', async () => signal?.aborted || undefined)
      return finish(0)
    },
  }
  return { watch, ...ends }
}

const state = (): string[] => ['--state', file('state')]

/** Returns the first events that the next run prints. */
async function nextRun(count: number): Promise<string> {
  const line = ['watch', 'q/', '--prefix', '--initial', ...state(), `--count=${count}`]
  const watch = liveRun([...line, '--columns=key,value'], env)
  expect(await watch.code).toBe(0)
  return watch.stdout().trim().split(/\s+/).join(' ')
}

test.each([
  ['q/2', ['--rev=1'], 5, ['q/1', 'q/2']],
  ['q/2', ['--rev=1', '--count=4'], 5, ['q/1', 'q/2']],
  ['q/2', ['--initial'], 5, ['q/1', 'q/2']],
  ['q/2', ['--rev=1', '--count=2'], 0, ['q/1', 'q/2']],
  ['q/2', ['--rev=1', '--where=key=q/2'], 0, ['q/2']],
  ['q/4', ['--rev=1'], 0, ['q/1', 'q/2', 'q/3', 'q/4']],
])('--timeout ends during %s with %j, and the code is %i', async (key, flags, code, log) => {
  const { timeout } = await runUntil(key, flags)
  expect([await timeout(), await readLog()]).toEqual([code, log])
})

test.each([
  [[], 5],
  [['--only=put'], 0],
  [['--where=key=q/4'], 0],
])('a deletion that arrives during the last command, with %j, gives %i', async (flags, code) => {
  const { timeout } = await runUntil('q/4', ['--rev=1', ...flags])
  await tsctl('del q/1')
  expect(await timeout()).toBe(code)
})

test.each([
  ['q/5', 5],
  ['other', 0],
])('a put of %s during the last command of a listing gives %i', async (key, code) => {
  const { timeout } = await runUntil('q/4', ['--initial'])
  await tsctl('put', key, 'v')
  expect(await timeout()).toBe(code)
})

test.each([
  ['timeout', [], 0, 'q/3 v'],
  ['timeout', ['--where=key!=q/1'], 0, 'q/3 v'],
  ['signal', [], 143, 'q/2 v'],
  ['failure', [], 1, 'q/2 v'],
] as const)('a run after a %s with %j continues', async (end, flags, code, next) => {
  await writeFile(file('state'), '1\n')
  const running = await runUntil('q/2', [...state(), ...flags])
  expect([await running[end](), await nextRun(1)]).toEqual([code, next])
})

test('the events that are left do not count for --count', async () => {
  await writeFile(file('state'), '1\n')
  const { watch, timeout } = await runUntil('q/2', [...state(), '--count=4'])
  expect(await timeout()).toBe(7)
  expect(watch.stderr()).toContain('only 2 of 4 changes')
})

test.each([
  ['timeout', 'q/3 v q/4 v'],
  ['signal', 'q/2 v q/3 v'],
  ['failure', 'q/1 v q/2 corrected'],
] as const)('a %s in the first batch of a listing is followed by %s', async (end, next) => {
  await (await runUntil('q/2', [...state(), '--initial']))[end]()
  await tsctl('put q/2 corrected')
  expect(await nextRun(2)).toBe(next)
})

test('the deletions before a renewed listing all run, and only once', async () => {
  await (await runUntil('q/4', [...state(), '--initial'])).failure()
  for (const key of ['q/1', 'q/2', 'q/3']) await tsctl('del', key)
  const { timeout } = await runUntil('q/1', [...state(), '--initial'])
  expect([await timeout(), await readLog()]).toEqual([0, ['q/1', 'q/2', 'q/3']])
  expect(await nextRun(1)).toBe('q/4 v')
})
