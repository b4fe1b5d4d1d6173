// Tests that progress in either direction restarts the timeout, on a clock that the test advances.
import { Readable } from 'node:stream'
import { HttpRequest, HttpResponse } from '@smithy/core/protocols'
import { expect, test } from 'vitest'
import { withStallTimeout } from '../../../src/data/s3/stall-timeout.js'
import { createManualClock } from '../../support/clocks/manual-clock.js'

/** Uploads 1 MB to a server that pauses for `pauseMs` after each chunk that it reads or writes. */
async function transfer({ pauseMs }: { pauseMs: number }): Promise<string> {
  const clock = createManualClock()
  async function* respond() {
    for (const letter of 'stored') {
      await new Promise(setImmediate)
      clock.advance(pauseMs)
      yield Buffer.from(letter)
    }
  }
  async function handle({ body }: HttpRequest) {
    for await (const _ of body) {
      await new Promise(setImmediate)
      clock.advance(pauseMs)
    }
    return { response: new HttpResponse({ statusCode: 200, body: Readable.from(respond()) }) }
  }
  const request = new HttpRequest({ body: Buffer.alloc(2 ** 20) })
  const handler = withStallTimeout({ handle }, { clock, timeoutMs: 20_000 })
  return (await handler.handle(request)).response.body.toString()
}

test('a slow transfer may take many times the timeout', async () => {
  expect(await transfer({ pauseMs: 5000 })).toBe('stored')
})

test('a transfer fails if it pauses for the timeout', async () => {
  await expect(transfer({ pauseMs: 20_000 })).rejects.toThrow('the connection stalled')
})
