// Tests what the commands that hold a lease print when it is unconfirmed after a jump of the clock.
import { expect, test } from 'vitest'
import { Etcd } from '../../../src/sdk/client/client.js'
import { liveRun } from '../../support/cli/live-run.js'
import { ignoreStalls } from '../../support/clocks/stalls.js'
import { useSteppedClock } from '../../support/clocks/stepped-clock.js'
import { startCuttingProxy } from '../../support/network/cutting-proxy.js'
import { eventually } from '../../support/servers/cluster.js'
import { startEmbedded } from '../../support/servers/embedded.js'

ignoreStalls()
const step = useSteppedClock()

const explanation = 'the machine slept or its clock was set forward, and etcd did not confirm'

test('lock, elect and put --while name the jump before they report the loss', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  await using proxy = await startCuttingProxy({ target: { host: '127.0.0.1', port: server.port } })
  await using etcd = new Etcd({ endpoints: server.endpoint, timeout: '60s' })
  const start = (...argv: string[]) => liveRun([`--endpoints=127.0.0.1:${proxy.port}`, ...argv])
  const job = [process.execPath, '-e', 'setInterval(() => {}, 1000)']
  const lock = start('lock', 'a')
  const elect = start('elect', 'b', 'me')
  const put = start('put', 'c', 'value', '--ttl', '600', '--while', '--', ...job)
  await Promise.all([lock.waitForOutput(/a\//), elect.waitForOutput(/b\//)])
  await eventually('the key', () => etcd.get('c'))
  proxy.stall()
  step(3_600_000)
  expect([await lock.code, await elect.code]).toEqual([1, 1])
  await put.waitForOutput(/writing it again/)
  proxy.cut()
  put.interrupt('SIGTERM')
  await put.code
  expect(lock.stderr()).toMatch(new RegExp(`${explanation}.*\nError: session expired\n$`))
  expect(elect.stderr()).toMatch(new RegExp(`${explanation}.*\nError: elect: session expired\n$`))
  expect(put.stderr()).toMatch(new RegExp(`${explanation}.*\n.*c could not be renewed`))
})
