// Tests that tsctl reads the WAL and `.snap` files of a real etcd, and that etcd reads those of
// tsctl.
import { cp, mkdir, readdir, readFile, rm } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { systemFiles } from '../../../src/platform/files/files.js'
import { silentLog } from '../../../src/platform/log.js'
import { ConfChange, ConfState, Entry, HardState } from '../../../src/protocol/etcd/gen/raft.js'
import { InternalRaftRequest } from '../../../src/protocol/etcd/gen/raft_internal.js'
import { Metadata, SnapshotRecord } from '../../../src/protocol/etcd/gen/wal.js'
import { encodeMember } from '../../../src/storage/schema.js'
import { readNewestSnapFile, writeSnapFile } from '../../../src/storage/snap-file.js'
import { createWal } from '../../../src/storage/wal/open.js'
import { readWal, readWalSnapshots } from '../../../src/storage/wal/reader.js'
import { RecordType, RecordWriter } from '../../../src/storage/wal/record.js'
import { scanSegment } from '../../../src/storage/wal/scan.js'
import { connected } from '../../support/clients/connecting.js'
import { eventually } from '../../support/servers/cluster.js'
import { waitForSnapshots } from '../../support/servers/etcd-snapshots.js'
import { installedClusterVersion, isEtcdSince } from '../../support/servers/etcd-version.js'
import { describeWithEtcd, type RealEtcd, startRealEtcd } from '../../support/servers/real-etcd.js'
import { metadata, origin, reopenWal } from '../../support/storage/small-log.js'

const options = { files: systemFiles, log: silentLog }
const memberPath = (etcd: RealEtcd, name: string) => `${etcd.dir}/data/member/${name}`

/** Returns the log entry that a server proposes for a put. */
function putEntry(index: number, term: number, [key, value]: [string, string]): Entry {
  const request = InternalRaftRequest.fromPartial({
    header: { ID: String(1000 + index) },
    put: { key: Buffer.from(key), value: Buffer.from(value), lease: '0' },
  })
  const data = Buffer.from(InternalRaftRequest.encode(request).finish())
  return { Type: 0, Term: term, Index: index, Data: data }
}

/** Decodes all records of a segment and encodes them again. */
async function reencodeSegment(
  file: string,
): Promise<{ again: Buffer; used: Buffer; count: number }> {
  const handle = await systemFiles.open(file, 'read')
  const frames = new RecordWriter(0)
  let count = 1
  frames.addChecksum()
  const end = await scanSegment({ handle, file, isLast: true }, 0, ({ type, data }) => {
    count++
    if (type === RecordType.entry) frames.addEntry(Entry.decode(data))
    if (type === RecordType.state) frames.addState(HardState.decode(data))
    if (type === RecordType.snapshot) {
      const { index, term, conf_state: confState } = SnapshotRecord.decode(data)
      frames.addSnapshot({ index, term, ...(confState && { confState }) })
    }
    if (type === RecordType.metadata) {
      const { NodeID, ClusterID } = Metadata.decode(data)
      frames.addMetadata({ nodeId: NodeID, clusterId: ClusterID })
    }
  })
  await handle.close()
  const used = (await readFile(file)).subarray(0, end.offset)
  return { again: Buffer.from(frames.bytes), used, count }
}

describeWithEtcd('a real etcd', () => {
  test('writes a WAL that tsctl reads and, before 3.7, re-encodes to the same bytes', async () => {
    await using etcd = await startRealEtcd({ flags: ['--snapshot-count=8'] })
    await using connection = await connected(etcd.endpoint)
    // etcd serves clients before it has logged the version, which the last snapshot must have.
    await eventually('the cluster version', async () => {
      const text = await (await fetch(`http://${etcd.endpoint}/version`)).text()
      return text.includes('not_decided') ? undefined : text
    })
    for (let at = 0; at < 20; at++) {
      const value = Buffer.alloc(1 + at * 100, 'x')
      await connection.kv.put({ key: Buffer.from(`key${at}`), value })
    }
    await waitForSnapshots(etcd, 2)
    await etcd.stop('SIGKILL')
    const walDir = memberPath(etcd, 'wal')
    const [first = ''] = (await readdir(walDir)).filter((name) => name.endsWith('.wal'))
    const { again, used, count } = await reencodeSegment(`${walDir}/${first}`)
    expect(count).toBeGreaterThan(25)
    // etcd 3.7 leaves out the fields of an entry that are zero. Its file need not be shorter,
    // because records are padded to eight bytes.
    if (!isEtcdSince('3.7')) expect(again.equals(used)).toBe(true)

    const log = await readWal(walDir, origin, options)
    expect(log.entries.map(({ Index }) => Index)).toEqual(log.entries.map((_, at) => at + 1))
    const puts = log.entries.flatMap((entry) => describePut(entry))
    expect(puts).toEqual(Array.from({ length: 20 }, (_, at) => `key${at}=${1 + at * 100}`))

    const positions = await readWalSnapshots(walDir, options)
    expect(positions.length).toBeGreaterThan(2)
    const usable = (at: { index: number }) => positions.some(({ index }) => index === at.index)
    const snap = await readNewestSnapFile(memberPath(etcd, 'snap'), usable, options)
    expect(snap).toMatchObject({
      ...positions.at(-1),
      confState: { voters: [log.metadata.nodeId], learners: [] },
      tree: {
        members: [{ id: log.metadata.nodeId, isLearner: false, attributes: { name: 'default' } }],
        removedIds: [],
        version: installedClusterVersion,
      },
    })
  })

  test('resumes from its WAL after tsctl has appended to it', async () => {
    await using etcd = await startRealEtcd()
    await etcd.etcdctl(['put', 'theirs', '1'])
    await etcd.stop()
    const { wal, hardState, entries } = await reopenWal(memberPath(etcd, 'wal'), origin, options)
    const { term } = hardState
    const next = (entries.at(-1)?.Index ?? 0) + 1
    const ours = Array.from({ length: 50 }, (_, at) =>
      putEntry(next + at, term, [`ours${at}`, `value${at}`]),
    )
    await wal.save({ ...hardState, commit: next + 49 }, ours, true)
    await wal.close()
    await etcd.start()
    expect(await etcd.etcdctl(['get', 'theirs'])).toBe('theirs\n1\n')
    expect(await etcd.etcdctl(['get', 'ours49'])).toBe('ours49\nvalue49\n')
    const keys = await etcd.etcdctl(['get', 'ours', '--prefix', '--keys-only'])
    expect(keys.split('\n').filter((line) => line !== '').length).toBe(50)
    await etcd.etcdctl(['put', 'theirs', '2'])
    await etcd.stop()
    const again = await reopenWal(memberPath(etcd, 'wal'), origin, options)
    expect(again.entries.flatMap((entry) => describePut(entry)).at(-1)).toBe('theirs=1')
    await again.wal.close()
  })

  test('starts from a WAL written by tsctl, with and without a .snap file', async () => {
    await using etcd = await startRealEtcd()
    await etcd.stop()
    const { dir } = etcd
    await rm(`${dir}/data`, { recursive: true })
    await mkdir(memberPath(etcd, 'snap'), { recursive: true, mode: 0o700 })
    const { nodeId } = metadata
    const peerUrls = ['http://localhost:2380']
    const wal = await createWal(memberPath(etcd, 'wal'), metadata, {
      ...options,
      segmentBytes: 4096,
    })
    const member = { id: nodeId, peerUrls, isLearner: false, name: '', clientUrls: [] }
    const change: ConfChange = {
      id: 0n,
      type: 0,
      node_id: nodeId,
      context: Buffer.from(encodeMember(member)),
    }
    const first: Entry = {
      Type: 1,
      Term: 1,
      Index: 1,
      Data: Buffer.from(ConfChange.encode(change).finish()),
    }
    await wal.save({ term: 1, vote: nodeId, commit: 1 }, [first], true)
    for (let index = 2; index <= 101; index++) {
      const put = putEntry(index, 1, [`key${index}`, 'v'.repeat(index)])
      await wal.save({ term: 1, vote: nodeId, commit: index }, [put], true)
    }
    await wal.close()
    expect((await readdir(memberPath(etcd, 'wal'))).length).toBeGreaterThan(3)

    // All state comes from the WAL, because there is no .snap file or db yet.
    await etcd.start()
    expect(await etcd.etcdctl(['get', 'key101'])).toBe(`key101\n${'v'.repeat(101)}\n`)
    await etcd.stop()

    // With a .snap file in the middle of the log, the members are read from that file.
    const opened = await reopenWal(memberPath(etcd, 'wal'), origin, options)
    const confState = ConfState.fromPartial({ voters: [nodeId] })
    const attributes = { name: 'from-snap', clientUrls: ['http://localhost:1'] }
    const tree = {
      members: [{ id: nodeId, peerUrls, isLearner: false, attributes }],
      removedIds: [0xabcn],
      version: '3.4.0',
    }
    await writeSnapFile(memberPath(etcd, 'snap'), { index: 50, term: 1, confState, tree }, options)
    await opened.wal.saveSnapshot({ index: 50, term: 1, confState })
    await opened.wal.close()
    await cp(`${dir}/data`, `${dir}/kept`, { recursive: true })
    await etcd.start()
    expect(await etcd.etcdctl(['get', 'key101'])).toBe(`key101\n${'v'.repeat(101)}\n`)
    expect(await etcd.etcdctl(['member', 'list'])).toContain('8e9e05c52164694d, started, default')
    await etcd.etcdctl(['put', 'after', '1'])
    await etcd.stop()
    const snapFile = await readNewestSnapFile(`${dir}/kept/member/snap`, () => true, options)
    expect(snapFile).toEqual({ index: 50, term: 1, confState, tree })
  })
})

function describePut({ Type, Data }: Entry): string[] {
  if (Type !== 0 || Data === undefined || Data.length === 0) return []
  try {
    const { put } = InternalRaftRequest.decode(Data)
    if (put === undefined) return []
    const size = put.value.length
    return [`${put.key}=${size}`]
  } catch {
    // This is a v2 API request, which etcd 3.4 uses to publish its member attributes.
    return []
  }
}
