// Tests the server's duration metrics with a manual clock.
import { expect, test } from 'vitest'
import { silentLog } from '../../../src/platform/log.js'
import { MemberStats } from '../../../src/server/metrics/member-stats.js'
import { Histogram, MetricsRegistry } from '../../../src/server/metrics/registry.js'
import { createManualClock } from '../../support/clocks/manual-clock.js'

test('the duration of an apply is the time since the previous one', () => {
  const clock = createManualClock()
  const stats = new MemberStats({ clock, log: silentLog }, 100)
  clock.advance(5_000) // Nothing is applied during this time.
  stats.startApplying()
  for (const [tookMs, isSuccess] of [
    [100, true],
    [101, true],
    [1, false],
  ] as const) {
    clock.advance(tookMs)
    expect(stats.recordApply('Put', isSuccess)).toBe(tookMs)
  }
  const metrics = new MetricsRegistry()
  const { success, failure } = stats.applyDurations.get('Put') ?? {}
  metrics.register({
    etcd_server_apply_duration_seconds: () => [
      [{ success: 'true' }, success ?? new Histogram([])],
      [{ success: 'false' }, failure ?? new Histogram([])],
    ],
  })
  const text = metrics.renderText()
  expect(text).toContain(
    'etcd_server_apply_duration_seconds_bucket{success="true",le="0.1024"} 2\n',
  )
  expect(text).toContain(
    'etcd_server_apply_duration_seconds_bucket{success="true",le="0.0512"} 0\n',
  )
  expect(text).toContain('etcd_server_apply_duration_seconds_sum{success="false"} 0.001\n')
})

test('the duration of a failed operation is recorded too', async () => {
  const clock = createManualClock()
  const stats = new MemberStats({ clock, log: silentLog }, 100)
  const failing = stats.timed(stats.databaseSaves, async () => {
    clock.advance(3_000)
    throw new Error('no room')
  })
  await expect(failing).rejects.toThrow('no room')
  expect([...stats.databaseSaves.samples({})].slice(-2)).toEqual([
    ['_sum', {}, 3],
    ['_count', {}, 1],
  ])
})
