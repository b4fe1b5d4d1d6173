// Tests `user passwd --data-dir`, which recovers from a lost root password. The member must start
// with the new password and its other data unchanged. The directory of a running member must not be
// touched.
import { readFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { run } from '../../../support/cli/run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { withContexts } from '../../../support/cli/with-contexts.js'
import { testDir } from '../../../support/disks/test-dirs.js'
import { freePorts } from '../../../support/network/free-ports.js'
import { tlsFixture } from '../../../support/network/tls-fixture.js'
import { eventually } from '../../../support/servers/cluster.js'
import { startEmbedded } from '../../../support/servers/embedded.js'
import { startEmbeddedCluster } from '../../../support/servers/embedded-cluster.js'
import { describeWithEtcd, startRealEtcd } from '../../../support/servers/real-etcd.js'

const passwd = (dataDir: string, user = 'root', more: readonly string[] = []) =>
  run(['user', 'passwd', user, '--interactive=false', '--data-dir', dataDir, ...more], {
    stdin: 'new',
  })

const runnerFor = (endpoint: string) => async (user: string, line: string) => {
  const env = { ETCDCTL_ENDPOINTS: endpoint, ...(user && { ETCDCTL_USER: user }) }
  const { code, stdout, stderr } = await run(line.split(' '), { env, connection: 'real' })
  return `${code} ${stdout}${stderr}`.trimEnd()
}

async function enableUsers(endpoint: string): Promise<void> {
  const runAs = runnerFor(endpoint)
  for (const line of ['user add root:old', 'user add ann:own', 'put k v', 'auth enable']) {
    expect(await runAs('', line)).toMatch(/^0 /)
  }
}

test('the new password works after the next start, and nothing else changes', async () => {
  await using server = await startEmbedded()
  await enableUsers(server.endpoint)
  const { dataDir, dbFile } = server
  const running = await passwd(dataDir)
  expect([running.code, running.stderr]).toEqual([1, expect.stringContaining('is in use by')])
  await server.stop()
  const before = await readFile(dbFile)
  const unknown = await passwd(dataDir, 'bob')
  expect([unknown.code, unknown.stderr]).toEqual([1, `Error: there is no user bob in ${dataDir}\n`])
  const emptyArgs = ['user', 'passwd', 'root', '--interactive=false', '--data-dir', dataDir]
  const empty = await run(emptyArgs, { stdin: '\n' })
  expect([empty.code, empty.stderr]).toEqual([128, expect.stringMatching(/the password is empty/)])
  expect(await readFile(dbFile)).toEqual(before)
  const { code, stdout } = await passwd(dataDir)
  expect([code, `${stdout}`]).toEqual([
    ...[0, 'Password updated\nStart the member; root can then log in.\n'],
  ])
  await server.restart()
  const runAs = runnerFor(server.endpoint)
  expect(await runAs('root:new', 'get k --print-value-only')).toBe('0 v')
  expect(await runAs('root:old', 'get k')).toMatch(/^2 .*invalid user ID or password$/s)
  expect(await runAs('ann:own', 'get k')).toMatch(/^1 .*permission denied$/s)
})

test('with a context, the printed command sets the password on all members', async () => {
  const flags = [
    `--cert-file=${tlsFixture('server.crt')}`,
    `--key-file=${tlsFixture('server.key')}`,
  ]
  const ports = await freePorts(4)
  await using cluster = await startEmbeddedCluster({
    programs: ['tsctl', 'tsctl'],
    flags: [...flags, '--heartbeat-interval=20', '--election-timeout=200'],
    locationOf(at) {
      const clientUrl = `https://127.0.0.1:${ports[at]}`
      return { endpoint: clientUrl, clientUrl, peerUrl: `http://127.0.0.1:${ports[at + 2]}` }
    },
  })
  using contexts = await withContexts()
  const tsctl = createTsctl({ env: { ...contexts.env, ETCDCTL_PASSWORD: 'old' } })
  const endpoints = cluster.endpoints.join(',')
  const settings = ['--endpoints', endpoints, '--cacert', tlsFixture('ca.crt'), '--user', 'root']
  await contexts.run(['context', 'set', 'prod', ...settings])
  await tsctl('--context prod user add root:old')
  expect((await tsctl('--context prod auth enable')).code).toBe(0)
  const [member, other] = cluster.members
  await member?.stop()
  const passwdLine = `--context prod user passwd root --interactive=false --data-dir ${member?.dataDir}`
  const [, command] =
    /^ {2}tsctl (.*)/m.exec((await tsctl(passwdLine, { stdin: 'new' })).shown) ?? []
  await member?.start()
  expect(await tsctl(`${command} --interactive=false`, { stdin: 'new\nnew\n' })).toMatchObject({
    code: 0,
  })
  const listUsers = `--context prod --endpoints ${other?.endpoint} --password new user list`
  await eventually('the new password', async () => (await tsctl(listUsers)).code === 0 || undefined)
})

describeWithEtcd('on a real etcd', () => {
  test('root can log in again, even if the WAL is in a separate directory', async () => {
    const dir = testDir()
    const walDir = `--wal-dir=${dir}/log`
    await using etcd = await startRealEtcd({ flags: [walDir] })
    await enableUsers(etcd.endpoint)
    await etcd.stop()
    const withoutWalDir = await passwd(`${etcd.dir}/data`)
    expect([withoutWalDir.code, withoutWalDir.stderr]).toEqual([
      1,
      expect.stringContaining('--wal-dir=DIR'),
    ])
    expect((await passwd(`${etcd.dir}/data`, 'root', [walDir])).code).toBe(0)
    await etcd.start()
    expect(await runnerFor(etcd.endpoint)('root:new', 'get k --print-value-only')).toBe('0 v')
  })
})
