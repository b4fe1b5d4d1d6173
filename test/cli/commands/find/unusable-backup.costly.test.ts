// Tests the search for deleted keys, and reads of the past, when the backup of the context is
// damaged or belongs to another cluster.

import { readdir, readFile, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { ContextError } from '../../../../src/platform/abort/context-error.js'
import { systemFiles } from '../../../../src/platform/files/files.js'
import { systemClock } from '../../../../src/platform/time/clock.js'
import { startBackedUpCluster } from '../../../support/backups/backed-up-cluster.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { suiteResource } from '../../../support/runner/suite-resource.js'
import { type ContextCli, createContextCli } from './context-cli.js'

const cluster = suiteResource(() => startBackedUpCluster())
let cli: ContextCli
/** A time at which the agent was running. */
let recordedTime = 0

/** An hour later, the backup has evidently stopped, so no command waits for its next sample. */
const later = { clock: { ...systemClock, wall: () => systemClock.wall() + 3_600_000 } }

beforeAll(async () => {
  cli = await createContextCli(cluster)
  await cluster.put('/app/old', 'in-snapshot') // revision 2
  await cluster.record(async () => {
    recordedTime = systemClock.wall()
    await cluster.put('/app/old', 'in-changes')
    await cluster.delete('/app/old')
  })
  await cluster.put('/other', '1')
  await cluster.put('/other', '2')
  await cluster.compact()
  await cluster.record(async () => {
    await cluster.put('/app/new', 'x')
    await cluster.delete('/app/new')
  })
})

/** Returns the backup's file that contains `text`, and restores that file after the test. */
async function findFile(extension: string, text: string) {
  for (const name of await readdir(cluster.folder)) {
    const file = path.join(cluster.folder, name)
    const bytes = await readFile(file)
    if (!name.endsWith(extension) || !bytes.includes(text)) continue
    onTestFinished(() => writeFile(file, bytes))
    return { name, file, bytes }
  }
  throw new Error(`no file contains ${text}`)
}

test('a damaged file is named, and the rest of the history is searched', async () => {
  const { name, file, bytes } = await findFile('.changes', 'in-changes')
  await writeFile(file, bytes.toString('latin1').replace('in-changes', 'in-chXnges'), 'latin1')
  const { code, stdout, stderr } = await cli('find /app --deleted --decode')
  expect(stderr).toContain(`the result may be incomplete: in B, ${name} is damaged`)
  expect({ code, stdout }).toEqual({ code: 0, stdout: '/app/new\nx\n/app/old\nin-snapshot\n' })
})

test('a damaged snapshot is named, and the rest of the history is searched', async () => {
  const { name, file, bytes } = await findFile('.db', 'in-snapshot')
  await writeFile(file, Buffer.alloc(bytes.length))
  const { code, stdout, stderr } = await cli('find /app --deleted --decode')
  expect(stderr).toContain(`the result may be incomplete: in B, ${name} is damaged`)
  expect({ code, stdout }).toEqual({ code: 0, stdout: expect.stringContaining('/app/new\nx\n') })
})

test('a missing file is named', async () => {
  const { name, file } = await findFile('.changes', 'in-changes')
  await rm(file)
  const { stdout, stderr } = await cli('find /app --deleted')
  expect(stderr).toContain(`the result may be incomplete: in B, ${name}`)
  expect(stdout).toContain('/app/new\n')
})

test('a backup of another history is not read without a warning', async () => {
  await using other = await startBackedUpCluster()
  for (const value of ['1', '2']) await other.put('/app/old', value)
  await other.compact()
  const otherCli = await createContextCli({ ...other, folder: cluster.folder })
  const time = new Date(recordedTime).toISOString()
  const readers = [
    'get /app/old --from 2',
    `get /app/old --from prod@${time}`,
    `rollback /app --dry-run --from ${time}`,
    `rollback /app --deleted --dry-run --from ${time}`,
    'rollback /app --dry-run --changes 3',
    `copy /app /old --dry-run --from ${time}`,
    'export /app --from @h1',
    `diff /app --from ${time}`,
    'auth export --from @h1',
    'backup status',
    'backup prune --keep-for 1d --dry-run',
  ]
  for (const line of readers) {
    const { stderr } = await otherCli(line, later)
    expect(
      stderr.match(
        /the backup in B (does not match this|(may belong|belongs) to another|seems .* this) cluster/g,
      ),
      line,
    ).toHaveLength(1)
  }
  // With the cluster's own backup, there is no warning for a revision, a time or a history.
  const always = readers.filter((line) => /^(get|export|backup status) /.test(line))
  for (const line of repetitions({ always, all: readers })) {
    expect((await cli(line)).stderr, line).not.toMatch(
      /does not match this cluster|another cluster|before this cluster was restored/,
    )
  }
  const named = await otherCli(`get /app/old --print-value-only --from ${cluster.folder}@2`)
  expect(named).toEqual({ code: 0, stdout: 'in-snapshot\n', stderr: '' })
  const { stderr } = await otherCli('find /app --deleted --since 1h')
  expect(stderr).toContain('Error: the backup in B does not match this cluster')
})

describe.each([
  ['that has all revisions', false],
  ['that has compacted them', true],
])('the backup of a twin with the same cluster ID, %s', (_, isCompacted) => {
  test('is named by readers, and refused by commands that write', async () => {
    await using twin = await startBackedUpCluster()
    for (let count = 0; count < 12; count++) await twin.put('/app/twin', String(count))
    if (isCompacted) await twin.compact()
    // The Raft index must not give the twin away.
    for (let count = 0; count < 3; count++) await twin.connection.lease.leaseGrant({ TTL: '60' })
    const twinCli = await createContextCli({ ...twin, folder: cluster.folder })
    const warning = expect.stringContaining('the cluster and the backup differ at revision')
    for (const line of ['get /app/old --from @h1:2', 'rollback /app --deleted --yes']) {
      expect(await twinCli(line), line).toMatchObject({ code: 0, stderr: warning })
    }
    const writers = [
      'rollback /app --from @h1:2 --yes',
      'rollback /app --deleted --from @h1 --yes',
      'copy /app /old --from @h1:2',
      `snapshot save ${twin.dir}/saved.db --from @h1`,
      'backup status',
      'backup prune --keep-for 1d',
      ...(isCompacted ? ['rollback /app --changes 4 --yes'] : []),
    ]
    const always = isCompacted ? writers : writers.slice(0, 1)
    for (const line of repetitions({ always, all: writers })) {
      const stderr = expect.stringContaining("B is not the backup of the context's cluster")
      expect(await twinCli(line), line).toMatchObject({ code: 1, stderr })
    }
    const named = `rollback /app --from ${cluster.folder}@2 --yes`
    expect((await twinCli(`${named} --leases keep`)).stderr).toContain('only within one cluster')
    expect(await twin.revision()).toBe(13)
    expect((await twinCli(named)).code).toBe(0)
  })
})

test.each([
  ['unchanged keys', ['in-snapshot'], 'seems to be from before this cluster was restored'],
  ['rewritten keys', ['in-snapshot', 'new'], 'seems to be from before this cluster was restored'],
  ['no keys', [], 'may belong to another cluster'],
])('a restored cluster with %s gets its keys, with a warning', async (_, values, warning) => {
  await using restored = await startBackedUpCluster()
  for (const value of values) await restored.put('/app/old', value)
  if (values.length > 1) await restored.compact()
  const restoredCli = await createContextCli({ ...restored, folder: cluster.folder })
  const stderr = expect.stringContaining(warning)
  const probe = { code: 1, stderr: expect.stringContaining('is not backed up in B') }
  expect(await restoredCli('backup status --max-lag 1d', later)).toMatchObject(probe)
  const rollback = await restoredCli('rollback /app --from @h1:3 --yes', later)
  expect(rollback).toMatchObject({ code: 0, stderr })
  expect((await restoredCli('get /app/old --print-value-only')).stdout).toBe('in-changes\n')
})

test('a compacted revision of a restored cluster is not written from the backup', async () => {
  await using restored = await startBackedUpCluster()
  for (const value of ['in-snapshot', 'good', 'bad']) await restored.put('/app/old', value)
  await restored.compact()
  const restoredCli = await createContextCli({ ...restored, folder: cluster.folder })
  const stderr = expect.stringContaining('the backup is of another history')
  const rollback = await restoredCli('rollback /app --from 3 --yes', later)
  expect(rollback).toMatchObject({ code: 1, stderr })
  expect((await restoredCli('get /app/old --print-value-only')).stdout).toBe('bad\n')
})

test('the backup of a clone is refused while it is being written', async () => {
  await using staging = await startBackedUpCluster()
  await using prod = await startBackedUpCluster()
  for (const one of [staging, prod]) await one.put('/app/schema', '1')
  await staging.put('/app/db', 'staging')
  const prodCli = await createContextCli({ ...prod, folder: staging.folder })
  await staging.record(async () => {
    const stderr = expect.stringContaining(
      'another cluster, whose `backup follow` is still running',
    )
    expect(await prodCli('rollback /app --from @h1 --yes')).toMatchObject({ code: 1, stderr })
  })
  // The last sample is recent, but none follows.
  const after: typeof systemClock.after = (ms, callback) =>
    systemClock.after(ms === 500 ? 0 : ms, callback)
  const clock = { ...systemClock, after }
  expect((await prodCli('rollback /app --from @h1 --yes', { clock })).code).toBe(0)
})

test('a user who may read only a prefix gets compacted revisions, and may keep leases', async () => {
  await using own = await startBackedUpCluster()
  await own.put('/app/a', 'good')
  await own.record(async () => {
    await own.put('/app/a', 'bad')
    for (let count = 0; count < 17; count++) await own.put('/other', String(count))
  })
  await own.compact()
  const ownCli = await createContextCli(own)
  const setUp = [
    'role add app',
    'role grant-permission app readwrite /app/ --prefix',
    'user add app:pw',
    'user grant-role app app',
    'user add root:pw',
    'auth enable',
  ]
  for (const line of setUp) await ownCli(line)
  expect(await ownCli('--user app:pw rollback /app/ --from 2 --leases keep --dry-run')).toEqual({
    code: 0,
    stdout: '~ /app/a\n',
    stderr: '',
  })
  expect((await ownCli('--user app:pw ls /app/ --from 99')).stderr).toContain('revision 99')
})

test('the snapshot commands say what to use in place of a context that they cannot read', async () => {
  const restore = await cli(`snapshot restore prod@1s --data-dir ${cluster.dir}/new`)
  expect(restore).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('its backup instead: B@1s'),
  })
  const files = { ...systemFiles, exists: async (file: string) => file === 'prod' }
  const { stderr } = await cli(`snapshot save ${cluster.dir}/new.db --from prod@1s`, { files })
  expect(stderr).toMatch(/"prod" names both a context and a local path\. .* B@1s/)
})

test('a reader says so if the cluster has no key left to compare', async () => {
  await using twin = await startBackedUpCluster()
  for (let count = 0; count < 12; count++) await twin.put('/app/twin', String(count))
  await twin.delete('/app/twin')
  await twin.compact()
  for (let count = 0; count < 3; count++) await twin.connection.lease.leaseGrant({ TTL: '60' })
  const twinCli = await createContextCli({ ...twin, folder: cluster.folder })
  for (const line of ['get /app/old --from @h1:2', 'find /app --deleted']) {
    expect((await twinCli(line)).stderr, line).toContain('no key of the cluster could be compared')
  }
})

test('the backup of a cluster that cannot be asked is read, with a warning', async () => {
  const line = 'get /app/old --print-value-only --from @h1:2'
  const unreachable = await cli(line, { connection: () => ({ maintenance: failingMaintenance }) })
  // Without a terminal, the check must not prompt for a password on standard output.
  for (const result of [unreachable, await cli(`--user ann ${line}`)]) {
    const stderr = expect.stringContaining('could not check that B is the backup of')
    expect(result).toEqual({ code: 0, stdout: 'in-snapshot\n', stderr })
  }
})

test('the check waits for a cluster that is down only as long as --dial-timeout', async () => {
  const deadlines: unknown[] = []
  async function status({ deadlineMs }: { deadlineMs: number }) {
    deadlines.push(deadlineMs)
    throw new ContextError('deadlineExceeded')
  }
  const line = '--dial-timeout 300ms get /app/old --print-value-only --from @h1:2'
  const { code, stderr } = await cli(line, { connection: () => ({ maintenance: { status } }) })
  expect([code, deadlines]).toEqual([0, [300]])
  expect(stderr).toContain('the cluster does not respond')
})

const failingMaintenance = { status: () => Promise.reject(new Error('the cluster is down')) }
