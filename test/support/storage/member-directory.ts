// This module writes the data directory that a member has after given requests, so that a test can
// place the damage exactly. test/simulation/salvage/ uses directories that a real etcd has written.
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { salvage } from '../../../src/data/salvage/salvage.js'
import {
  applyLoggedRequest,
  createReplayState,
  loadStateWithoutKeys,
} from '../../../src/data/snapshot/wal/replay.js'
import { systemFiles as files } from '../../../src/platform/files/files.js'
import { systemRandom as random } from '../../../src/platform/random.js'
import { KeyValue } from '../../../src/protocol/etcd/gen/kv.js'
import { InternalRaftRequest } from '../../../src/protocol/etcd/gen/raft_internal.js'
import { Request as V2Request } from '../../../src/protocol/etcd/gen/v2.js'
import { openDatabase } from '../../../src/storage/bbolt/reader.js'
import { createDatabase, type Item } from '../../../src/storage/bbolt/writer.js'
import { encodeAuthBuckets, encodeLeaseBucket } from '../../../src/storage/bucket-items.js'
import { bootstrapEntries } from '../../../src/storage/initial-cluster.js'
import * as schema from '../../../src/storage/schema.js'
import { RecordWriter } from '../../../src/storage/wal/record.js'
import { describeSegment } from '../../../src/storage/wal/segment.js'
import { testDir } from '../disks/test-dirs.js'
import { framesOf } from './small-log.js'

export const pageBytes = 4096
const bytes = (text: string) => Buffer.from(text)

export const put = (key: string, value: string, lease = '0') => ({
  put: { key: bytes(key), value: bytes(value), lease },
})
export const del = (key: string) => ({ delete_range: { key: bytes(key) } })
export const compact = (revision: number) => ({ compaction: { revision: `${revision}` } })
export const alarm = (action: number, type = 1) => ({
  alarm: { action, memberID: '1', alarm: type },
})
export const grant = (id: number) => ({ lease_grant: { ID: `${id}`, TTL: '600' } })

/** Puts the keys k2, k3 and so on. If they come first, each has its number as its revision. */
export const puts = (last: number, first = 2) =>
  Array.from({ length: last - first + 1 }, (_, i) =>
    put(`k${first + i}`, `<${first + i}>`.padEnd(1000, '.')),
  )

interface MemberOptions {
  /** The number of requests that the database reflects. */
  stored?: number
  /** The number of requests that are purged from the log. */
  purged?: number
  /** The number of requests that are known to be committed. */
  committed?: number
  voters?: number
  /** Changes the records of the members, by their position. */
  records?: readonly Partial<schema.MemberRecord>[]
  /** The position of the member among the voters. */
  position?: number
  term?: number
  clusterId?: bigint
  /** Adds a snapshot record after this many requests. */
  snapshot?: number
  /** The requests from which the database is built, if they are not those of the log. */
  storedRequests?: readonly object[]
}

export async function createMember(requests: readonly object[], options: MemberOptions = {}) {
  const { stored = requests.length, committed = requests.length, purged, voters = 1 } = options
  const parent = testDir()
  const dir = path.join(parent, 'data')
  for (const name of ['snap', 'wal']) await mkdir(`${dir}/member/${name}`, { recursive: true })
  const members = Array.from({ length: voters }, (_, i) => ({
    id: BigInt(0xa1 + i),
    name: `m${i + 1}`,
    isLearner: false,
    peerUrls: [`http://127.0.0.${i + 1}:2380`],
    // `doctor --from` dials these, so they have a port at which nothing listens.
    clientUrls: [`http://127.0.0.1:${i + 1}`],
    ...options.records?.[i],
  }))
  const db = `${dir}/member/snap/db`
  const state = apply(options.storedRequests ?? requests.slice(0, stored))
  await createDatabase(db, bucketsOf(state, members, voters + stored), { files })

  const log = new RecordWriter(0)
  log.addChecksum()
  const { position = 0, term = 2, clusterId = 1n } = options
  log.addMetadata({ nodeId: BigInt(0xa1 + position), clusterId })
  if (purged === undefined) {
    log.addSnapshot({ index: 0, term: 0 })
    for (const entry of bootstrapEntries(members)) log.addEntry(entry)
  }
  for (const [i, request] of requests.entries()) {
    const Index = voters + i + 1
    if (i < (purged ?? 0)) continue
    const Data = encodeRequest(request)
    log.addEntry({ Type: 0, Term: term, Index, Data })
    if (i < committed) log.addState({ term, vote: 0xa1n, commit: Index })
    if (i + 1 === options.snapshot) log.addSnapshot({ index: Index, term })
  }
  const segment =
    purged === undefined ? describeSegment(0, 0) : describeSegment(1, voters + purged + 1)
  const wal = `${dir}/member/wal/${segment.name}`
  await writeFile(wal, Buffer.concat([log.bytes, Buffer.alloc(2 * pageBytes)]))
  const target = `${parent}/salvaged.db`
  const items = apply(requests).store.range(Buffer.of(0), Buffer.of(0)).items
  return {
    ...{ parent, dir, db, wal, target },
    /** The keys after all requests. */
    keys: new Map(items.map(({ key, encoded }) => [`${key}`, describeRecord(encoded)])),
    async salvage(path = dir) {
      const report = await salvage(target, { path }, { files, random })
      return { ...report, ...(await readSnapshot(target)) }
    },
  }
}

export type Member = Awaited<ReturnType<typeof createMember>>

/** Encodes a request. One with the field `v2` becomes a bare request of the v2 API. */
function encodeRequest(request: { v2?: object }): Buffer {
  const writer =
    request.v2 === undefined
      ? InternalRaftRequest.encode(InternalRaftRequest.fromPartial(request as object))
      : V2Request.encode(V2Request.fromPartial(request.v2))
  return Buffer.from(writer.finish())
}

function apply(requests: readonly object[]) {
  const state = createReplayState(random)
  for (const request of requests) {
    applyLoggedRequest(state, { request: InternalRaftRequest.fromPartial(request), index: 0 })
  }
  Array.from(state.store.compactionSteps())
  return state
}

function bucketsOf(
  { store, auth, lessor, alarms }: ReturnType<typeof apply>,
  members: schema.MemberRecord[],
  index: number,
) {
  const compaction =
    store.compactRevision > 0 ? [schema.encodeRevision(store.compactRevision, 0)] : []
  const items: Record<string, Item[]> = {
    ...encodeAuthBuckets(auth.records()),
    key: [...store.records()].map((it) => ({
      key: schema.encodeRevision(it.main, it.sub, it.tombstone),
      value: it.encoded,
    })),
    alarm: alarms.list().map((it) => ({ key: schema.encodeAlarmKey(it), value: Buffer.alloc(0) })),
    lease: encodeLeaseBucket(lessor.records()),
    members: members.map((it) => ({
      key: bytes(it.id.toString(16)),
      value: bytes(schema.encodeMember(it)),
    })),
    meta: [
      { key: schema.metaKey.consistentIndex, value: schema.encodeUint64(index) },
      ...compaction.map((value) => ({ key: schema.metaKey.finishedCompactRevision, value })),
    ],
  }
  return schema.bucketNames.map((name) => ({ name, items: items[name] ?? [] }))
}

function describeRecord(encoded: Buffer): string {
  const { value, create_revision, mod_revision, version, lease } = KeyValue.decode(encoded)
  return [`${value}`.replace(/\.+$/, ''), create_revision, mod_revision, version, lease].join(' ')
}

export async function readSnapshot(file: string) {
  await using database = await openDatabase(file, { files })
  const keys = new Map<string, string>()
  for await (const leaf of database.leaves('key')) {
    for (const { key, value } of leaf) {
      const name = `${KeyValue.decode(value).key}`
      if (key.length === schema.tombstoneKeySize) keys.delete(name)
      else keys.set(name, describeRecord(value))
    }
  }
  const { auth, lessor } = await loadStateWithoutKeys(database)
  return { keys, users: auth.userNames(), leases: lessor.records() }
}

export async function editFile(file: string, edit: (content: Buffer) => Buffer): Promise<void> {
  await writeFile(file, edit(await readFile(file)))
}

function offsetOf(content: Buffer, text: string | Buffer): number {
  if (!content.includes(text)) throw new Error(`the file does not contain ${text}`)
  return content.indexOf(text)
}

/** Zeroes the page, or the smaller unit, that contains `text`. */
export const zeroAround = (file: string, text: string | Buffer, unitBytes = pageBytes) =>
  editFile(file, (content) => {
    const start = Math.floor(offsetOf(content, text) / unitBytes) * unitBytes
    return content.fill(0, start, start + unitBytes)
  })

/** Zeroes 512 bytes from the length field of the WAL record that contains `text`. */
export const loseRecord = (wal: string, text: string) =>
  editFile(wal, (content) => {
    const { offset } = framesOf(content).findLast((it) => it.offset < offsetOf(content, text))
    return content.fill(0, offset, offset + 512)
  })

export const overwrite = (file: string, text: string, replacement: string) =>
  editFile(file, (content) => {
    content.write(replacement, offsetOf(content, text))
    return content
  })

export const zeroBranches = (file: string) =>
  editFile(file, (content) => {
    for (let start = 0; start < content.length; start += pageBytes) {
      if (content.readUInt16LE(start + 8) === 1) content.fill(0, start, start + pageBytes)
    }
    return content
  })

/** Adds the leaves of another database as free pages. */
export async function addFreePages(file: string, other: string, isKept = (_page: Buffer) => true) {
  const source = await readFile(other)
  await editFile(file, (content) => {
    const pages: Buffer[] = []
    for (let start = 0; start < source.length; start += pageBytes) {
      const page = source.subarray(start, start + pageBytes)
      if (page.readUInt16LE(8) !== 2 || page.includes('consistent_index') || !isKept(page)) continue
      page.writeUInt32LE(content.length / pageBytes + pages.length)
      pages.push(page)
    }
    return Buffer.concat([content, ...pages])
  })
}

export const noLosses = { revisions: [], auth: false, leases: false }
