// These tests check what a write replaces after the user has chosen to overwrite a key.
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { type EditedCluster, startEditedCluster } from '../../edited-cluster.js'

let cluster: EditedCluster
beforeAll(async () => {
  cluster = await startEditedCluster()
})
afterAll(() => cluster[Symbol.asyncDispose]())
beforeEach(async () => {
  await cluster.put('/k', 'previewed')
})

const planOverwrite = () =>
  cluster.ui.call('plan', { what: 'put', key: '/k', value: 'mine', revision: 'any' })

test('replaces a later value, keeps its lease, and is undone to that value', async () => {
  const { id } = await planOverwrite()
  await cluster.run('put', '/k', 'later', '--lease', await cluster.grantLease())
  const result = await cluster.ui.call('write', { plan: id })
  expect(result).toMatchObject({ writtenCount: 1, skippedKeys: [] })
  expect(await cluster.contents()).toEqual({ '/k': 'mine (leased)' })
  const undo = await cluster.ui.call('plan', { what: 'undo', write: result.id })
  expect(undo.items.map(({ summary }) => summary)).toEqual(['mine → later'])
  await cluster.paste(undo.command)
  expect(await cluster.contents()).toEqual({ '/k': 'later (leased)' })
})

test('does not recreate a key that was deleted after the preview', async () => {
  const { id } = await planOverwrite()
  await cluster.delete('/k')
  await expect(cluster.ui.call('write', { plan: id })).rejects.toThrow('has deleted this key')
  expect(await cluster.contents()).toEqual({})
})
