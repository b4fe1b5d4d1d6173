// Tests that the records of a moment release their files.
import { expect, test } from 'vitest'
import { readChain } from '../../../../src/data/backup/chain/chain.js'
import { newestMoment, openMomentRecords } from '../../../../src/data/backup/read/moment.js'
import { createFolderStore } from '../../../../src/data/backup/store/store.js'
import { systemFiles } from '../../../../src/platform/files/files.js'
import { startSyntheticBackup } from '../../../support/backups/synthetic-backup.js'
import { testDir } from '../../../support/disks/test-dirs.js'
import { withMember } from '../../../support/servers/cluster.js'
import { startEmbedded } from '../../../support/servers/embedded.js'

test('a segment that is pruned during a read fails that read, but not the close', async () => {
  const folder = testDir()
  await using server = await startEmbedded({ storage: 'memory' })
  const backup = await startSyntheticBackup(folder, server.endpoint)
  await withMember(server, ({ kv }) => kv.put({ key: Buffer.from('k') }))
  await backup.follow(() => 0)
  const store = createFolderStore(folder, systemFiles)
  const moment = newestMoment(await readChain(store)) ?? expect.unreachable()
  const records = await openMomentRecords(store, moment)
  for (const { name } of moment.segments) await store.remove(name)

  // The offsets of the segments follow those of the snapshot.
  await expect(records.read(2 ** 31, 1)).rejects.toMatchObject({ code: 'ENOENT' })
  await expect(records.close()).resolves.toBeUndefined()
})
