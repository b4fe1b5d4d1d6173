// Tests that the library and the TLS flags refuse a URL where they need a local path.
import { expect, test } from 'vitest'
import * as library from '../../../src/sdk/index.js'
import { run } from '../../support/cli/run.js'

const url = 'gs://backups/prod'

async function* noBlobs() {}

test.each<[string, () => Promise<unknown>]>([
  ['saveSnapshot', () => library.saveSnapshot(noBlobs(), url)],
  ['snapshotStatus', () => library.snapshotStatus(url)],
  ['snapshotRange', () => library.snapshotRange(url, {})],
  ['restoreSnapshot', () => library.restoreSnapshot('a.db', { dataDir: url })],
  ['startServer', () => library.startServer({ storage: { dir: url } })],
  ['startServer with files', () => library.startServer({ load: { keys: [url] } })],
  ['startCluster', () => library.startCluster({ dir: url })],
])('%s refuses a URL', async (_, call) => {
  await expect(call()).rejects.toThrow(`${url} is a URL, but a local path is required`)
})

test.each(['--cacert', '--cert', '--key'])('%s refuses a URL', async (flag) => {
  const { stderr } = await run([flag, url, 'get', 'key'])
  expect(stderr).toContain('must be a local path, not a URL')
})
