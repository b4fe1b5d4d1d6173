// Tests a watch whose reader has gone before it starts. It learns that as soon as it observes the
// reader, so a watch that does that too early exits with 0.
import { readFile, writeFile } from 'node:fs/promises'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { ReaderCheck } from '../../../../src/cli/commands/watch/reader.js'
import { WatchResponse } from '../../../../src/protocol/etcd/gen/rpc.js'
import { run } from '../../../support/cli/run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { createManualClock } from '../../../support/clocks/manual-clock.js'
import { suiteDir } from '../../../support/disks/test-dirs.js'
import { type EmbeddedServer, startEmbedded } from '../../../support/servers/embedded.js'

let server: EmbeddedServer
const dir = suiteDir()

const tsctl = createTsctl(() => ({ server }))

const withoutReader = { onReaderGone: (listener: () => void) => listener() }

const watch = (args: string, stdin = '') =>
  tsctl('watch', ...args.split(' ').map((it) => it.replace('DIR', dir)), {
    ...withoutReader,
    stdin,
  })

beforeAll(async () => {
  server = await startEmbedded({ storage: 'memory' })
  for (const state of ['new', 'running', 'done'])
    await tsctl('put /app/job', JSON.stringify({ state }))
  await tsctl('compaction 4')
  await writeFile(`${dir}/compacted`, '1\n')
  await writeFile(`${dir}/current`, '4\n')
})
afterAll(() => server.stop())

test.each([
  'idle',
  'idle --timeout 1h',
  'idle --rev 100',
  'idle --initial',
  'idle --state DIR/current',
  '/app/job --rev 4',
  '/app/job --rev 4 --only put',
  '/app/job --rev 4 --strict',
  '/app/job --initial --strict',
])('watch %s ends with its reader', async (args) => {
  expect(await watch(args)).toMatchObject({ code: 0, stderr: '' })
})

test.each([
  ['idle --count 1 --timeout 100ms', 7],
  ['idle --rev 2', 5],
  ['idle --rev 2 --only put', 5],
  ['idle --state DIR/compacted', 5],
  ['/app/ --strict', 1],
  ['/app/job --initial --where value.stat=done --timeout 1s --strict', 1],
])('watch %s still exits with %i', async (args, code) => {
  expect((await watch(args)).code).toBe(code)
})

test('a watch that ends with its reader still warns of a field that no value has', async () => {
  const { code, stderr } = await watch('/app/job --initial --where value.color=red')
  expect([code, stderr]).toEqual([0, expect.stringContaining('no value has the field value.color')])
})

test('watch -i still fails at the end of its input', async () => {
  expect((await watch('-i', 'watch idle\n')).code).toBe(3)
})

test('--count still waits for its events', async () => {
  const onReaderGone = () => expect.fail('the watch has observed its reader')
  const args = ['watch', '/app/job', '--initial', '--count=1']
  expect((await tsctl(args, { onReaderGone })).code).toBe(0)
})

test.each(['', ' --initial'])('a first run with --state%s saves its file', async (flag) => {
  const name = `first${flag.trim()}`
  expect((await watch(`idle --state DIR/${name}${flag}`)).code).toBe(0)
  expect(await readFile(`${dir}/${name}`, 'utf8')).toBe('4\n')
  expect(await readFile(`${dir}/.${name}.tsctl-origin`, 'utf8')).not.toBe('')
})

test('a watch that reaches no server still fails', async () => {
  const timeouts = ['--timeout=100ms', '--command-timeout=200ms']
  const args = ['watch', 'k', ...timeouts, `--endpoints=unix://${dir}/none`]
  expect((await run(args, { connection: 'real', ...withoutReader })).code).toBe(2)
})

test.each([
  ['idle', 'event gone 50', true],
  ['running a command', 'event busy gone 5000', false],
  ['canceled while it ran a command', 'event busy gone 5000 event 1 canceled 5000', false],
  ['interrupted', 'event busy gone event 1 busy 5000', false],
  ['resumed after an interruption', 'event busy gone 5000 event 50', true],
  ['receiving events that it does not print', 'event gone 30 event 30', true],
  ['accepted at a revision that may be compacted', 'created gone 500 canceled 5000', false],
  ['accepted at a past revision', 'created gone 1000', true],
])('the reader leaves a watch that is %s', async (_state, steps, isClosed) => {
  const clock = createManualClock()
  const seen = { isClosed: false, leave() {} }
  const observeReader = (listener: (close: () => void) => void): void => {
    seen.leave = () => listener(() => (seen.isClosed = true))
  }
  const out = { plan: { conditions: [], columns: [] }, observeReader, reportOnRows() {} }
  using check = new ReaderCheck({ clock, out, isStrict: false } as never)
  for (const step of steps.split(' ')) {
    if (step === 'gone') seen.leave()
    else if (/^\d/.test(step)) await clock.advance(Number(step))
    else {
      check.suspend()
      const response = WatchResponse.fromPartial({ header: { revision: '4' }, [step]: true })
      if (step !== 'busy') check.resume(response, 2n)
    }
  }
  expect(seen.isClosed).toBe(isClosed)
})
