// Tests how long a command that was asked to stop waits for a bucket, on a clock that the test
// advances.
import { expect, test } from 'vitest'
import { openBucket } from '../../../src/data/s3/bucket.js'
import { createManualClock } from '../../support/clocks/manual-clock.js'
import { madeUpKeys, testSettings } from '../../support/s3/test-settings.js'

type Server = (method: string) => Promise<number>

const never = new Promise<never>(() => {})
const content = Buffer.from('content')

/** Opens a bucket whose requests get the status with which `server` resolves. */
async function openWith(server: Server) {
  const clock = createManualClock()
  const stop = new AbortController()
  const methods: string[] = []
  async function handle({ method }: { method: string }) {
    methods.push(method)
    const statusCode = await server(method)
    return { response: { statusCode, headers: { etag: '"1"' }, body: Buffer.alloc(0) } }
  }
  const settings = await testSettings({ env: madeUpKeys, clock }, { endpoint: 'http://localhost' })
  const overrides = { requestHandler: { handle }, stopSignal: stop.signal }
  const bucket = openBucket('backups', { ...settings, ...overrides })
  // The SDK reads files for its first request. Later ones take no turn of the event loop.
  bucket.write('first', content).catch(() => {})
  while (methods.length === 0) await new Promise(setImmediate)
  async function advance(ms: number): Promise<void> {
    for (let elapsedMs = 0; elapsedMs < ms; elapsedMs += 100) {
      await new Promise(setImmediate)
      clock.advance(100)
    }
    await new Promise(setImmediate)
  }
  return { bucket, stop, methods, advance }
}

test.each<[string, Server]>([
  ['has not responded for 20 seconds', () => never],
  ['ECONNREFUSED', () => Promise.reject(new Error('connect ECONNREFUSED'))],
  ['503', async () => 503],
])('all requests end within 20 seconds of the stop: %s', async (reason, server) => {
  const { bucket, stop, methods, advance } = await openWith(server)
  const errors: Error[] = []
  stop.abort()
  void (async () => {
    for (const name of 'abcde') await bucket.write(name, content).catch((one) => errors.push(one))
  })()
  await advance(19_900)
  expect(errors.length).toBeLessThan(5)
  await advance(100)
  const error = { isTransient: true, message: expect.stringContaining(reason) }
  expect(errors).toMatchObject(Array(5).fill(error))
  const requestCount = methods.length
  await advance(60_000)
  expect(methods).toHaveLength(requestCount)
})

test.each([200, 403])('an upload may take any time while probes get a %i', async (status) => {
  let finish = (_status: number): void => {}
  const uploaded = new Promise<number>((resolve) => {
    finish = resolve
  })
  const { bucket, stop, advance } = await openWith(async (method) =>
    method === 'HEAD' ? status : uploaded,
  )
  stop.abort()
  const writing = expect(bucket.write('a', content)).resolves.toBeUndefined()
  await advance(120_000)
  finish(200)
  await writing
})

test('there is no probe and no deadline before the stop', async () => {
  const { bucket, stop, methods, advance } = await openWith(() => never)
  let error: unknown
  bucket.write('a', content).catch((cause) => {
    error = cause
  })
  await advance(60_000)
  expect([methods, error]).toEqual([['PUT', 'PUT'], undefined])
  stop.abort()
  await advance(20_000)
  expect(error).toMatchObject({ isTransient: true })
})
