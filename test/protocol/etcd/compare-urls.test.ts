// Tests the comparison of peer URLs by their addresses, with a table in place of DNS.
import { expect, test } from 'vitest'
import { createUrlComparison } from '../../../src/protocol/etcd/compare-urls.js'
import { skippingClock } from '../../support/clocks/skipping-clock.js'

async function compare(left: string, right: string) {
  const clock = skippingClock()
  async function lookUp(host: string): Promise<string[]> {
    if (host === 'a' || (host === 'late' && clock.now() >= 3000)) return ['10.0.0.1']
    if (host === 'dual') return ['fd00::2', '10.0.0.2']
    throw new Error('no such host')
  }
  const urls = (text: string) => text.split(',').map((address) => `http://${address}`)
  return [await createUrlComparison({ clock, lookUp })(urls(left), urls(right)), clock.now()]
}

test.each([
  ['unknown:1', 'unknown:1', undefined, 0],
  ['a:1', '10.0.0.1:1', undefined, 0],
  ['a:1,dual:1', '10.0.0.2:1,10.0.0.1:1', undefined, 0],
  ['dual:1', '[fd00:0::02]:1', undefined, 0],
  ['late:1', 'a:1', undefined, 3000],
  ['a:1', '10.0.0.1:2', 'resolved urls: "http://10.0.0.1:1" != "http://10.0.0.1:2"', 0],
  [
    'a:1,10.0.0.1:1',
    'a:1,10.0.0.3:1',
    'resolved urls: "http://10.0.0.1:1" != "http://10.0.0.3:1"',
    0,
  ],
  ['localhost:1', '127.0.0.1:1', 'resolved urls: "http://localhost:1" != "http://127.0.0.1:1"', 0],
  ['unknown:1', 'a:1', 'failed to resolve "http://unknown:1" (no such host)', 30_000],
  ['unknown:1', 'localhost:1', 'failed to resolve "http://unknown:1" (no such host)', 0],
])('%s and %s', async (left, right, difference, waitedMs) => {
  expect(await compare(left, right)).toEqual([difference, waitedMs])
})
