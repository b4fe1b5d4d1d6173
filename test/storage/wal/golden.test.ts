// Tests that the WAL of a single restored member is byte for byte the one that etcdutl 3.5 and 3.6
// write.
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { ConfChange, ConfState } from '../../../src/protocol/etcd/gen/raft.js'
import { createWal } from '../../../src/storage/wal/open.js'
import { readWalSnapshots } from '../../../src/storage/wal/reader.js'
import { dir, emptyDisk, firstFile, metadata, reopenWal } from '../../support/storage/small-log.js'

const golden = Buffer.from(
  readFileSync('fixtures/disk/wal/restored-member.hex', 'utf8').replaceAll('\n', ''),
  'hex',
)
const { nodeId } = metadata
const confState = ConfState.fromPartial({ voters: [nodeId] })

test('the log of a restored member equals the one that etcdutl writes', async () => {
  const { files, options } = await emptyDisk({ segmentBytes: 64_000_000 })
  const wal = await createWal(dir, metadata, options)
  const member = '{"id":10276657743932975437,"peerURLs":["http://localhost:2380"],"name":"default"}'
  const change = { id: 0n, type: 0 as const, node_id: nodeId, context: Buffer.from(member) }
  const data = Buffer.from(ConfChange.encode(change).finish())
  const entry = { Type: 1 as const, Term: 1, Index: 1, Data: data }
  await wal.save({ term: 1, vote: nodeId, commit: 1 }, [entry], true)
  await wal.saveSnapshot({ index: 1, term: 1, confState })
  await wal.close()

  const content = await files.readFile(firstFile)
  expect(content.length).toBe(64_000_000)
  expect(content.subarray(0, 288).toString('hex')).toBe(golden.toString('hex'))
  expect(content.subarray(288).equals(Buffer.alloc(content.length - 288))).toBe(true)

  expect(await readWalSnapshots(dir, options)).toMatchObject([
    { index: 0, term: 0 },
    { index: 1, term: 1, confState },
  ])
  const opened = await reopenWal(dir, { index: 0, term: 0 }, options)
  expect(opened).toMatchObject({
    metadata,
    hardState: { term: 1, vote: nodeId, commit: 1 },
    entries: [entry],
  })
  await opened.wal.close()
})
