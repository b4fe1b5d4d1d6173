// Backs up a cluster with users, short-lived tokens and leases, and checks that restoring the
// backup gives the same cluster in both etcd and the bundled server.
import { createPublicKey, generateKeyPairSync } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { expect, test } from 'vitest'
import { createFolderStore } from '../../../../src/data/backup/store/store.js'
import { systemFiles as files } from '../../../../src/platform/files/files.js'
import { credentials, fillEverything, readWholeState } from '../../../conformance/whole-state.js'
import { startTestAgent } from '../../../support/backups/test-agent.js'
import { run } from '../../../support/cli/run.js'
import { connected } from '../../../support/clients/connecting.js'
import { testDir } from '../../../support/disks/test-dirs.js'
import { tlsFixture } from '../../../support/network/tls-fixture.js'
import { startEmbedded } from '../../../support/servers/embedded.js'
import { describeWithEtcd, startRealEtcd } from '../../../support/servers/real-etcd.js'

/** Returns the flags for TLS and for JWT tokens that are valid for two seconds. */
async function serverFlags(dir: string): Promise<string[]> {
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 })
  const [privateKeyFile, publicKeyFile] = [path.join(dir, 'key'), path.join(dir, 'pub')]
  await writeFile(privateKeyFile, privateKey.export({ type: 'pkcs1', format: 'pem' }))
  await writeFile(
    publicKeyFile,
    createPublicKey(privateKey).export({ type: 'spki', format: 'pem' }),
  )
  return [
    `--auth-token=jwt,sign-method=RS256,priv-key=${privateKeyFile},pub-key=${publicKeyFile},ttl=2s`,
    '--bcrypt-cost=4',
    `--cert-file=${tlsFixture('server.crt')}`,
    `--key-file=${tlsFixture('server.key')}`,
  ]
}

describeWithEtcd('a backup of etcd with users, TLS and leases', () => {
  test('restores in etcd and in the bundled server with its keys, users and expiring leases', async () => {
    const dir = testDir()
    const folder = path.join(dir, 'backup')
    await files.makeDir(folder)
    await using etcd = await startRealEtcd({ scheme: 'https', flags: await serverFlags(dir) })
    const cacert = tlsFixture('ca.crt')
    const tls = { cacert, insecureSkipVerify: false, insecureTransport: false }
    await using before = await connected(etcd.endpoint, { tls })
    await fillEverything(before, 1000)
    await using connection = await connected(etcd.endpoint, { tls, user: credentials })
    const agent = startTestAgent(createFolderStore(folder, files), connection, {
      snapshotEveryMs: 1500,
    })
    await agent.waitForLog('took a snapshot')
    const { ID } = await connection.lease.leaseGrant({ TTL: '2' })
    const short = { key: Buffer.from('short'), value: Buffer.from('v'), lease: ID }
    const revision = Number((await connection.kv.put(short)).header?.revision)
    // On a busy machine the lease may have expired by then, which creates another revision.
    await agent.waitForLog((line) => {
      return Number(/^took a snapshot revision=(\d+)/.exec(line)?.[1]) >= revision
    })
    const last = await connection.kv.put({ key: Buffer.from('last'), value: Buffer.from('v') })
    await agent.waitForRevision(Number(last.header?.revision))
    await agent.stop()
    expect(agent.logLines.filter((line) => /failed to|retrying/.test(line))).toEqual([])
    const { pairs, users, roles } = await readWholeState(connection)

    for (const host of ['etcd', 'ours']) {
      const dataDir = path.join(dir, host)
      const args = ['snapshot', 'restore', `${folder}@${revision}`, '--data-dir', dataDir]
      expect(await run(args)).toMatchObject({ code: 0 })
      await using restoredServer = await (host === 'etcd'
        ? startRealEtcd({ flags: [`--data-dir=${dataDir}`] })
        : startEmbedded({ dataDir }))
      await using guest = await connected(restoredServer.endpoint, {
        user: { name: 'guest', password: 'guest' },
      })
      expect((await guest.kv.range({ key: Buffer.from('key/000003') })).count).toBe('1')
      await using restored = await connected(restoredServer.endpoint, { user: credentials })
      const restoredState = await readWholeState(restored)
      expect(restoredState).toMatchObject({ users, roles })
      expect(restoredState.pairs[revision]).toBe(pairs[revision])
      const range = { key: short.key, start_revision: String(revision + 1) }
      for await (const { events } of restored.watch(range)) {
        if (events.some(({ type }) => type === 1)) break
      }
    }
  })
})
