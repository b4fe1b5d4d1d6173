// Tests when attempts to connect share a DNS lookup, with a fake resolver on a manual clock.
import type { LookupFunction } from 'node:net'
import { expect, test } from 'vitest'
import { shareLookups } from '../../../../src/protocol/grpc/client/shared-lookup.js'
import { createManualClock } from '../../../support/clocks/manual-clock.js'

function setUp() {
  const clock = createManualClock()
  const lookups: { host: string; resolve(address: string): void }[] = []
  const lookup: LookupFunction = (host, _options, callback) => {
    lookups.push({ host, resolve: (address) => callback(null, address, 4) })
  }
  const shared = shareLookups({ lookup, clock, pendingLookups: new Map() })
  const results: unknown[] = []
  const attempt = (host: string) => shared(host, {}, (_error, address) => results.push(address))
  return { clock, lookups, results, attempt }
}

test('attempts share a prompt lookup', () => {
  const { clock, lookups, results, attempt } = setUp()
  attempt('a.test')
  attempt('a.test')
  lookups[0].resolve('127.0.0.1')
  clock.advance(1000)
  expect([lookups.length, results]).toEqual([1, ['127.0.0.1', '127.0.0.1']])
})

test('a second lookup serves the attempts that wait for a stuck one', () => {
  const { clock, lookups, results, attempt } = setUp()
  attempt('a.test')
  attempt('a.test')
  clock.advance(300)
  lookups[1].resolve('127.0.0.2')
  attempt('a.test')
  lookups[0].resolve('127.0.0.1')
  lookups[2].resolve('127.0.0.3')
  expect(results).toEqual(['127.0.0.2', '127.0.0.2', '127.0.0.3'])
})

test('a dead name gets two lookups, and the next endpoint precedes the second', () => {
  const { clock, lookups, attempt } = setUp()
  attempt('dead.test')
  clock.advance(1000)
  attempt('dead.test')
  clock.advance(250)
  attempt('localhost')
  attempt('dead.test')
  clock.advance(5000)
  expect(lookups.map(({ host }) => host)).toEqual(['dead.test', 'localhost', 'dead.test'])
})
