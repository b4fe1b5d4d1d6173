// Tests log entries that the etcd on PATH reads only later: after it takes over the directory of a
// server that crashed, or when it starts after the other members.
import { open, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { bytes } from '../../support/bytes.js'
import { TokenClient } from '../../support/clients/token-client.js'
import { eventually, longElectionTimeoutFlag } from '../../support/servers/cluster.js'
import { copyLiveDataDir, startEmbedded } from '../../support/servers/embedded.js'
import { createEmbeddedCluster } from '../../support/servers/embedded-cluster.js'
import { describeWithEtcd, startRealEtcd } from '../../support/servers/real-etcd.js'
import { MemberClients, rootLogin } from './session.js'

async function enableAuth(client: TokenClient): Promise<void> {
  await client.call('UserAdd', rootLogin)
  await client.call('UserGrantRole', { user: 'root', role: 'root' })
  await client.call('AuthEnable', {})
}

async function readWalText(dataDir: string): Promise<string> {
  const dir = `${dataDir}/member/wal`
  const [name] = (await readdir(dir)).filter((file) => file.endsWith('.wal'))
  await using file = await open(`${dir}/${name}`)
  const { buffer } = await file.read(Buffer.alloc(65_536), 0, 65_536, 0)
  return buffer.toString('latin1')
}

describeWithEtcd('etcd', () => {
  test.each(['3.7.0', '3.4.0'])(
    'accepts no wrong password from the log of a crashed server that is limited to %s',
    async (maxClusterVersion) => {
      await using etcd = await startRealEtcd()
      await using etcdClient = new TokenClient(etcd.port)
      const { version } = await etcdClient.call('Status', {})
      await etcd.stop()
      const dataDir = `${etcd.dir}/data`
      await rm(dataDir, { recursive: true })
      await using embedded = await startEmbedded({ storage: 'disk', config: { maxClusterVersion } })
      const initialDatabase = await readFile(embedded.dbFile)
      await using client = new TokenClient(embedded.port)
      await client.call('UserAdd', { name: 'ann', password: 'first' })
      await client.call('UserChangePassword', { name: 'ann', password: 'second' })
      await client.call('UserAdd', { name: 'locked', password: 'first' })
      await client.call('UserChangePassword', { name: 'locked' })
      await enableAuth(client)
      await copyLiveDataDir(embedded.dataDir, dataDir)
      // Undo any checkpoint, so that the users exist only in the log.
      await writeFile(`${dataDir}/member/snap/db`, initialDatabase)
      const hasPlainText = maxClusterVersion === '3.4.0'
      expect((await readWalText(dataDir)).includes('second')).toBe(hasPlainText)

      await etcd.start()
      await using restarted = new TokenClient(etcd.port)
      expect(await restarted.outcome('Range', { key: bytes('a') })).toMatch(/user name is empty/)
      const accepted: string[] = []
      for (const name of ['root', 'ann', 'locked']) {
        for (const password of ['', 'secret', 'first', 'second']) {
          const outcome = await restarted.outcome('Authenticate', { name, password })
          if (outcome === 'ok') accepted.push(`${name}:${password}`)
        }
      }
      const readsPasswords = hasPlainText || !version.startsWith('3.4.')
      expect(accepted).toEqual(readsPasswords ? ['root:secret', 'ann:second'] : [])
    },
  )

  test('accepts no wrong password if it starts after the others have set one', async () => {
    const flags = ['--heartbeat-interval=50', '--election-timeout=1000']
    await using cluster = await createEmbeddedCluster({
      programs: ['tsctl', 'tsctl', 'etcd'],
      flags,
      etcdFlags: [longElectionTimeoutFlag],
    })
    const [first, second, etcd] = cluster.members
    if (!first || !second || !etcd) throw new Error('a member is missing')
    const initialCluster = [`--initial-cluster=${cluster.initialCluster()}`]
    await Promise.all([first.start(initialCluster), second.start(initialCluster)])
    await using clients = new MemberClients(cluster.members)
    await clients.of(first).call('UserAdd', { name: 'early', password: 'first' })
    await eventually('a warning that names the member', async () =>
      first.log.find((line) => line.includes('password again') && line.includes(etcd.peerUrl)),
    )

    await etcd.start(initialCluster)
    await enableAuth(clients.of(first))
    const token = await clients.logIn(first, rootLogin)
    const logins = [rootLogin, ...['root', 'early'].map((name) => ({ name, password: '' }))]
    const { accepted, members } = await clients.expectSameState(token, logins)
    expect(accepted).toEqual(['root:secret'])
    expect(members.map(({ name }) => name).sort()).toEqual(['m1', 'm2', 'm3'])
  })
})
