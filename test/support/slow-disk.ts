// This module runs the bundled server on a disk whose syncs take as long as a test says. The real
// sync is left out, so that the speed of the machine's disk does not matter.
import { setTimeout as delay } from 'node:timers/promises'
import { type Files, systemFiles } from '../../src/platform/files.js'
import { type EmbeddedServer, startEmbedded } from './embedded.js'

export async function startServerWithDisk(disk: { syncMs: number }): Promise<EmbeddedServer> {
  const files: Files = {
    ...systemFiles,
    async open(file, mode) {
      const sync = async (): Promise<void> => (disk.syncMs > 0 ? delay(disk.syncMs) : undefined)
      return { ...(await systemFiles.open(file, mode)), sync }
    },
  }
  return startEmbedded({ files, config: { name: 'a' } })
}
