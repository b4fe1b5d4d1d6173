// Tests that a UI that stays open resolves a relative time anew whenever it is entered.
import { expect, test } from 'vitest'
import { SourceCache } from '../../../../../src/cli/ui/model/session/source-cache.js'
import { createFolderStore } from '../../../../../src/data/backup/store/store.js'
import { systemFiles as files } from '../../../../../src/platform/files/files.js'
import { writeAgedBackup } from '../../../../support/backups/aged-backup.js'
import { temporaryDir } from '../../../../support/disks/temporary-dir.js'

test('the same text gives a later revision after some time', async () => {
  await using dir = temporaryDir()
  const path = dir.file('backup')
  await files.makeDir(path)
  let now = 1.8e12
  await writeAgedBackup(createFolderStore(path, files), { seconds: 60, isBusy: true, endTime: now })
  const clock = { now: () => now, wall: () => now }
  const ctx = { files, clock, hasContext: async () => false, globals: {}, settings: {} }
  const cache = new SourceCache({ ctx, spec: { kind: 'path', path }, hasNoQuorum: () => false })
  expect(await cache.resolve('20s')).toBe(43)
  now += 5000
  expect(await cache.resolve('20s')).toBe(48)
  await cache.clear()
})
