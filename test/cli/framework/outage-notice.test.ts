// Tests that a long-running command reports an outage and its end on standard error.
import { expect, test } from 'vitest'
import { reportOutages } from '../../../src/cli/framework/waiting-notice.js'
import type { RecoveredFailure } from '../../../src/connection/calls.js'
import { type Clock, systemClock } from '../../../src/platform/clock.js'
import { connected } from '../../connection/connecting.js'
import { startCuttingProxy } from '../../support/cutting-proxy.js'
import { startEmbedded } from '../../support/embedded.js'
import { createManualClock } from '../../support/manual-clock.js'
import { liveRun } from './live-run.js'

test('a single failure of a stream is not reported, but repeated ones are, once', () => {
  const clock = createManualClock()
  const lines: string[] = []
  const connection = {
    lastConnectError: undefined,
    lastStreamFailure: undefined as RecoveredFailure | undefined,
  }
  using _outages = reportOutages({ clock, warn: (line) => void lines.push(line) }, connection)
  const failFor = (seconds: number): void => {
    for (let count = 0; count < seconds; count++) {
      connection.lastStreamFailure = { error: new Error('no leader'), atMs: clock.now() }
      clock.advance(1000)
    }
    clock.advance(5000)
  }
  failFor(1)
  expect(lines).toEqual([])
  failFor(10)
  expect(lines).toEqual([
    'the cluster is unavailable, retrying: no leader\n',
    'reconnected to the cluster\n',
  ])
})

test('`watch` names the cause while it cannot reconnect, and continues afterwards', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  await using proxy = await startCuttingProxy({ target: { host: '127.0.0.1', port: server.port } })
  await using writer = await connected(server.endpoint)
  await writer.kv.put({ key: Buffer.from('k'), value: Buffer.from('before') })
  // Periodic checks run a hundred times as often.
  const clock: Clock = { ...systemClock, every: (ms, check) => systemClock.every(ms / 100, check) }
  const endpoint = `127.0.0.1:${proxy.port}`
  const args = ['watch', 'k', '--rev=1', '--count=2', `--endpoints=${endpoint}`]
  const run = liveRun(args, {}, { clock })
  await run.waitForOutput(/before/)
  proxy.refuse()
  await run.waitForOutput(/the cluster is unavailable, retrying: .+\n/)
  proxy.resume()
  await writer.kv.put({ key: Buffer.from('k'), value: Buffer.from('after') })
  expect(await run.code).toBe(0)
  expect(run.stdout()).toBe('PUT\nk\nbefore\nPUT\nk\nafter\n')
})
