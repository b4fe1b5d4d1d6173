// These tests check what a restore includes, and that its equivalent command does the same.
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { describeReadOnlyRestore } from '../../../../../src/cli/ui/model/editing/read-only.js'
import { equivalentCommand } from '../../../../../src/cli/ui/model/equivalent-command.js'
import {
  keepChoice,
  restoreSelected,
  restoreSince,
} from '../../../../../src/cli/ui/model/history/deleted-view.js'
import type { ChangeIntent, OptionalKind } from '../../../../../src/cli/ui/model/protocol.js'
import { testDir } from '../../../../support/disks/test-dirs.js'
import { startWebUiServer } from '../../../../support/servers/web-ui-server.js'
import { type EditedCluster, startEditedCluster } from '../../edited-cluster.js'

let cluster: EditedCluster
beforeAll(async () => {
  cluster = await startEditedCluster()
})
afterAll(() => cluster[Symbol.asyncDispose]())
beforeEach(async () => {
  await cluster.clear()
  await cluster.run('compact', String(cluster.revision()))
})

async function write(intent: ChangeIntent) {
  const plan = await cluster.ui.call('plan', intent)
  return { plan, result: await cluster.ui.call('write', { plan: plan.id }) }
}

/** Writes a change, undoes it and pastes its command. Returns the keys, which must be the same. */
async function writeBothWays(intent: ChangeIntent): Promise<Record<string, string>> {
  const before = await cluster.contents()
  const { plan, result } = await write(intent)
  const after = await cluster.contents()
  await write({ what: 'undo', write: result.id })
  expect(await cluster.contents()).toEqual(before)
  await cluster.paste(plan.command)
  expect(await cluster.contents(), plan.command).toEqual(after)
  return after
}

test.each<[OptionalKind[], Record<string, string>]>([
  [[], { '/app/added': 'new', '/app/leased': 'new (leased)', '/app/lock': 'new (leased)' }],
  [['added'], { '/app/leased': 'new (leased)', '/app/lock': 'new (leased)' }],
  [['leased'], { '/app/added': 'new', '/app/leased': 'old', '/app/lock': 'new (leased)' }],
  [['added', 'leased'], { '/app/leased': 'old' }],
])('a restore that includes %j does what its command does', async (include, expected) => {
  const lease = await cluster.grantLease()
  for (const key of ['/app', '/app/a', '/app/leased']) await cluster.put(key, 'old')
  const at = String(cluster.revision())
  for (const key of ['/app', '/app/a', '/app/added']) await cluster.put(key, 'new')
  for (const key of ['/app/leased', '/app/lock'])
    await cluster.run('put', key, 'new', '--lease', lease)
  const intent = { what: 'restore', key: undefined, prefix: '/app/', at, include } as const
  expect((await cluster.ui.call('plan', intent)).restore?.options).toEqual([
    { kind: 'added', count: 2, firstKeys: ['/app/added', '/app/lock'] },
    { kind: 'leased', count: 2, firstKeys: ['/app/leased', '/app/lock'] },
  ])
  expect(await writeBothWays(intent)).toEqual({ '/app': 'new', '/app/a': 'old', ...expected })
})

test('a key that has only gained or lost a lease is restored with the leased keys', async () => {
  const lease = await cluster.grantLease()
  await cluster.put('/app/gained', 'v')
  await cluster.run('put', '/app/lost', 'v', '--lease', lease)
  const at = String(cluster.revision())
  await cluster.run('put', '/app/gained', 'v', '--lease', lease)
  await cluster.put('/app/lost', 'v')
  const intent = { what: 'restore', key: undefined, prefix: '/app/', at, include: [] } as const
  expect(await cluster.ui.call('plan', intent)).toMatchObject({
    items: [],
    restore: { options: [{ kind: 'leased', count: 2 }] },
  })
  expect(await writeBothWays({ ...intent, include: ['leased'] })).toEqual({
    '/app/gained': 'v',
    '/app/lost': 'v (leased)',
  })
})

test('restores a changed or deleted key onto its lease, unless that has ended', async () => {
  const lease = await cluster.grantLease()
  await cluster.run('put', '/k', 'old', '--lease', lease)
  const at = String(cluster.revision())
  await cluster.run('put', '/k', 'new', '--lease', lease)
  const include: OptionalKind[] = ['leased']
  const restore = { what: 'restore', key: '/k', prefix: '', at, include } as const
  expect(await writeBothWays(restore)).toEqual({ '/k': 'old (leased)' })
  await cluster.delete('/k')
  expect(await writeBothWays({ what: 'undelete', prefix: '/', keys: ['/k'], include })).toEqual({
    '/k': 'old (leased)',
  })
  await cluster.run('lease', 'revoke', lease)
  const notes = [expect.stringContaining('its lease has ended')]
  expect(await cluster.ui.call('plan', restore)).toMatchObject({ items: [], notes })
})

const similarKeys = ['/a', '/a/', '/a//', '/a//b', '/a/b']

test.each(similarKeys)('the command that restores %s leaves similar keys alone', async (key) => {
  for (const each of similarKeys) await cluster.put(each, 'old')
  const at = String(cluster.revision())
  for (const each of similarKeys) await cluster.put(each, 'new')
  const restored = await writeBothWays({ what: 'restore', key, prefix: '', at })
  expect(similarKeys.filter((each) => restored[each] === 'old')).toEqual([key])
  await cluster.clear()
  expect(await writeBothWays({ what: 'undelete', prefix: '/', keys: [key] })).toEqual({
    [key]: 'old',
  })
})

test('a key that has only moved to another lease is not listed', async () => {
  await cluster.run('put', '/app/k', 'v', '--lease', await cluster.grantLease())
  const at = String(cluster.revision())
  await cluster.run('put', '/app/k', 'v', '--lease', await cluster.grantLease())
  const plan = await cluster.ui.call('plan', { what: 'restore', key: undefined, prefix: '', at })
  expect(plan).toMatchObject({ items: [], restore: { options: [] } })
})

test.each([
  [undefined, { '/app/a': 'v', '/app/b': 'v' }],
  [new Set(['/app/b']), { '/app/b': 'v' }],
])('the selection %o offers the leased keys of its deletion', async (choice, selected) => {
  const lease = await cluster.grantLease()
  await cluster.run('put', '/app/earlier', 'v', '--lease', lease)
  await cluster.delete('/app/earlier')
  for (const key of ['/app/a', '/app/b']) await cluster.put(key, 'v')
  await cluster.run('put', '/app/leased', 'v', '--lease', lease)
  await cluster.clear()
  const { rows } = await cluster.ui.call('deleted', { prefix: '/app/', isRecent: false })
  const { intent } = restoreSelected('/app/', rows, keepChoice(choice, rows))
  const { restore, items } = await cluster.ui.call('plan', intent)
  expect(items.map(({ key }) => key)).toEqual(Object.keys(selected))
  expect(restore?.options).toEqual([{ kind: 'leased', count: 1, firstKeys: ['/app/leased'] }])
  expect(await writeBothWays({ ...intent, include: ['leased'] })).toEqual({
    ...selected,
    '/app/leased': 'v (leased)',
  })
})

test('the command for a selection passes over a key whose lease has ended', async () => {
  const [ended, live] = [await cluster.grantLease(), await cluster.grantLease()]
  for (const key of ['/app/a', '/app/b']) await cluster.put(key, 'v')
  await cluster.run('put', '/app/ended', 'v', '--lease', ended)
  await cluster.run('put', '/app/live', 'v', '--lease', live)
  for (const key of ['/app/a', '/app/b', '/app/live']) await cluster.delete(key)
  await cluster.run('lease', 'revoke', ended)
  const { rows } = await cluster.ui.call('deleted', { prefix: '/app/', isRecent: false })
  const since = Number(rows.find(({ key }) => key === '/app/a')?.revisionBefore) + 1
  const intent = { what: 'undelete', prefix: '/app/', keys: ['/app/a'], since } as const
  expect(await writeBothWays({ ...intent, include: ['leased'] })).toEqual({
    '/app/a': 'v',
    '/app/live': 'v (leased)',
  })
})

test('restores a prefix without a final slash, as its command does', async () => {
  for (const key of ['svc-a', 'svc-b/c', 'svcs']) await cluster.put(key, 'old')
  const at = String(cluster.revision())
  for (const key of ['svc-a', 'svc-b/c', 'svcs']) await cluster.put(key, 'new')
  const restored = { 'svc-a': 'old', 'svc-b/c': 'old' }
  const prefix = 'svc-'
  const restore = { what: 'restore', key: undefined, prefix, at } as const
  expect(await writeBothWays(restore)).toEqual({ ...restored, svcs: 'new' })
  const listing = equivalentCommand({ view: 'keys', in: prefix }, { command: '', from: undefined })
  expect(await cluster.run(...listing.trim().split(' '))).toContain('b/c')
  await cluster.clear()
  expect(await writeBothWays({ what: 'undelete', prefix, keys: undefined })).toEqual(restored)
})

test('restores everything deleted since a row, including keys that are not listed', async () => {
  await cluster.loseKeys('/app/older', 1)
  await cluster.loseKeys('/app/many/', 1200)
  const prefix = '/app/'
  const listRows = async () => (await cluster.ui.call('deleted', { prefix, isRecent: false })).rows
  await cluster.loseKeys('/app/newer', 1)
  const [, row] = await listRows()
  const offer = row && restoreSince(prefix, row)
  expect(offer?.count).toBe(1201)
  const keys = Object.keys((offer && (await writeBothWays(offer.intent))) ?? {})
  expect([keys.length, keys.includes('/app/older0')]).toEqual([1201, false])
})

test('a chosen deletion has its unlisted keys, and none that were deleted later', async () => {
  const prefix = '/app/'
  const listRows = async () => (await cluster.ui.call('deleted', { prefix, isRecent: false })).rows
  await cluster.loseKeys('/app/many/', 1200)
  const firstRows = await listRows()
  const choice = keepChoice(undefined, firstRows)
  await cluster.loseKeys('/app/newer', 1)
  for (const rows of [firstRows, await listRows()]) {
    const { intent, count } = restoreSelected(prefix, rows, keepChoice(choice, rows))
    const { writtenCount } = await cluster.ui.call('plan', intent)
    expect([count, writtenCount]).toEqual([1200, 1200])
  }
})

test('a snapshot names a command that restores its deleted keys, instead of --write', async () => {
  await cluster.loseKeys('/app/lost', 1)
  const file = `${testDir()}/my backup.db`
  await cluster.run('snapshot', 'save', file)
  await using ui = await startWebUiServer(['ui', '--from', file])
  const advice = describeReadOnlyRestore(await ui.call('start', {}), '/app/')
  await cluster.paste(advice.slice(advice.indexOf('tsctl rollback')))
  expect(await cluster.contents()).toEqual({ '/app/lost0': 'v' })
})
