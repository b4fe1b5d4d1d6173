// user passwd --data-dir: root's password is lost. The member starts with the new one; what else is
// in its directory stays; a member that runs is left alone. On real members of a cluster the change
// spreads once it is made through the one that knows it.
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { startEmbedded } from '../../../support/embedded.js'
import { describeWithEtcd, startRealEtcd } from '../../../support/real-etcd.js'
import { run } from '../../framework/run.js'

const passwd = (dataDir: string, user = 'root', more: readonly string[] = []) =>
  run(['user', 'passwd', user, '--interactive=false', '--data-dir', dataDir, ...more], {
    stdin: 'new',
  })

const at = (endpoint: string) => async (user: string, line: string) => {
  const env = { ETCDCTL_ENDPOINTS: endpoint, ...(user && { ETCDCTL_USER: user }) }
  const { code, stdout, stderr } = await run(line.split(' '), { env, connection: 'real' })
  return `${code} ${stdout}${stderr}`.trimEnd()
}

async function enableUsers(endpoint: string): Promise<void> {
  const as = at(endpoint)
  for (const line of ['user add root:old', 'user add ann:own', 'put k v', 'auth enable']) {
    expect(await as('', line)).toMatch(/^0 /)
  }
}

test('the new password counts after the next start, and nothing else has changed', async () => {
  await using server = await startEmbedded({ config: { bcryptCost: 4 } })
  await enableUsers(server.endpoint)
  const { dataDir, dbFile } = server
  const running = await passwd(dataDir)
  expect([running.code, running.stderr]).toEqual([1, expect.stringContaining('is in use by')])
  await server.stop()
  const before = await readFile(dbFile)
  const unknown = await passwd(dataDir, 'bob')
  expect([unknown.code, unknown.stderr]).toEqual([1, `Error: there is no user bob in ${dataDir}\n`])
  expect(await readFile(dbFile)).toEqual(before)
  const { code, stdout } = await passwd(dataDir)
  expect([code, `${stdout}`]).toEqual([
    ...[0, 'Password updated\nStart the member: root can log in.\n'],
  ])
  await server.restart()
  const as = at(server.endpoint)
  expect(await as('root:new', 'get k --print-value-only')).toBe('0 v')
  expect(await as('root:old', 'get k')).toMatch(/^2 .*invalid user ID or password$/s)
  expect(await as('ann:own', 'get k')).toMatch(/^1 .*permission denied$/s)
})

describeWithEtcd('on a real etcd', () => {
  test('root can log in again, also where the log has a directory of its own', async () => {
    const dir = await mkdtemp(path.join(tmpdir(), 'passwd-'))
    onTestFinished(() => rm(dir, { recursive: true }))
    const walDir = `--wal-dir=${dir}/log`
    await using etcd = await startRealEtcd({ flags: [walDir] })
    await enableUsers(etcd.endpoint)
    await etcd.stop()
    const without = await passwd(`${etcd.dir}/data`)
    expect([without.code, without.stderr]).toEqual([1, expect.stringContaining('--wal-dir=DIR')])
    expect((await passwd(`${etcd.dir}/data`, 'root', [walDir])).code).toBe(0)
    await etcd.start()
    expect(await at(etcd.endpoint)('root:new', 'get k --print-value-only')).toBe('0 v')
  })
})
