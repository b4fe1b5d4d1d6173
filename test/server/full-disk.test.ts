// Tests a single-member cluster with a full disk: the member rejects writes, can be stopped, and
// has all its data after a restart. The conformance tests cover a full disk in a multi-member
// cluster.
import { expect, test } from 'vitest'
import { systemFiles } from '../../src/platform/files.js'
import { connected, failure } from '../connection/connecting.js'
import { eventually } from '../support/cluster.js'
import { startEmbedded } from '../support/embedded.js'
import { fillingFiles } from '../support/filling-files.js'

const put = async (endpoint: string, key: string, deadlineMs = 60_000) => {
  await using connection = await connected(endpoint)
  await connection.kv.put({ key: Buffer.from(key), value: Buffer.from('v') }, { deadlineMs })
}

const healthReason = async (endpoint: string): Promise<unknown> => {
  const response = await fetch(`http://${endpoint}/health`)
  return ((await response.json()) as { reason: string }).reason
}

const listKeys = async (endpoint: string, more = {}) => {
  await using connection = await connected(endpoint)
  const all = { key: Buffer.alloc(1), range_end: Buffer.alloc(1) }
  const { kvs } = await connection.kv.range({ ...all, ...more }, { deadlineMs: 60_000 })
  return kvs.map(({ key }) => key.toString())
}

test('a member that is stopped while its disk is full keeps all its data', async () => {
  const disk = fillingFiles(systemFiles)
  await using embedded = await startEmbedded({ files: disk })
  await put(embedded.endpoint, 'a')
  disk.isFull = true
  await embedded.stop()
  disk.isFull = false
  await embedded.restart()
  expect(await listKeys(embedded.endpoint)).toEqual(['a'])
})

test('a single member serves reads while its disk is full and accepts writes again afterwards', async () => {
  const disk = fillingFiles(systemFiles)
  await using embedded = await startEmbedded({ files: disk })
  await put(embedded.endpoint, 'a')
  disk.isFull = true
  // This put is in the member's log, which is waiting for free space, so its outcome is still
  // unknown.
  const pendingPut = failure(put(embedded.endpoint, 'unsure', 500))
  // Some of these reads arrive before the member detects the full disk, and some after.
  const reads = Array.from({ length: 20 }, () => listKeys(embedded.endpoint))
  for (const keyNames of await Promise.all(reads)) expect(keyNames).toEqual(['a'])
  await pendingPut
  const error = await failure(put(embedded.endpoint, 'refused'))
  expect(error.message).toBe('etcdserver: no space left on the disk of this member')
  expect(await healthReason(embedded.endpoint)).toBe('DISK FULL')
  expect(await listKeys(embedded.endpoint)).toEqual(['a'])
  disk.isFull = false
  await eventually('it takes writes again', () => put(embedded.endpoint, 'b').then(() => true))
  expect(await listKeys(embedded.endpoint)).toEqual(['a', 'b', 'unsure'])
  expect(await healthReason(embedded.endpoint)).toBe('')
})
