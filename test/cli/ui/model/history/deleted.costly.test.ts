// These tests check what both UIs learn about deleted keys and about the backup, on a cluster whose
// history has been compacted.
import { rm } from 'node:fs/promises'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { startWebUiServer, type WebUiServer } from '../../../../support/servers/web-ui-server.js'
import { type ClusterWithLostKeys, startClusterWithLostKeys } from '../../lost-keys.js'

let cluster: ClusterWithLostKeys
let ui: WebUiServer

beforeAll(async () => {
  cluster = await startClusterWithLostKeys()
  ui = await startWebUiServer(['--context', 'prod', 'ui', '--write'], cluster.env)
})
afterAll(async () => {
  await ui[Symbol.asyncDispose]()
  await cluster[Symbol.asyncDispose]()
})

const planUndelete = (keys: string[] | undefined) =>
  ui.call('plan', { what: 'undelete', prefix: '/app/', keys })

test('lists deleted keys newest first, and only counts those that had a lease', async () => {
  const list = await ui.call('deleted', { prefix: '/app/', isRecent: false })
  expect(list).toMatchObject({ count: 3, leasedCount: 1, warnings: [] })
  expect(list.rows.map(({ key, value, revision }) => [key, value.text, revision])).toEqual([
    ['/app/db/host', 'value of db/host', 9],
    ['/app/db/port', 'value of db/port', 9],
    ['/app/old', 'value of old', 8],
  ])
})

test.each([
  [undefined, 3, 'rollback /app/ --deleted --leases skip'],
  [['/app/db/host', '/app/db/port'], 2, 'rollback /app/ --deleted --since 9 --leases skip'],
  [['/app/old'], 1, 'rollback /app/old --deleted --leases skip'],
  [['/app/mode'], 0, 'rollback /app/mode --deleted --leases skip'],
])('restoring %j creates %i keys, like `%s`', async (keys, count, command) => {
  expect(await planUndelete(keys)).toMatchObject({
    writtenCount: count,
    addedCount: count,
    deletedCount: 0,
    command: `tsctl --context prod ${command}`,
  })
})

test('accepts the spellings of moments that the command line accepts', async () => {
  expect(await ui.call('moment', { at: '@7' })).toMatchObject({ revision: 7 })
  await expect(ui.call('moment', { at: 'noonish' })).rejects.toThrow(
    '"noonish" is neither a revision nor a time',
  )
})

test('does not overwrite a key that was created again after the preview', async () => {
  const { id } = await planUndelete(['/app/old'])
  await cluster.put('/app/old', 'new')
  expect(await ui.call('write', { plan: id })).toMatchObject({ writtenCount: 0 })
  expect(await cluster.contents()).toContain('/app/old=new')
})

test('warns of a stopped backup, and shows the gap that it leaves', async () => {
  for (const value of ['1', '2', '3']) await cluster.put('/other', value)
  await cluster.compact()
  expect(await ui.call('backup', {})).toMatchObject({ warning: 'backup stopped' })
  await cluster.record(() => cluster.put('/other', '4'))
  const { gaps, backupLosses } = await ui.call('timeline', {}, cluster.folder)
  expect(gaps).toEqual([{ from: 11, to: 13 }])
  const description = 'the backup lacks revisions 11 to 13: compacted before being backed up'
  expect(backupLosses).toEqual([{ from: 11, to: 13, description }])
})

test('counts all additions of a plan whose preview is shortened', async () => {
  await Promise.all(Array.from({ length: 501 }, (_, index) => cluster.put(`/many/${index}`, '')))
  await cluster.delete('/many/', '/many0')
  const plan = await ui.call('plan', { what: 'undelete', prefix: '/many/', keys: undefined })
  expect([plan.items.length, plan.addedCount]).toEqual([500, 501])
})

test('a lost backup is reported in the list, and only once on the terminal', async () => {
  await rm(cluster.folder, { recursive: true })
  const { warnings } = await ui.call('deleted', { prefix: '/app/', isRecent: false })
  expect(warnings).toEqual([expect.stringContaining('there is no backup')])
  for (const key of ['/app/mode', '/app/old']) await ui.call('history', { key })
  // The undo hint of this write follows all warnings on standard error.
  const { id } = await ui.call('plan', { what: 'put', key: '/last', value: '', revision: 0 })
  const { revision } = await ui.call('write', { plan: id })
  await ui.waitForOutput(new RegExp(`--changes ${revision}`))
  expect(ui.output().match(/there is no backup/g)).toHaveLength(1)
})
