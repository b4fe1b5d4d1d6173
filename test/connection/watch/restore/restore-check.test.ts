// Tests the comparison of a baseline with a server that counts a key which listings leave out, or
// that has not reached the baseline's revision.
import { expect, test } from 'vitest'
import { findRestore } from '../../../../src/connection/watch/restore/restore-check.js'
import { prefixRange } from '../../../../src/protocol/etcd/key-range.js'
import { connected } from '../../../support/clients/connecting.js'
import { startEmbedded } from '../../../support/servers/embedded.js'

test.each([
  ["kine's own key is no evidence", 'compact_rev_key', undefined],
  ['any other key is', 'another', 'it has other keys at revision 3'],
])('%s of a restore', async (_name, internalKey, evidence) => {
  await using server = await startEmbedded({ storage: 'memory' })
  await using real = await connected(server.endpoint)
  const listed = { key: Buffer.from('config'), value: Buffer.from('1'), mod_revision: '2' }
  await real.kv.put(listed)
  await real.kv.put({ key: Buffer.from('compact_rev_key') })
  const connection = { ...real, abilities: { internalKey: Buffer.from(internalKey) } }
  const baseline = { revision: 3n, keyCount: 1, newestKey: listed, completeAfter: 0n }
  const range = prefixRange(Buffer.from('co'))
  expect(await findRestore(range, baseline, { connection, call: {} })).toBe(evidence)
})

const key = Buffer.from('config')
const lostEvent = { key, value: Buffer.from('lost'), mod_revision: '4' }

test.each([
  ['deletion', { lastDeletion: { ...lostEvent, key: Buffer.from('copy') }, completeAfter: 3n }],
  ['put', { newestKey: lostEvent, completeAfter: 4n }],
  ['last put', { newestKey: { ...lostEvent, key: Buffer.from('copy') }, completeAfter: 3n }],
  ['listing', { keyCount: 0, completeAfter: 0n }],
])('a %s at a revision that the cluster has not reached shows a restore', async (_name, seen) => {
  await using server = await startEmbedded({ storage: 'memory' })
  await using connection = await connected(server.endpoint)
  for (const value of ['1', '2']) await connection.kv.put({ key, value: Buffer.from(value) })
  const range = prefixRange(Buffer.from('co'))
  const deps = { connection, call: { deadlineMs: 5000 } }
  expect(await findRestore(range, { revision: 4n, ...seen }, deps)).toBe(
    'it no longer has revision 4',
  )
})
