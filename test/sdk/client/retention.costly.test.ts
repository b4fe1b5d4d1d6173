// Tests that a long-lived client keeps nothing of a lost lock or an aborted watch.
import { once } from 'node:events'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { expect, test } from 'vitest'
import { Etcd } from '../../../src/sdk/client/client.js'
import { connected } from '../../support/clients/connecting.js'
import { startCuttingProxy } from '../../support/network/cutting-proxy.js'
import { eventually } from '../../support/servers/cluster.js'
import { startEmbedded } from '../../support/servers/embedded.js'

setFlagsFromString('--expose-gc')
const collectGarbage = runInNewContext('gc')

const isCollected = (reference) =>
  eventually('the object is collected', async () => {
    collectGarbage()
    return reference.deref() === undefined || undefined
  })

test('a lost lock is forgotten without release()', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  await using etcd = new Etcd({ endpoints: server.endpoint, timeout: '60s' })
  async function loseLock() {
    const { key, lost } = await etcd.lock('job')
    await Promise.all([once(lost, 'abort'), etcd.delete(key)])
    return new WeakRef(lost)
  }
  expect(await isCollected(await loseLock())).toBe(true)
})

test('a watch that is aborted during an outage is forgotten while another one waits', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const proxy = await startCuttingProxy({ target: { host: '127.0.0.1', port: server.port } })
  await using connection = await connected(`127.0.0.1:${proxy.port}`)
  const start = (key, signal) => connection.watch({ key }, { signal })[Symbol.asyncIterator]()
  const loaded = start(Buffer.from('a'))
  await loaded.next()
  await proxy[Symbol.asyncDispose]()
  loaded.next().catch(() => {})
  await eventually('the outage', async () => connection.lastConnectError)
  async function abortWatch() {
    const key = Buffer.alloc(1)
    await start(key, AbortSignal.timeout(100)).next()
    return new WeakRef(key)
  }
  expect(await isCollected(await abortWatch())).toBe(true)
})
