// Tests `--leases keep`, which puts keys back on the leases that they had.
import { writeFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { startBackedUpCluster } from '../../../support/backups/backed-up-cluster.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { suiteResource } from '../../../support/runner/suite-resource.js'
import { startEmbedded } from '../../../support/servers/embedded.js'

const cluster = suiteResource(() => startBackedUpCluster())

const tsctl = createTsctl(() => ({
  server: cluster,
  env: { XDG_STATE_HOME: cluster.dir, NO_COLOR: '1' },
}))

async function putLeased(key: string): Promise<string> {
  const { ID } = await cluster.connection.lease.leaseGrant({ TTL: '600' })
  await cluster.put(key, 'up', ID)
  return ID
}

const revoke = (ID: string) => cluster.connection.lease.leaseRevoke({ ID })
const leaseOf = async (key: string): Promise<string | undefined> =>
  (await cluster.connection.kv.range({ key: Buffer.from(key) })).kvs[0]?.lease

test.each([
  ['/undo/', false],
  ['/compacted/', true],
])('the printed undo of %s keeps live leases and names the other keys', async (prefix, compact) => {
  const [live, ended] = [await putLeased(`${prefix}live`), await putLeased(`${prefix}ended`)]
  const deletion = await tsctl(`del ${prefix} --prefix`, { terminal: { columns: 120 } })
  await revoke(ended)
  if (compact) await cluster.compact()
  const [, undo = ''] = /undo: tsctl --endpoints \S+ (.*)/.exec(deletion.stderr) ?? []
  expect(await tsctl(undo)).toEqual({
    code: 0,
    stdout: '1 written, 0 deleted\n',
    stderr: `1 key is skipped because its lease has ended: ${prefix}ended; to write such keys without a lease, use --leases drop\n`,
  })
  expect(await leaseOf(`${prefix}live`)).toBe(live)
})

test('a rollback suggests only the rules that write the key', async () => {
  const lease = await putLeased('/advice/k')
  const { header } = await cluster.connection.kv.range({ key: Buffer.from('/advice/k') })
  await cluster.delete('/advice/k')
  const line = `rollback /advice/ --from ${header?.revision}`
  expect((await tsctl(line)).stderr).toContain('--leases keep')
  await revoke(lease)
  expect((await tsctl(line)).stderr.match(/--leases \w+/g)).toEqual(['--leases drop'])
  expect((await tsctl(`${line} --leases drop`)).code).toBe(0)
  expect(await leaseOf('/advice/k')).toBe('0')
})

test('--deleted does not count an expired key as another deletion', async () => {
  await revoke(await putLeased('/deleted/expired'))
  const lease = await putLeased('/deleted/live')
  await cluster.delete('/deleted/live')
  expect((await tsctl('rollback /deleted/ --deleted --leases keep')).code).toBe(0)
  expect(await leaseOf('/deleted/live')).toBe(lease)
})

test('a lease that ends after the plan was made costs only its own keys', async () => {
  const [live, ending] = [await putLeased('/race/live'), await putLeased('/race/ending')]
  const revision = await cluster.revision()
  await cluster.delete('/race/', '/race0')
  // The permission check is the last call before the first write.
  const authStatus = () => revoke(ending).then(() => cluster.connection.auth.authStatus())
  const connection = () => ({ ...cluster.connection, auth: { authStatus }, close: async () => {} })
  const line = `rollback /race/ --from ${revision} --leases keep --exit-code`
  expect(await tsctl(line, { connection })).toMatchObject({
    code: 7,
    stdout: '1 written, 0 deleted\n',
    stderr: expect.stringContaining('its lease has ended: /race/ending'),
  })
  expect(await leaseOf('/race/live')).toBe(live)
})

test('it is accepted within a cluster and from its backup, and refused otherwise', async () => {
  await using other = await startEmbedded({ storage: 'memory' })
  const lease = await putLeased('/from/a')
  await cluster.record(async () => {})
  const file = `${cluster.dir}/export.jsonl`
  await writeFile(file, (await tsctl('export /from/')).stdout)
  for (const [index, source] of [cluster.folder, `http://${cluster.endpoint}`].entries()) {
    await tsctl(`copy /from /to${index} --from ${source} --leases keep`)
    expect(await leaseOf(`/to${index}/a`), source).toBe(lease)
  }
  const refused = [
    `copy /from --to ${other.endpoint}`,
    `copy /from --from ${cluster.folder} --to ${other.endpoint}`,
    `rollback /from --from ${other.endpoint}`,
    `rollback /from/ --deleted --from ${file}`,
    `import ${file}`,
  ]
  for (const line of refused) {
    const refusal = { code: 1, stderr: expect.stringContaining('kept only within one cluster') }
    expect(await tsctl(`${line} --leases keep`), line).toMatchObject(refusal)
  }
})
