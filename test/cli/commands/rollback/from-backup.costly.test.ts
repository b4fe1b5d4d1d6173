// Tests that an undo still works after compaction and on another machine, by reading the backup of
// the context.
import { expect, test } from 'vitest'
import { createFolderStore } from '../../../../src/data/backup/store/store.js'
import { type Files, systemFiles } from '../../../../src/platform/files/files.js'
import { prefixRange } from '../../../../src/protocol/etcd/key-range.js'
import { startTestAgent } from '../../../support/backups/test-agent.js'
import { run } from '../../../support/cli/run.js'
import { open } from '../../../support/clients/connecting.js'
import { temporaryDir } from '../../../support/disks/temporary-dir.js'
import { startEmbedded } from '../../../support/servers/embedded.js'

const spanCount = 30

test('reverts many compacted revision ranges without opening a snapshot for each', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  await using backup = temporaryDir()
  await using home = temporaryDir()
  const connection = await open(server.endpoint)
  const { kv } = connection
  const put = async (key: string, value: string): Promise<number> =>
    Number((await kv.put({ key: Buffer.from(key), value: Buffer.from(value) })).header?.revision)
  const keys = Array.from({ length: spanCount }, (_, index) => `app/${100 + index}`)
  for (const key of keys) await put(key, 'old')
  const backupAgent = startTestAgent(createFolderStore(backup.dir, systemFiles), connection)
  await backupAgent.waitForLog('took a snapshot')
  const revisions: number[] = []
  for (const key of keys) {
    revisions.push(await put(key, 'new'))
    // Another client writes one key before the revision that is reverted for it, and another key
    // after.
    await put(key === 'app/110' ? 'app/120' : key === 'app/115' ? 'app/105' : 'other', 'theirs')
  }
  const last = await put('other', '')
  await backupAgent.waitForRevision(last)
  await backupAgent.stop()
  await kv.compact({ revision: `${last}` })

  let snapshotsOpened = 0
  const files: Files = {
    ...systemFiles,
    open(file, mode) {
      if (file.endsWith('.db')) snapshotsOpened++
      return systemFiles.open(file, mode)
    },
  }
  const environment = { env: { XDG_CONFIG_HOME: home.dir }, connection: 'real', files } as const
  const contextFlags = ['--endpoints', server.endpoint, '--backup', backup.dir]
  await run(['context', 'set', 'prod', ...contextFlags], environment)
  const args = ['--context', 'prod', 'rollback', 'app/', '--changes', revisions.join()]
  const { code, stdout, stderr } = await run(args, environment)

  expect([code, `${stdout}`, stderr]).toEqual([
    7,
    '29 written, 0 deleted\n',
    '1 key is not reverted, because it has been modified again since:\n  app/105\n' +
      'Error: some keys were not reverted; check them, or leave them out with a narrower prefix\n',
  ])
  const { kvs } = await kv.range(prefixRange(Buffer.from('app/')))
  const theirs = ['app/105', 'app/120']
  expect(kvs.map(({ key, value }) => `${key}=${value}`)).toEqual(
    keys.map((key) => `${key}=${theirs.includes(key) ? 'theirs' : 'old'}`),
  )
  expect(snapshotsOpened).toBeGreaterThan(0)
  expect(snapshotsOpened).toBeLessThan(spanCount)
  await connection.close()
})
