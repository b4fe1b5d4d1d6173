// These tests check that a restore that a released version began can be completed.
import { existsSync } from 'node:fs'
import { readdir, readFile } from 'node:fs/promises'
import path from 'node:path'
import { expect, test } from 'vitest'
import { run } from '../support/cli/run.js'
import { tsctl } from '../support/cli/tools.js'
import { testDir } from '../support/disks/test-dirs.js'
import { startEmbedded } from '../support/servers/embedded.js'
import { unpackArchive } from './backup-support.js'
import { releases } from './releases.js'

const archiveName = 'interrupted-restore.tar.gz'
const withJournal = releases.filter(({ folder }) => existsSync(path.join(folder, archiveName)))

test.each(withJournal)('the interrupted restore of $name is completed', async ({ folder }) => {
  const dataDir = testDir()
  await unpackArchive(path.join(folder, archiveName), { to: dataDir })
  const { keptDir } = JSON.parse(await readFile(`${dataDir}/replace.tmp/journal.json`, 'utf8'))
  const oldDatabase = await readFile(`${dataDir}/${keptDir}/snap/db`)
  await expect(startEmbedded({ dataDir })).rejects.toThrow('only partly replaced')

  const flags = ['--data-dir', dataDir, '--replace', '--start-revision', '1000']
  const { code, shown } = await run(['snapshot', 'restore', `${folder}/snapshot.db`, ...flags])
  expect({ code, shown }).toEqual({ code: 0, shown: expect.stringContaining(keptDir) })
  expect(await readdir(dataDir)).toEqual(['member', keptDir])
  expect(await readFile(`${dataDir}/${keptDir}/snap/db`)).toEqual(oldDatabase)
  await using server = await startEmbedded({ dataDir })
  const { stdout } = await tsctl.run(['get', 'app/10'], { ETCDCTL_ENDPOINTS: server.endpoint })
  expect(stdout).toBe('app/10\nfourth\n')
})
