// Tests `rollback --deleted`, and the question before `rollback --from` overwrites a value.
import { writeFile } from 'node:fs/promises'
import { beforeAll, expect, test } from 'vitest'
import { startBackedUpCluster } from '../../../support/backups/backed-up-cluster.js'
import { suiteResource } from '../../../support/runner/suite-resource.js'
import { type ContextCli, createContextCli, onTerminal } from '../find/context-cli.js'

const cluster = suiteResource(() => startBackedUpCluster())
let cli: ContextCli

beforeAll(async () => {
  cli = await createContextCli(cluster)
  const { ID } = await cluster.connection.lease.leaseGrant({ TTL: '600' })
  await cluster.put('/leased/a', 'x', ID) // revision 2
  await cluster.record(async () => {
    for (const key of ['/one/a', '/one/b', '/one/fixed', '/two/a', '/two/b']) {
      await cluster.put(key, 'old')
    }
    await cluster.delete('/one/a', '/one/c') // revision 8
    await cluster.put('/one/fixed', 'new')
    await cluster.delete('/two/a')
    await cluster.delete('/two/b') // revision 11
    await cluster.connection.lease.leaseRevoke({ ID })
  })
  await cluster.compact()
})

const valuesOf = async (prefix: string): Promise<string> =>
  (await cli(`get --prefix ${prefix}`)).stdout.trim().replaceAll('\n', ' ')

test('restores one deletion after a compaction, and keeps a later change', async () => {
  expect(await cli('rollback /one --deleted')).toEqual({
    code: 0,
    stdout: '2 written, 0 deleted\n',
    stderr: '',
  })
  expect(await valuesOf('/one')).toBe('/one/a old /one/b old /one/fixed new')
  expect((await cli('rollback /one --deleted')).stdout).toBe('nothing to change\n')
})

test('several deletions need a confirmation', async () => {
  const groups = '  revision 11, TIME: 1 key (/two/b)\n  revision 10, TIME: 1 key (/two/a)\n'
  const inScript = await cli('rollback /two/ --deleted')
  expect([inScript.code, inScript.stderr.replaceAll('by TIME', 'TIME')]).toEqual([
    7,
    expect.stringContaining(`${groups}Error: nothing written: this would restore 2 keys`),
  ])
  expect((await cli('rollback /two/ --deleted', onTerminal('n\n'))).code).toBe(7)
  expect(await valuesOf('/two')).toBe('')
  expect((await cli('rollback /two/ --deleted --since 11')).code).toBe(0)
  expect(await valuesOf('/two')).toBe('/two/b old')
  await cluster.delete('/two/b')
  expect((await cli('rollback /two/ --deleted --yes')).stdout).toBe('2 written, 0 deleted\n')
})

test('a key with a lease is restored only on request, with the TTL from the backup', async () => {
  expect((await cli('rollback /leased/ --deleted')).stderr).toContain('1 key has a lease')
  expect((await cli('rollback /leased/ --deleted --leases renew')).code).toBe(0)
  const { kv, lease } = cluster.connection
  const { kvs } = await kv.range({ key: Buffer.from('/leased/a') })
  expect((await lease.leaseTimeToLive({ ID: kvs[0]?.lease ?? '0' })).grantedTTL).toBe('600')
})

test('--from restores what a file has and the cluster lacks', async () => {
  const file = `${cluster.dir}/export.jsonl`
  await cluster.put('/file/a', 'old')
  await cluster.put('/file/b', 'old')
  await writeFile(file, (await cli('export /file/')).stdout)
  await cluster.delete('/file/a')
  await cluster.put('/file/b', 'new')
  expect((await cli(`rollback /file/ --deleted --from ${file}`)).code).toBe(0)
  expect(await valuesOf('/file')).toBe('/file/a old /file/b new')
})

test('--from asks before it overwrites, but only on a terminal', async () => {
  await cluster.put('/ask/a', 'old')
  const line = `rollback /ask/ --from ${await cluster.revision()}`
  await cluster.put('/ask/a', 'new')
  const refused = await cli(line, onTerminal('n\n'))
  expect([refused.code, refused.stderr]).toEqual([
    7,
    expect.stringContaining('  ~ /ask/a\nThis will overwrite 1 existing value in prod. Continue?'),
  ])
  expect(await valuesOf('/ask')).toBe('/ask/a new')
  expect((await cli(line, onTerminal('y\n'))).code).toBe(0)
  await cluster.put('/ask/a', 'new')
  expect(await cli(line)).toEqual({ code: 0, stdout: '1 written, 0 deleted\n', stderr: '' })
})

test.each([
  ['/db1', ['/db1!', '/db10/config'], '--separator=1'],
  ['job-', ['job-1', 'job-2'], '--separator=-'],
])(
  'names the keys that only begin with %s, and how to restore them',
  async (prefix, keys, flag) => {
    for (const key of [`${prefix}/config`, ...keys]) await cluster.put(key, 'x')
    await cli(`del ${prefix} --prefix`)
    expect(await cli(`rollback ${prefix} --deleted`)).toMatchObject({
      stdout: '1 written, 0 deleted\n',
      stderr: expect.stringContaining(
        `are left out: ${keys.join(', ')}; to include such keys, add ${flag} `,
      ),
    })
    expect(await cli(`rollback ${prefix} --deleted ${flag}`)).toMatchObject({
      stdout: '2 written, 0 deleted\n',
      stderr: `these deleted keys are not restored, because they have been created again: ${prefix}/config\n`,
    })
  },
)

test('a script learns which revisions were not searched, even if keys were restored', async () => {
  await cluster.put('/cut/a', 'x')
  await cluster.delete('/cut/a')
  expect(await cli(`rollback /cut/ --deleted --endpoints ${cluster.endpoint}`)).toMatchObject({
    stdout: '1 written, 0 deleted\n',
    stderr: expect.stringContaining('begins after revision 12'),
  })
  const { stderr } = await cli(`rollback /cut/ --deleted --from ${cluster.folder}`)
  expect(stderr).toContain(
    'B ends at revision 12; keys that were created after that cannot be restored from it',
  )
})

test('fails after restoring a key that was deleted in a gap, whose value may be outdated', async () => {
  await using own = await startBackedUpCluster()
  const ownCli = await createContextCli(own)
  await own.record(() => own.put('/gap/a', 'old'))
  await own.put('/gap/a', 'new')
  await own.delete('/gap/a')
  await own.put('/gap/b', 'b')
  await own.put('/later/a', 'a')
  await own.compact() // revision 6
  await own.record(async () => {
    await own.delete('/gap/b')
    await own.delete('/later/a')
  })
  expect((await ownCli('rollback /later/ --deleted')).code).toBe(0)
  expect(await ownCli('rollback /gap/ --deleted --dry-run')).toMatchObject({
    code: 7,
    stderr: expect.stringContaining('leave them out with --since 7'),
  })
  expect((await ownCli('rollback /gap/ --deleted --since 7')).code).toBe(0)
  expect((await ownCli('get /gap/ --prefix')).stdout).toBe('/gap/b\nb\n')
  expect((await ownCli(`rollback /gap/ --deleted --from ${own.folder}`)).code).toBe(7)
  expect((await ownCli('get /gap/a')).stdout).toBe('/gap/a\nold\n')
})

test('fails if it restores nothing and the prefix has no keys', async () => {
  await cluster.put('/lost/a', 'old')
  await cluster.put('/kept', 'old')
  await cluster.delete('/lost/a')
  await cluster.compact()
  const withoutBackup = `--context= --endpoints ${cluster.endpoint}`
  for (const args of ['/lost', '/lost/a', '/lost/ --dry-run', '/never']) {
    const { code, stderr } = await cli(`rollback ${args} --deleted ${withoutBackup}`)
    expect([code, stderr]).toEqual([7, expect.stringContaining('Error: no key was restored')])
  }
  expect(await valuesOf('/lost')).toBe('')
  expect((await cli(`rollback /kept --deleted ${withoutBackup}`)).code).toBe(0)
})
