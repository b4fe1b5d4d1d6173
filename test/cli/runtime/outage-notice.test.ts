// Tests that a long-running command reports an outage and its end on standard error.
import { stripVTControlCharacters } from 'node:util'
import { expect, test } from 'vitest'
import { reportOutages } from '../../../src/cli/runtime/waiting-notice.js'
import type { RecoveredFailure } from '../../../src/connection/contracts/calls.js'
import { type Clock, systemClock } from '../../../src/platform/time/clock.js'
import {
  LeaseGrantResponse,
  RangeResponse,
  TxnResponse,
} from '../../../src/protocol/etcd/gen/rpc.js'
import { liveRun } from '../../support/cli/live-run.js'
import { connected } from '../../support/clients/connecting.js'
import { createManualClock } from '../../support/clocks/manual-clock.js'
import { startCuttingProxy } from '../../support/network/cutting-proxy.js'
import { freePorts } from '../../support/network/free-ports.js'
import { startEmbedded } from '../../support/servers/embedded.js'
import { respondInOrder, startFakeServer, status } from '../../support/servers/fake-server.js'

/** Runs periodic checks a hundred times as often. */
const fastClock: Clock = {
  ...systemClock,
  every: (ms, check) => systemClock.every(ms / 100, check),
}

test('brief failures of streams are not reported, but lasting ones are, once', () => {
  const clock = createManualClock()
  const lines: string[] = []
  const connection = {
    lastConnectError: undefined,
    lastStreamFailure: undefined as RecoveredFailure | undefined,
  }
  const record = (text: string): void => void lines.push(text)
  using _outages = reportOutages({ clock, warning: record, hint: record }, connection)
  const failFor = (seconds: number): void => {
    for (let count = 0; count < seconds; count++) {
      connection.lastStreamFailure = { error: new Error('no leader'), atMs: clock.now() }
      clock.advance(900)
    }
    clock.advance(5000)
  }
  failFor(1)
  failFor(2)
  expect(lines).toEqual([])
  failFor(10)
  expect(lines).toEqual([
    'the cluster is unavailable, retrying: no leader',
    'reconnected to the cluster',
  ])
})

test('each lasting cause of an outage is reported once', () => {
  const clock = createManualClock()
  const lines: string[] = []
  const connection = {
    lastConnectError: undefined as Error | undefined,
    lastStreamFailure: undefined,
  }
  const record = (text: string): void => void lines.push(text)
  using _outages = reportOutages({ clock, warning: record, hint: record }, connection)
  const failFor = (seconds: number, cause: string): void => {
    connection.lastConnectError = new Error(cause)
    clock.advance(seconds * 1000)
  }
  failFor(5, 'connection refused')
  failFor(1, 'connection reset')
  failFor(5, 'refuses the client certificate')
  failFor(5, 'connection refused')
  expect(lines).toEqual([
    'the cluster is unavailable, retrying: connection refused',
    'the cluster is unavailable, retrying: refuses the client certificate',
  ])
})

test('`watch` names the cause while it cannot reconnect, and continues afterwards', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  await using proxy = await startCuttingProxy({ target: { host: '127.0.0.1', port: server.port } })
  await using writer = await connected(server.endpoint)
  await writer.kv.put({ key: Buffer.from('k'), value: Buffer.from('before') })
  const endpoint = `127.0.0.1:${proxy.port}`
  const args = ['watch', 'k', '--rev=1', '--count=2', `--endpoints=${endpoint}`]
  const run = liveRun(args, {}, { clock: fastClock })
  await run.waitForOutput(/before/)
  proxy.refuse()
  await run.waitForOutput(/the cluster is unavailable, retrying: .+\n/)
  proxy.resume()
  await writer.kv.put({ key: Buffer.from('k'), value: Buffer.from('after') })
  expect(await run.code).toBe(0)
  expect(run.stdout()).toBe('PUT\nk\nbefore\nPUT\nk\nafter\n')
})

test('`snapshot save` names the cause while it waits, and saves afterwards', async () => {
  // A port that resets connections would be diagnosed, and the server could start in between.
  const [port] = await freePorts(1)
  const args = ['snapshot', 'save', '-', `--endpoints=127.0.0.1:${port}`]
  const run = liveRun(args, { ETCDCTL_COMMAND_TIMEOUT: '' }, { clock: fastClock })
  await run.waitForOutput(/^the cluster is unavailable, retrying: .+\n/)
  const config = { listenClientUrls: [`http://127.0.0.1:${port}`] }
  await using _server = await startEmbedded({ storage: 'memory', config })
  expect(await run.code).toBe(0)
  expect(run.stderr()).toContain('Snapshot saved at -')
})

test('`snapshot save` erases its progress line before it names the cause', async () => {
  const [port] = await freePorts(1)
  const args = ['snapshot', 'save', '-', `--endpoints=127.0.0.1:${port}`]
  const run = liveRun(args, { ETCDCTL_COMMAND_TIMEOUT: '' }, { clock: fastClock, isTerminal: true })
  await run.waitForOutput(/the cluster is unavailable/)
  run.interrupt()
  expect(await run.code).toBe(5)
  const erasedLines = run.stderr().split('\r\x1b[K').slice(1).map(stripVTControlCharacters)
  expect(erasedLines).toContainEqual(expect.stringMatching(/^Warning: the cluster is unavailable/))
})

test('`elect --listen` reports an outage', async () => {
  const [port] = await freePorts(1)
  const run = liveRun(
    ['elect', '-l', 'e', `--endpoints=127.0.0.1:${port}`],
    {},
    { clock: fastClock },
  )
  await run.waitForOutput(/the cluster is unavailable, retrying: .+\n/)
  run.interrupt()
  await run.code
})

test.each([
  ['lock', 'a'],
  ['elect', 'a', 'me'],
])('`%s` reports a rejected renewal and key check', async (...args) => {
  const deny = () => Promise.reject(status('permissionDenied', 'etcdserver: permission denied'))
  const range = { kvs: [{ key: Buffer.from('a/5'), create_revision: '2' }] }
  const grant = LeaseGrantResponse.fromPartial({ ID: '5', TTL: '60' })
  const joined = TxnResponse.fromPartial({
    header: { revision: '2' },
    succeeded: true,
    responses: [{ response_put: {} }, { response_range: range }],
  })
  await using server = await startFakeServer({
    unary: {
      'Lease/LeaseGrant': respondInOrder(LeaseGrantResponse.encode(grant).finish()),
      'KV/Txn': respondInOrder(TxnResponse.encode(joined).finish()),
      'KV/Range': respondInOrder(RangeResponse.encode(RangeResponse.fromPartial(range)).finish()),
      'KV/DeleteRange': respondInOrder(),
    },
    streams: { 'Lease/LeaseKeepAlive': deny, 'Watch/Watch': deny },
  })
  const run = liveRun([...args, `--endpoints=${server.endpoint}`])
  await run.waitForOutput(
    /cannot renew the lease \(.*\), retrying: etcdserver: permission denied\n/,
  )
  await run.waitForOutput(
    /key still exists \(a loss of .* may go unnoticed\), retrying: .*denied\n/,
  )
  run.interrupt()
  await run.code
})
