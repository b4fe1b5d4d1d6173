// Tests how `PasswordHasher` uses worker threads, and that a failing thread fails no login.
import { once } from 'node:events'
import { Worker } from 'node:worker_threads'
import { expect, onTestFinished, test, vi } from 'vitest'
import { systemRandom } from '../../../src/platform/random.js'
import {
  BcryptThread,
  idleTimeoutMs,
  retryDelayMs,
  startWorker,
} from '../../../src/storage/auth/bcrypt-thread.js'
import { PasswordHasher } from '../../../src/storage/auth/password.js'
import { captureLog } from '../../support/capture-log.js'
import { createManualClock } from '../../support/clocks/manual-clock.js'

// This vector is published with jBCrypt.
const password = 'abcdefghijklmnopqrstuvwxyz'
const hash = '$2a$08$aTsUwsyowQuzRrDqFflhgekJ8d9/7Z3GV3UcgvzQW3J5zMyrTvlz.'

/** Returns a hasher with one thread. `firstStart` replaces the start of its first worker. */
function setUp(firstStart = startWorker) {
  const clock = createManualClock()
  const warnings: string[] = []
  const workers: Worker[] = []
  const counts = { starts: 0, results: 0 }
  const thread = new BcryptThread({
    clock,
    log: captureLog((line) => warnings.push(line)),
    startWorker() {
      const worker = counts.starts++ === 0 ? firstStart() : startWorker()
      workers.push(worker.on('message', () => counts.results++))
      return worker
    },
  })
  onTestFinished(() => clock.advance(idleTimeoutMs))
  const hasher = new PasswordHasher(4, systemRandom, { threads: [thread] })
  const check = (...attempts: string[]) =>
    Promise.all(attempts.map((attempt) => hasher.matches(attempt, hash)))
  return { clock, warnings, workers, counts, hasher, check }
}

test('hashes that would wait go to one worker, which ends when it has been idle', async () => {
  const { clock, warnings, workers, counts, check } = setUp()
  expect(await check('wrong', password)).toEqual([false, true])
  clock.advance(idleTimeoutMs - 1)
  expect(await check(password, 'wrong')).toEqual([true, false])
  clock.advance(idleTimeoutMs - 1)
  expect(await check(password, password, 'wrong')).toEqual([true, true, false])
  expect(counts.starts).toBe(1)
  expect(counts.results).toBeGreaterThanOrEqual(3)

  clock.advance(idleTimeoutMs)
  await Promise.all(workers.map((worker) => once(worker, 'exit')))
  expect(await check('wrong', password)).toEqual([false, true])
  expect(counts.starts).toBe(2)
  expect(warnings).toEqual([])
})

test('neither a lone login nor hashes of the lowest cost start a worker', async () => {
  const { counts, hasher, check } = setUp()
  expect(await check(password)).toEqual([true])
  expect(await check(password)).toEqual([true])
  await Promise.all([hasher.hash('a'), hasher.hash('b'), hasher.hash('c')])
  expect(counts.starts).toBe(0)
})

test('a worker keeps the process alive only while it computes', async () => {
  const events: string[] = []
  const { check } = setUp(() => {
    const worker = startWorker().on('message', () => events.push('result'))
    for (const name of ['ref', 'unref'] as const)
      vi.spyOn(worker, name).mockImplementation(() => void events.push(name))
    return worker
  })
  await check(password, password)
  await check(password, password)
  expect(events).toEqual(['ref', 'result', 'unref', 'ref', 'result', 'unref'])
})

const workerOf = (source: string) => () => new Worker(source, { eval: true })

function failToStart(): Worker {
  throw new Error('EAGAIN')
}

test.each([
  ['cannot start', failToStart, 'EAGAIN'],
  ['throws', workerOf('throw new Error("out of memory")'), 'out of memory'],
  ['exits', workerOf('process.exit(3)'), 'the thread exited with code 3'],
])('if a worker %s, the event loop takes over for a while', async (_, start, cause) => {
  const { clock, warnings, counts, check } = setUp(start)
  expect(await check('wrong', password, password)).toEqual([false, true, true])
  expect(counts).toEqual({ starts: 1, results: 0 })
  expect(warnings).toEqual([expect.stringContaining(`error=${cause}`)])

  clock.advance(retryDelayMs)
  expect(await check('wrong', password)).toEqual([false, true])
  expect(counts).toEqual({ starts: 2, results: 1 })
})

test('a worker that died while it was idle is replaced', async () => {
  const { workers, counts, check } = setUp()
  await check(password, password)
  await Promise.all(workers.map((worker) => worker.terminate()))
  expect(await check('wrong', password)).toEqual([false, true])
  expect(counts).toEqual({ starts: 2, results: 2 })
})
