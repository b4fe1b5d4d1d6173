// Tests that a compaction ends `watch --initial` only if it may hide a deletion from the consumer.
import { readFile, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { liveRun } from '../../../support/cli/live-run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { testDir } from '../../../support/disks/test-dirs.js'
import { startCuttingProxy } from '../../../support/network/cutting-proxy.js'
import { type EmbeddedServer, startEmbedded } from '../../../support/servers/embedded.js'

let server: EmbeddedServer
let state = ''
let origin = ''
const tsctl = createTsctl(() => ({ server }))

beforeEach(async () => {
  const dir = testDir()
  state = path.join(dir, 'state')
  origin = path.join(dir, '.state.tsctl-origin')
  server = await startEmbedded({ storage: 'memory' })
  await apply('put a/1 x', 'put a/2 x')
})
afterEach(() => server[Symbol.asyncDispose]())

/** Each line is one transaction, such as `put a 1 + del b`. */
async function apply(...lines: string[]): Promise<void> {
  for (const line of lines)
    expect(await tsctl.summary('txn', ...line.split(' + ').map((it) => `--then=${it}`))).toMatch(
      /^0/,
    )
}

async function compactAfter(...lines: string[]): Promise<void> {
  await apply(...lines, 'put other 1')
  const revision = (await tsctl.summary('put other 2 --columns=revision')).slice('0 | '.length)
  expect(await tsctl.summary('compaction', revision)).toMatch(/^0/)
}

const start = (endpoint: string, ...flags: string[]) =>
  liveRun([`--endpoints=${endpoint}`, 'watch', 'a/', '--prefix', '--columns=event,key', ...flags])

async function describeRun(run: ReturnType<typeof start>): Promise<string> {
  const code = await run.code
  const events = run.stdout().replaceAll('PUT\t', '').replaceAll('DELETE\t', '-')
  return `${code} ${events.replaceAll('\n', ' ')}${run.stderr()}`.trim()
}

/** Returns the exit code, the events and standard error of one run. */
const watch = (count: number, ...flags: string[]) =>
  describeRun(start(server.endpoint, '--initial', `--state=${state}`, `--count=${count}`, ...flags))

const lost = /^5 reset .*--initial --only put\nError: changes after revision \d+ were compacted/

test('the count follows puts, creations and deletions over several compactions', async () => {
  expect(await watch(2)).toBe('0 a/1 a/2')
  await compactAfter('put a/2 y', 'put a/3 x', 'put a/4 x', 'del a/4')
  expect(await watch(2)).toBe('0 a/2 a/3')
  await apply('del a/1', 'put a/5 x + put a/6 x', 'put a/5 y')
  expect(await watch(4)).toBe('0 -a/1 a/5 a/6 a/5')
  await compactAfter('put a/7 x')
  expect(await watch(1)).toBe('0 a/7')
})

test.each([[['del a/1', 'put a/3 x']], [['del a/1', 'put a/1 x']]])(
  'after %j, every run fails and keeps the state',
  async (lines) => {
    await watch(2)
    const saved = await readFile(state, 'utf8')
    await compactAfter(...lines)
    expect([await watch(1), await watch(1)]).toEqual(Array(2).fill(expect.stringMatching(lost)))
    expect(await readFile(state, 'utf8')).toBe(saved)
  },
)

test('both remedies work, and the next compaction ends neither watch', async () => {
  await watch(2)
  await compactAfter('del a/1', 'put a/3 x')
  expect(await watch(1, '--only', 'put', '--strict')).toBe('0 a/3')
  await compactAfter('put a/4 x')
  expect(await watch(1)).toBe('0 a/4')
  await compactAfter('del a/2')
  expect(await watch(1)).toContain(`delete ${state}, and watch with --initial`)
  await rm(state)
  expect(await watch(2, '--strict')).toBe('0 a/3 a/4')
  await compactAfter('put a/5 x')
  expect(await watch(1)).toBe('0 a/5')
})

test('a key counts if the run that printed its creation has failed', async () => {
  await watch(2)
  await apply('put a/3 x')
  expect(await watch(1, '--', `${state}.missing`)).toMatch(/^1 a\/3 /)
  await compactAfter('del a/3', 'put a/4 x')
  expect(await watch(1)).toMatch(lost)
})

test('a creation that is repeated counts once', async () => {
  await watch(2)
  await apply('put a/3 x')
  await watch(1, '--', `${state}.missing`)
  expect(await watch(1)).toBe('0 a/3')
  await compactAfter('put a/4 x')
  expect(await watch(1)).toBe('0 a/4')
})

test.each([
  ['put a/3 x + del a/1', lost],
  ['put a/3 x + put a/4 x', /^0 a\/3$/],
])('a run has ended within `%s`', async (transaction, expected) => {
  await watch(2)
  await apply(transaction)
  expect(await watch(1)).toBe('0 a/3')
  await compactAfter()
  expect(await watch(1)).toMatch(expected)
})

test.each([
  ['fails after a compaction', false, lost],
  ['gets a count in its next run', true, /^0 a\/4$/],
])('a state file without a count %s', async (_name, runsBefore, expected) => {
  await watch(2)
  const { keyCounts: _keyCounts, ...released } = JSON.parse(await readFile(origin, 'utf8'))
  await writeFile(origin, JSON.stringify(released))
  await apply('put a/3 x')
  if (runsBefore) expect(await watch(1)).toBe('0 a/3')
  await compactAfter('put a/4 x')
  expect(await watch(1)).toMatch(expected)
})

test('--only delete has no count, because it receives no puts', async () => {
  await watch(2)
  await compactAfter('put a/3 x', 'del a/3')
  expect(await watch(1, '--only=delete')).toMatch(
    /^5 reset .* with --initial and without --only.*\nError/,
  )
})

test('--state alone gets the same error', async () => {
  await watch(2)
  await compactAfter('put a/3 x')
  expect(await describeRun(start(server.endpoint, `--state=${state}`))).toMatch(lost)
})

test.each([
  ['put a/2 y', /^0 a\/1 a\/2 a\/3 a\/2\b/],
  ['del a/3', /^5 a\/1 a\/2 a\/3 .*were compacted/s],
])('a running watch without --state misses `%s`', async (line, expected) => {
  await using proxy = await startCuttingProxy({ target: { host: '127.0.0.1', port: server.port } })
  const run = start(`127.0.0.1:${proxy.port}`, '--initial', '--count=4')
  await run.waitForOutput(/a\/2/)
  await apply('put a/3 x')
  await run.waitForOutput(/a\/3/)
  proxy.refuse()
  await compactAfter(line)
  proxy.resume()
  expect(await describeRun(run)).toMatch(expected)
})
