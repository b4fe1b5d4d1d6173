// Tests when credentials are renewed, on a clock that the test advances.

import { expect, test } from 'vitest'
import { CredentialCache } from '../../../src/data/s3/credential-cache.js'
import { BucketError } from '../../../src/data/s3/errors.js'
import { noSecret } from '../../../src/platform/secret.js'
import { createManualClock } from '../../support/clocks/manual-clock.js'

const minuteMs = 60_000

/** The source hands out the keys "1", "2" and so on, each for an hour. */
function setUp() {
  const clock = createManualClock()
  const source = { count: 0, isDown: false }
  const fetch = async () => {
    if (source.isDown) throw new BucketError('down', { code: 'EACCES' })
    const expiration = new Date(clock.wall() + 60 * minuteMs)
    return { accessKeyId: String(++source.count), secretAccessKey: noSecret, expiration }
  }
  const cache = new CredentialCache({ kind: 'service', fetch }, clock)
  const keyAfter = async (minutes: number): Promise<string> => {
    clock.advance(minutes * minuteMs)
    return (await cache.get()).accessKeyId
  }
  return { source, cache, keyAfter }
}

test('credentials are fetched once, and again five minutes before they expire', async () => {
  const { keyAfter } = setUp()
  expect(await Promise.all([keyAfter(0), keyAfter(0)])).toEqual(['1', '1'])
  expect([await keyAfter(54), await keyAfter(1), await keyAfter(1)]).toEqual(['1', '2', '2'])
})

test('credentials that a server has rejected are renewed at once', async () => {
  const { cache, keyAfter } = setUp()
  await keyAfter(0)
  cache.invalidate()
  expect(await keyAfter(0)).toBe('2')
})

test('a failing source is fatal at first, and later transient once the keys expire', async () => {
  const { source, keyAfter } = setUp()
  source.isDown = true
  await expect(keyAfter(0)).rejects.toMatchObject({ isTransient: false })
  source.isDown = false
  await keyAfter(0)
  source.isDown = true
  expect(await keyAfter(59)).toBe('1')
  await expect(keyAfter(1)).rejects.toMatchObject({ isTransient: true, message: 'down' })
  source.isDown = false
  expect(await keyAfter(0)).toBe('2')
})
