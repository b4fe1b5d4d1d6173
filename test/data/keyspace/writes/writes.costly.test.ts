// Tests how writes are grouped, compared and kept in bounded memory, and how a watch notices that
// it is behind.
import { describe, expect, test } from 'vitest'
import { WriteCounter } from '../../../../src/data/keyspace/writes/write-counter.js'
import { delayMsMax, WriteWatch } from '../../../../src/data/keyspace/writes/write-watch.js'
import { prefixRange } from '../../../../src/protocol/etcd/key-range.js'
import { createManualClock } from '../../../support/clocks/manual-clock.js'
import { eventually, withMember } from '../../../support/servers/cluster.js'
import { startEmbedded } from '../../../support/servers/embedded.js'
import { change, grouping } from './sample-changes.js'

describe('the counter', () => {
  test.each([
    ['', 2, '/registry/pods/shop/a', '/registry/pods/'],
    ['', 1, '/registry/pods/shop/a', '/registry/'],
    ['', 2, '/jobs/17', '/jobs/'],
    ['', 2, 'flat', 'flat'],
    ['/jobs', 2, '/jobs/17', '/jobs/17'],
    ['/jobs', 2, '/jobs', '/jobs'],
    ['/registry/', 2, '/registry/pods/shop/a', '/registry/pods/shop/'],
  ])('below %j at depth %i counts %s for %s', (prefix, depth, key, expected) => {
    const counter = new WriteCounter(grouping(prefix, depth))
    counter.add(change(key, 'v'))
    expect(counter.take().get(expected)).toMatchObject({ writes: 1, bytes: key.length + 1 })
  })

  test.each([
    ['the same value', [change('k', 'a', 7), change('k', 'a', 8), change('k', 'b', 9)], 2, 1],
    ['no versions, as on kine', [change('k', 'a', 0), change('k', 'a', 0)], 2, 1],
    ['a lost event', [change('k', 'a', 7), change('k', 'a', 9)], 0, 0],
    ['a key that is created again', [change('k', 'a'), change('k'), change('k', 'a')], 3, 0],
  ])('compares values: %s', (_, changes, compared, unchanged) => {
    const counter = new WriteCounter(grouping())
    for (const each of changes) counter.add(each)
    expect(counter.take().get('k')).toMatchObject({ compared, unchanged })
  })

  test.each([
    ['new keys', [change('/a/1', 'xx'), change('/a/2', 'xx')], 12],
    ['a new key without a version, as on kine', [change('/a/1', 'xx', 0)], 6],
    ['rewrites', [change('/a/1', 'xx', 7), change('/a/1', 'yy', 8)], 0],
    ['a value that grows', [change('/a/1', 'x', 7), change('/a/1', 'xxxx', 8)], 3],
    ['a key that is deleted again', [change('/a/1', 'xx'), change('/a/1')], 0],
    ['a queue whose older keys are deleted', [change('/a/9', 'xx'), change('/a/1')], 0],
  ])('measures the growth of current keys: %s', (_, changes, growthBytes) => {
    const counter = new WriteCounter(grouping())
    for (const each of changes) counter.add(each)
    expect(counter.take().get('/a/')?.growthBytes).toBe(growthBytes)
  })

  test.each([
    ['most bytes', 'v'.repeat(5000), 100, '/a/one'],
    ['most writes', '', 0.75, '/a/one'],
    ['neither', '', 2, undefined],
  ])('finds a key with %s among many, across periods', (_, value, othersPerWrite, expected) => {
    const counter = new WriteCounter(grouping())
    const total = counter.take()
    for (let write = 0, other = 0; write < 40; write++) {
      for (; other < write * othersPerWrite; other++) counter.add(change(`/a/${other}`, 'value'))
      counter.add(change('/a/one', value))
      if (write % 7 === 4) total.addAll(counter.take())
    }
    expect(total.get('/a/')?.dominantKey?.key).toBe(expected)
  })

  test('keeps the heaviest of many prefixes, and exact totals', () => {
    const counter = new WriteCounter(grouping())
    for (let index = 0; index < 20_000; index++) {
      counter.add(change(`key${index}`, 'v'))
      if (index % 100 === 0) counter.add(change('z-often', ''))
      if (index === 5) counter.add(change('z-large', 'v'.repeat(10_000)))
    }
    const tally = counter.take()
    const { prefixes, others } = tally.heaviest('bytes', Number.POSITIVE_INFINITY)
    expect(prefixes.length).toBeLessThanOrEqual(2000)
    expect(prefixes.slice(0, 2)).toMatchObject([
      ['z-large', { writes: 1 }],
      ['z-often', { writes: 200 }],
    ])
    expect(prefixes.reduce((sum, [, { writes }]) => sum + writes, others.writes)).toBe(20_201)
    const { keys } = tally.heaviest('bytes', 0).others
    expect([tally.hasDropped, keys.isExact]).toEqual([true, false])
    expect(Math.abs(keys.count / 20_002 - 1)).toBeLessThan(0.1)
  })
})

test('a watch reports its delay, and starts again at the present if it is far behind', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  await withMember(server, async (connection) => {
    const clock = createManualClock()
    const watch = new WriteWatch(grouping(), [prefixRange(Buffer.alloc(0))], clock)
    await watch.watchOn(connection)
    const put = () => connection.kv.put({ key: Buffer.from('k') })
    const nextPeriod = () =>
      eventually('an event', async () => {
        const period = watch.take()
        return period.tally.get('k') && period
      })
    const receiveAfter = async (ms: number) => {
      watch.recordRevision(1000)
      clock.advance(ms)
      await put()
      return nextPeriod()
    }
    expect(await receiveAfter(3000)).toMatchObject({ delayMs: 3000, hasSkipped: false })
    expect((await receiveAfter(delayMsMax)).delayMs).toBeGreaterThan(delayMsMax)
    const later = await eventually('the new watch', async () => {
      await put()
      const period = watch.take()
      return period.tally.get('k') && period
    })
    expect(later).toMatchObject({ delayMs: 0, error: undefined })
    watch.close()
  })
})

test('a watch ends with its connection, instead of starting again', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const watch = new WriteWatch(grouping(), [prefixRange(Buffer.alloc(0))], createManualClock())
  await withMember(server, (connection) => watch.watchOn(connection))
  await server.stop()
  expect(watch.take()).toMatchObject({ hasSkipped: false, error: undefined })
})
