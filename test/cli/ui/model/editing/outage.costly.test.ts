// These tests check that a change that an outage has interrupted can be finished afterward.
import { expect, test } from 'vitest'
import { eventually } from '../../../../support/servers/cluster.js'
import { startWebUiServer } from '../../../../support/servers/web-ui-server.js'
import { type EditedCluster, shortTimeouts, startEditedCluster } from '../../edited-cluster.js'
import { setUpRestrictedUser } from '../../live-fixture.js'

const waitForReconnection = ({ ui }: EditedCluster) =>
  eventually('the UI has reconnected', () =>
    ui.call('plan', { what: 'put', key: '/probe', value: '', revision: 0 }).catch(() => undefined),
  )

test('a restore during which the server stops is finished later, and undone as a whole', async () => {
  await using cluster = await startEditedCluster(shortTimeouts, 'disk')
  const { ui, server, proxy } = cluster
  const countKeys = async () => Object.keys(await cluster.contents()).length
  await cluster.loseKeys('/app/', 3000)
  const plan = await ui.call('plan', { what: 'undelete', prefix: '/app/', keys: undefined })
  // Some of these transactions are confirmed, and the response to the last one is lost.
  let commitCount = 0
  let stopped: Promise<void> | undefined
  server.server.service.store.onChange(() => {
    if (++commitCount !== 10) return
    proxy.refuse()
    stopped = Promise.resolve().then(server.stop)
  })
  await expect(ui.call('write', { plan: plan.id })).rejects.toThrow(
    /stopped after at least [\d,]+ of 3,000 keys/,
  )
  await ui.waitForOutput(/undo: .*rollback/)
  await stopped
  await server.restart()
  expect(await countKeys()).toBeLessThan(3000)
  proxy.resume()
  await waitForReconnection(cluster)
  const [partial] = await ui.call('writes', {})
  const partialUndo = await ui.call('plan', { what: 'undo', write: partial.id })
  expect(partialUndo.deletedCount).toBe(await countKeys())
  expect(partialUndo.notes.join()).toContain('the equivalent command omits')
  const result = await ui.call('write', { plan: plan.id })
  expect(result).toMatchObject({ writtenCount: 3000, skippedKeys: [] })
  expect(await countKeys()).toBe(3000)
  expect((await ui.call('start', {})).writes).toEqual([result])
  const undo = await ui.call('plan', { what: 'undo', write: result.id })
  await ui.call('write', { plan: undo.id })
  expect(await countKeys()).toBe(0)
})

test('a UI whose first login meets an outage logs in afterward', async () => {
  await using cluster = await startEditedCluster()
  const { server, proxy } = cluster
  const { userEnv } = await setUpRestrictedUser(server.endpoint, ['/app/ --prefix'])
  proxy.refuse()
  const env = { ...userEnv, ...shortTimeouts, ETCDCTL_ENDPOINTS: `127.0.0.1:${proxy.port}` }
  await using ui = await startWebUiServer(['ui'], env)
  await expect(ui.call('start', {})).rejects.toMatchObject({ status: 502 })
  proxy.resume()
  expect((await ui.call('start', {})).prefix).toBe('/app/')
})

test('a key whose lease has ended since the preview is skipped for that reason', async () => {
  await using cluster = await startEditedCluster()
  const { ui } = cluster
  const lease = await cluster.grantLease()
  await cluster.run('put', '/k', 'v', '--lease', lease)
  const deletion = await ui.call('plan', { what: 'delete', key: '/k' })
  const written = await ui.call('write', { plan: deletion.id })
  const undo = await ui.call('plan', { what: 'undo', write: written.id })
  await cluster.run('lease', 'revoke', lease)
  const { skippedKeys } = await ui.call('write', { plan: undo.id })
  expect(skippedKeys).toEqual([{ key: '/k', reason: 'leaseEnded' }])
  expect(await ui.call('writes', {})).toEqual([written])
})
