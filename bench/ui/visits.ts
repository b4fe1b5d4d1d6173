// This module starts a server with a million keys in one directory, for the web UI and terminal UI
// benchmarks.
import { rmSync } from 'node:fs'
import path from 'node:path'
import { encodeKeyValue, type Records, writeRecords } from '../../scripts/generate/big-snapshot.js'
import { encodeRevision } from '../../src/storage/schema.js'
import { clientEnv, measureRun, tsctl } from '../harness/processes.js'
import { bundledServer, type MeasuredServer, startServer } from '../harness/servers.js'

export const keyCount = Number(process.env.BENCH_PAGE_KEYS ?? 1_000_000)

/** The consecutive keys `/visits/0000000`, `/visits/0000001` and so on. */
const visits: Records = {
  count: keyCount,
  recordOf(index) {
    const revision = 2 + index
    const revisions = { create_revision: `${revision}`, mod_revision: `${revision}` }
    const key = Buffer.from(`/visits/${String(index).padStart(7, '0')}`)
    const value = Buffer.from(`{"page":"/p/${index % 9973}","ms":${index % 900}}`)
    return {
      key: encodeRevision(revision, 0),
      value: encodeKeyValue({ key, value, version: '1', ...revisions }),
    }
  },
}

export async function startVisitsServer(dir: string): Promise<MeasuredServer> {
  const file = path.join(dir, 'visits.db')
  const dataDir = path.join(dir, 'visits')
  rmSync(dataDir, { recursive: true, force: true })
  await writeRecords(file, visits)
  const restoreArgs = ['snapshot', 'restore', file, `--data-dir=${dataDir}`]
  await measureRun(tsctl, restoreArgs, { env: clientEnv(0) })
  rmSync(file)
  type ServerLocation = Parameters<typeof bundledServer.args>[0]
  const args = (location: ServerLocation): string[] => bundledServer.args({ ...location, dataDir })
  return startServer({ ...bundledServer, args })
}
