// Tests that the backup agent records enough to tell an emptied cluster from a restored one, and
// that commands which write to a cluster use that.
import { mkdir } from 'node:fs/promises'
import path from 'node:path'
import { expect, test } from 'vitest'
import { createFolderStore } from '../../../../src/data/backup/store/store.js'
import { systemFiles } from '../../../../src/platform/files/files.js'
import { startTestAgent } from '../../../support/backups/test-agent.js'
import { run } from '../../../support/cli/run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { connected } from '../../../support/clients/connecting.js'
import { testDir } from '../../../support/disks/test-dirs.js'
import { startEmbedded } from '../../../support/servers/embedded.js'

test('rollback and copy need a history after a wipe, but not after a restore', async () => {
  const dir = testDir()
  const backup = path.join(dir, 'backup')
  await mkdir(backup)
  async function backUpCluster(name: string, keyCount: number): Promise<void> {
    await using server = await startEmbedded({ dataDir: path.join(dir, name) })
    await using connection = await connected(server.endpoint)
    for (let index = 0; index < keyCount; index++)
      await connection.kv.put({ key: Buffer.from(`/a/${index}`), value: Buffer.from(name) })
    const agent = startTestAgent(createFolderStore(backup, systemFiles), connection)
    await agent.waitForLog('took a snapshot')
    await agent.stop()
  }
  await backUpCluster('real', 10)
  await backUpCluster('wiped', 12)

  await using target = await startEmbedded()
  const tsctl = createTsctl({ server: target })
  const values = async () => (await tsctl('get / --prefix --print-value-only')).stdout
  const fromBackup = ['--from', backup, '--prune', '--yes']
  for (const command of ['rollback /none', 'copy /a/ /b'])
    expect((await tsctl(command, ...fromBackup)).code, command).toBe(7)
  const { code, stderr } = await tsctl('rollback /a', ...fromBackup)
  expect([code, await values()]).toEqual([7, ''])
  const [, command = ''] = /^ {2}tsctl (.*)/m.exec(stderr) ?? []
  await run(command.replace(/["']/g, '').split(' '), { connection: 'real' })
  expect(await values()).toBe('real\n'.repeat(10))

  await tsctl('snapshot restore', `${backup}@h1:6`, '--data-dir', path.join(dir, 'restored'))
  await backUpCluster('restored', 0)
  expect((await tsctl('rollback /a', ...fromBackup)).code).toBe(0)
  expect(await values()).toBe('real\n'.repeat(5))
})
