// What a person at a terminal is told where there is nothing to see, and nobody else.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { type Embedded, startEmbedded } from '../../support/embedded.js'
import { runWithFastPath } from '../fast-path/run.js'
import { liveRun } from './live-run.js'
import { run } from './run.js'

let server: Embedded
let env: Record<string, string>
beforeAll(async () => {
  server = await startEmbedded({ storage: 'memory' })
  env = { ETCDCTL_ENDPOINTS: server.endpoint }
})
afterAll(() => server[Symbol.asyncDispose]())

test('a get that finds nothing says so to a person alone', async () => {
  const terminal = { columns: 80 }
  const get = (words: string[], around: object) =>
    run(['get', ...words], { env, connection: 'real', ...around })
  const [one, range] = ['there is no key "none"\n', 'no keys in the range from "none/"\n']
  expect(await get(['none'], { terminal })).toMatchObject({ code: 0, stderr: one })
  expect((await get(['none/', '--prefix'], { terminal })).stderr).toBe(range)
  expect((await get(['none'], {})).stderr).toBe('')
  expect((await get(['none'], { terminal, program: 'etcdctl' })).stderr).toBe('')
  expect((await get(['none', '-w', 'json'], { terminal })).stderr).toBe('')
  // Without the tool nobody could say it.
  expect((await runWithFastPath(['get', 'none'], { env })).usedFullCli).toBe(false)
  expect((await runWithFastPath(['get', 'none'], { env, isInteractive: true })).usedFullCli).toBe(
    true,
  )
})

test('watch, lock and elect say that they wait', async () => {
  const isTerminal = { isTerminal: true }
  const watching = liveRun(['watch', 'w', '--time', '--count', '1'], env, isTerminal)
  await watching.shows(/^waiting for changes; press Ctrl-C to cancel\n$/)
  await run(['put', 'w', '1'], { env, connection: 'real' })
  expect(await watching.code).toBe(0)
  expect(watching.stdout()).toMatch(/^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d PUT\nw\n1\n$/)
  for (const words of [
    ['lock', 'l'],
    ['elect', 'e', 'me'],
  ]) {
    const first = liveRun(words, env)
    await first.shows(/\//)
    const second = liveRun(words, env, isTerminal)
    await second.shows(/waiting.*; press Ctrl-C to cancel\n/)
    first.interrupt()
    await second.shows(/\//)
    second.interrupt()
    await Promise.all([first.code, second.code])
  }
})

test('times of a watch are in the formats of rows, and in no message of etcd', async () => {
  const words = ['watch', 'w', '--rev=1', '--count=1', '--time', '-w']
  const { stdout } = await run([...words, 'jsonl'], { env, connection: 'real' })
  expect(JSON.parse(`${stdout}`)).toMatchObject({ event: 'PUT', time: expect.stringMatching(/Z$/) })
  const refused = await run([...words, 'json'], { env, connection: 'real' })
  expect([refused.code, refused.stderr]).toEqual([128, expect.stringContaining('-w jsonl has')])
})
