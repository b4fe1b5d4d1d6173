// A test helper: an embedded server with a backup whose agent the test starts and stops.
import { mkdir } from 'node:fs/promises'
import path from 'node:path'
import { createFolderStore } from '../../../src/data/backup/store/store.js'
import { systemFiles } from '../../../src/platform/files/files.js'
import { open } from '../clients/connecting.js'
import { temporaryDir } from '../disks/temporary-dir.js'
import { startEmbedded } from '../servers/embedded.js'
import { startTestAgent } from './test-agent.js'

export type BackedUpCluster = Awaited<ReturnType<typeof startBackedUpCluster>>

export async function startBackedUpCluster() {
  const server = await startEmbedded({ storage: 'memory' })
  const { dir, removeDir } = temporaryDir('backed-up-')
  const folder = path.join(dir, 'backup')
  await mkdir(folder)
  const connection = await open(server.endpoint)
  const { kv } = connection
  const revision = async (): Promise<number> =>
    Number((await kv.range({ key: Buffer.from('x') })).header?.revision)
  return {
    endpoint: server.endpoint,
    connection,
    /** A temporary directory, which contains `folder`. */
    dir,
    folder,
    revision,
    put: (key: string, value: string, lease = '0') =>
      kv.put({ key: Buffer.from(key), value: Buffer.from(value), lease }),
    delete: (key: string, end = '') =>
      kv.deleteRange({ key: Buffer.from(key), range_end: Buffer.from(end) }),
    compact: async () => kv.compact({ revision: String(await revision()) }),
    /** Runs the agent during `write`. The backup must be new, or the cluster compacted past it. */
    async record(write: () => Promise<unknown>): Promise<void> {
      const agent = startTestAgent(createFolderStore(folder, systemFiles), connection)
      await agent.waitForLog('took a snapshot')
      await write()
      await agent.waitForRevision(await revision())
      await agent.stop()
    },
    async [Symbol.asyncDispose]() {
      await connection.close()
      await server[Symbol.asyncDispose]()
      await removeDir()
    },
  }
}
