// Runs the procedure of the disaster recovery guide for three members: each is restored from the
// same backup by a command of its own, while the backup grows, and etcd is started on the results.
import { expect, test } from 'vitest'
import { createFolderStore } from '../../src/data/backup/store/store.js'
import { systemFiles } from '../../src/platform/files/files.js'
import { startBackedUpCluster } from '../support/backups/backed-up-cluster.js'
import { startTestAgent } from '../support/backups/test-agent.js'
import { run } from '../support/cli/run.js'
import { createProcessCluster, waitForSameHash } from '../support/servers/cluster.js'
import { describeWithEtcd } from '../support/servers/real-etcd.js'

describeWithEtcd('three members that are restored from a backup', () => {
  test('have the same hash if they use the moment that the first restore prints', async () => {
    await using original = await startBackedUpCluster()
    await using cluster = await createProcessCluster({
      programs: ['etcd', 'etcd', 'etcd'],
      flags: ['--heartbeat-interval=20', '--election-timeout=200'],
    })
    const agent = startTestAgent(
      createFolderStore(original.folder, systemFiles),
      original.connection,
    )
    let source = original.folder
    try {
      await agent.waitForLog('took a snapshot')
      for (const { name, dataDir, peerUrl } of cluster.members) {
        await original.put('/last-member', name)
        await agent.waitForRevision(await original.revision())
        const { code, stderr } = await run([
          ...['snapshot', 'restore', source, '--name', name, '--data-dir', dataDir],
          ...['--initial-cluster', cluster.initialCluster(), '--initial-cluster-token', 'restored'],
          ...['--initial-advertise-peer-urls', peerUrl],
        ])
        expect(code, stderr).toBe(0)
        source = /members from (\S+)/.exec(stderr)?.[1] ?? source
      }
    } finally {
      await agent.stop()
    }
    await Promise.all(cluster.members.map((member) => member.start([])))
    await waitForSameHash(cluster.members)
    expect(await cluster.etcdctl(['get', '/last-member', '--print-value-only'])).toBe('m1\n')
  })
})
