// Tests `find --deleted` on a cluster that has compacted the deletions, and on its backup.
import { beforeAll, expect, test } from 'vitest'
import { startBackedUpCluster } from '../../../support/backups/backed-up-cluster.js'
import { suiteResource } from '../../../support/runner/suite-resource.js'
import { type ContextCli, createContextCli, onTerminal } from './context-cli.js'

const cluster = suiteResource(() => startBackedUpCluster())
let cli: ContextCli

beforeAll(async () => {
  cli = await createContextCli(cluster)
  const { ID } = await cluster.connection.lease.leaseGrant({ TTL: '600' })
  await cluster.put('/app', 'own key') // revision 2
  await cluster.put('/application', 'other')
  await cluster.put('/app/url', 'postgres://db')
  await cluster.record(async () => {
    await cluster.put('/app/mode', 'live') // revision 5
    await cluster.put('/app/session', 'x', ID)
    await cluster.connection.lease.leaseRevoke({ ID }) // revision 7
    await cluster.delete('/app/url')
    await cluster.delete('/app', '/b') // revision 9
    await cluster.put('/app/kept', '1')
  })
  await cli(`snapshot save ${cluster.dir}/s.db`)
  await cluster.compact()
})

const leaseNote = '1 key had a lease and is left out; --include-leased lists such keys\n'

test('lists the deleted keys of a directory, and counts those with a lease', async () => {
  const adjacent =
    '1 deleted key begins with /app but not with /app/, and is left out: /application; to include such keys, add --separator=p (the last character of the prefix)\n'
  const listed = { code: 0, stdout: '/app\n/app/mode\n/app/url\n', stderr: adjacent + leaseNote }
  expect(await cli('find /app --deleted')).toEqual(listed)
  expect(await cli(`find /app --deleted --from ${cluster.dir}/s.db`)).toEqual(listed)
  expect((await cli('find /app/ --deleted --include-leased')).stdout).toContain('/app/session\n')
})

test('a terminal gets column titles', async () => {
  expect(await cli('find /app/ --deleted -l', onTerminal())).toEqual({
    code: 0,
    stdout:
      'DELETED               REVISION     SIZE  KEY\n' +
      'TIME          9      4 B  /app/mode\n' +
      'TIME          8     13 B  /app/url\n',
    stderr: `Warning: ${leaseNote}`,
  })
})

test('conditions apply to the last value, and rows carry the deletion', async () => {
  const { stdout } = await cli('find /app --deleted --value postgres -w jsonl')
  expect(JSON.parse(stdout)).toMatchObject({ key: '/app/url', modRevision: 4, deleteRevision: 8 })
  expect((await cli('find /app --deleted --sort-by size')).stdout).toBe(
    '/app/url\n/app\n/app/mode\n',
  )
})

test('--since takes a revision or a time', async () => {
  expect((await cli('find /app/ --deleted --since 9')).stdout).toBe('/app/mode\n')
  const { stdout, stderr } = await cli('find /app/ --deleted --since yesterday')
  expect(stdout).toBe('/app/mode\n/app/url\n')
  expect(stderr).toContain('B has no data for TIME: it begins at TIME')
  expect((await cli('find --deleted --since soon')).stderr).toContain(
    '"soon" is neither a revision nor a time',
  )
  expect((await cli('find --deleted --since 2999-01-01')).stderr).toContain('is in the future')
  expect((await cli('find --deleted --since 11')).code).toBe(0)
  expect((await cli('find --deleted --since 12')).stderr).toContain('12 does not exist yet')
  expect((await cli('find --since 9')).stderr).toContain('--since needs --deleted')
})

test('the user is pointed to --from if a compacted cluster has no deletions left', async () => {
  const hint = 'use --from with an intact backup or an older snapshot'
  const withoutBackup = `find /app --deleted --endpoints ${cluster.endpoint}`
  const onScreen = async (line: string) =>
    (await cli(line, onTerminal())).stderr.replaceAll('\n  ', ' ')
  expect(await onScreen(withoutBackup)).toContain(hint)
  expect((await cli(withoutBackup)).stderr).toContain(hint)
  expect(await onScreen('find /none --deleted')).not.toContain(hint)
  expect((await cli('find /none --deleted', onTerminal())).stderr).not.toContain('timestamp')
})

test('with --limit, the hint does not claim to have counted all deleted keys', async () => {
  await cli('put /recent 1')
  await cli('del /recent')
  const { stderr } = await cli(`find --deleted --limit 1 --from ${cluster.endpoint}`, onTerminal())
  expect(stderr).toMatch(/at least 1 deleted key; searched back/)
})
