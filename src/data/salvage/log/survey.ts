// This module reads a member's WAL once, and collects what the salvage needs to know about it.
import type { Files } from '../../../platform/files/files.js'
import { Entry, EntryType, HardState } from '../../../protocol/etcd/gen/raft.js'
import { AlarmRequest_AlarmAction as AlarmAction } from '../../../protocol/etcd/gen/rpc.js'
import { Metadata, SnapshotRecord } from '../../../protocol/etcd/gen/wal.js'
import { decodeMember, type MemberRecord } from '../../../storage/schema.js'
import { decodeV2Request, parseAttributesPath } from '../../../storage/v2-request.js'
import { type SegmentVisitor, scanDamagedSegment } from '../../../storage/wal/damaged-scan.js'
import { type LogRecord, RecordType, type SnapshotPosition } from '../../../storage/wal/record.js'
import { findCurrentCopy, listRepairCopies } from '../../../storage/wal/repair-copies.js'
import { segmentPaths } from '../../../storage/wal/segment.js'
import {
  canChangeAuth,
  canChangeKeys,
  decodeRequest,
  visitOperations,
} from '../../snapshot/wal/operations.js'
import { LoggedPuts } from './logged-puts.js'
import { type LogChunk, MemberLog } from './member-log.js'

/** An entry that can change something other than keys. */
export type LogEvent = { readonly index: number } & (
  | { readonly kind: 'auth' | 'alarm' }
  | { readonly kind: 'grant'; readonly lease: bigint; readonly ttlSeconds: number }
  | { readonly kind: 'revoke'; readonly lease: bigint }
  | { readonly kind: 'compaction'; readonly revision: number }
  | { readonly kind: 'version'; readonly version: string }
  | { readonly kind: 'members'; readonly entry: Entry }
)

type MemberAttributes = Pick<MemberRecord, 'name' | 'clientUrls'>

export interface LogSurvey {
  readonly log: MemberLog
  readonly memberId: bigint | undefined
  readonly clusterId: bigint | undefined
  /** The term of the last entry, or 0 if there is none. */
  readonly lastTerm: number
  /** The name and the client URLs that each member has published last, by its ID. */
  readonly attributes: ReadonlyMap<bigint, MemberAttributes>
  readonly puts: LoggedPuts
  readonly events: readonly LogEvent[]
  readonly snapshots: readonly SnapshotPosition[]
  /** The highest index that is known to be committed. The log may end before it. */
  readonly commitIndex: number
  /** What follows the last intact entry. */
  readonly end: 'clean' | 'torn' | 'damaged'
  /** Whether the last segment lacks the zeros that etcd preallocates. It is then cut, or full. */
  readonly lacksFreeSpace: boolean
  /** Whether an entry writes a key of the v2 API. */
  readonly hasV2Keys: boolean
  /** The files that hold what repairs have cut from the WAL. Only a current one was read. */
  readonly repairCopies: readonly { readonly file: string; readonly isCurrent: boolean }[]
}

/** A chunk is read and replayed at once, so this limits the memory of a replay. */
const chunkBytesMax = 256 * 1024

/** Surveys the WAL in `dir`. The survey is empty if there is no such directory. */
export async function surveyLog(dir: string | undefined, files: Files): Promise<LogSurvey> {
  const surveyor = new Surveyor()
  let lacksFreeSpace = false
  const { parts, repairCopies } = await listLogParts(dir, files)
  for (const { file, offset } of parts) {
    await using handle = await files.open(file, 'read')
    let isEmpty = true
    const visitor: SegmentVisitor = {
      onRecord(record, frame) {
        isEmpty = false
        surveyor.addRecord(record, file, frame)
      },
      onDamage: (damage) => surveyor.addDamage(damage),
    }
    await scanDamagedSegment(handle, visitor, offset)
    // A segment gets its name only after its first records are on disk.
    if (isEmpty && offset === 0) surveyor.addDamage({ isTorn: false })
    const tail = Buffer.alloc(64)
    await handle.read(tail, Math.max(0, (await handle.size()) - tail.length))
    lacksFreeSpace = tail.some((byte) => byte !== 0)
  }
  return { ...surveyor.finish(files), lacksFreeSpace, repairCopies }
}

/** Lists the files of the log in order, each with its position in a segment. */
async function listLogParts(
  dir: string | undefined,
  files: Files,
): Promise<{ parts: { file: string; offset: number }[] } & Pick<LogSurvey, 'repairCopies'>> {
  if (dir === undefined || !(await files.exists(dir))) return { parts: [], repairCopies: [] }
  const parts = (await segmentPaths(dir, files)).map((file) => ({ file, offset: 0 }))
  const copies = await listRepairCopies(dir, files)
  const last = parts.at(-1)
  const current = last && (await findCurrentCopy(last.file, copies, files))
  // A copy of the whole segment is read in its place.
  if (current?.offset === 0) parts.pop()
  if (current !== undefined) parts.push(current)
  const repairCopies = copies.map((copy) => ({ file: copy.file, isCurrent: copy === current }))
  return { parts, repairCopies }
}

class Surveyor {
  readonly #chunks: LogChunk[] = []
  /** The chunk that the next frame can extend. */
  #openChunk: LogChunk | undefined
  readonly #puts = new LoggedPuts()
  readonly #events: LogEvent[] = []
  readonly #snapshots: SnapshotPosition[] = []
  readonly #attributes = new Map<bigint, MemberAttributes>()
  #metadata: Metadata | undefined
  #lastTerm = 0
  #hasV2Keys = false
  #hardState: HardState = { term: 0, vote: 0n, commit: 0 }
  #end: LogSurvey['end'] = 'clean'

  addRecord({ type, data }: LogRecord, file: string, frame: { start: number; end: number }): void {
    const chunk = this.#openChunk
    if (chunk?.file !== file || chunk.end !== frame.start) this.#openChunk = undefined
    if (this.#end === 'torn') this.#end = 'damaged'
    try {
      if (type === RecordType.entry) this.#addEntry(Entry.decode(data), file, frame.start)
      else if (type === RecordType.state) this.#addState(HardState.decode(data))
      else if (type === RecordType.snapshot) this.#addSnapshot(SnapshotRecord.decode(data))
      else if (type === RecordType.metadata) this.#metadata ??= Metadata.decode(data)
      else this.addDamage({ isTorn: false })
    } catch {
      // The checksum does not cover the type, so a verified record can still fail to decode.
      this.addDamage({ isTorn: false })
    }
    if (this.#openChunk !== undefined) this.#openChunk.end = frame.end
  }

  addDamage({ isTorn }: { isTorn: boolean }): void {
    this.#openChunk = undefined
    this.#end = isTorn && this.#end === 'clean' ? 'torn' : 'damaged'
  }

  finish(files: Files): Omit<LogSurvey, 'lacksFreeSpace' | 'repairCopies'> {
    const log = new MemberLog(this.#chunks, files)
    return {
      log,
      memberId: this.#metadata?.NodeID,
      clusterId: this.#metadata?.ClusterID,
      lastTerm: this.#lastTerm,
      attributes: this.#attributes,
      puts: this.#puts,
      events: this.#events,
      snapshots: this.#snapshots,
      commitIndex: this.#hardState.commit,
      end: this.#end,
      hasV2Keys: this.#hasV2Keys,
    }
  }

  #addState(state: HardState): void {
    const { term, commit } = this.#hardState
    if (state.term < term || state.commit < commit) this.addDamage({ isTorn: false })
    else this.#hardState = state
  }

  #addSnapshot({ index, term, conf_state: confState }: SnapshotRecord): void {
    this.#snapshots.push({ index, term, confState })
    this.#lastTerm = Math.max(this.#lastTerm, term)
  }

  #addEntry(entry: Entry, file: string, start: number): void {
    const { Index: index } = entry
    const lastIndex = this.#chunks.at(-1)?.lastIndex ?? 0
    // No entry replaces a committed one, so this is a stale disk block of an older segment.
    if (index <= Math.min(lastIndex, this.#hardState.commit)) {
      this.addDamage({ isTorn: false })
      return
    }
    if (index <= lastIndex) this.#discardFrom(index)
    this.#addContents(entry)
    this.#lastTerm = entry.Term
    this.#end = 'clean'
    const chunk = this.#openChunk
    if (chunk !== undefined && index === lastIndex + 1 && start - chunk.start < chunkBytesMax) {
      chunk.lastIndex = index
      return
    }
    this.#openChunk = { file, start, end: start, firstIndex: index, lastIndex: index }
    this.#chunks.push(this.#openChunk)
  }

  /** Discards the uncommitted entries that a new leader replaces. */
  #discardFrom(index: number): void {
    while ((this.#events.at(-1)?.index ?? 0) >= index) this.#events.pop()
    while ((this.#chunks.at(-1)?.firstIndex ?? 0) >= index) this.#chunks.pop()
    const last = this.#chunks.at(-1)
    if (last !== undefined) last.lastIndex = Math.min(last.lastIndex, index - 1)
  }

  #addContents(entry: Entry): void {
    const { Index: index, Type, Data } = entry
    if (Type === EntryType.EntryConfChange && Data !== undefined) {
      this.#events.push({ kind: 'members', index, entry: { ...entry, Data: Buffer.from(Data) } })
    }
    const request = decodeRequest(entry)
    if (request === undefined) {
      const v2Request = Type === EntryType.EntryNormal && Data ? decodeV2Request(Data) : undefined
      this.#hasV2Keys ||= /^(PUT|POST) \/1\//.test(`${v2Request?.Method} ${v2Request?.Path}`)
      const id = parseAttributesPath(v2Request?.Path ?? '')
      // The value is the JSON of a member without its ID.
      const member = id && decodeMember(`{"id":${id},${v2Request?.Val.slice(1)}`)
      if (member) this.#attributes.set(id, { name: member.name, clientUrls: member.clientUrls })
      return
    }
    const { member_ID: memberId = 0, member_attributes: attributes } =
      request.cluster_member_attr_set ?? {}
    if (attributes !== undefined) {
      const { name, client_urls: clientUrls } = attributes
      this.#attributes.set(BigInt(memberId), { name, clientUrls })
    }
    const { lease_grant: grant, lease_revoke: revoke, compaction, alarm } = request
    if (revoke) this.#events.push({ kind: 'revoke', index, lease: BigInt(revoke.ID) })
    else if (canChangeKeys(request)) {
      visitOperations(request, { onPut: (put) => this.#puts.add(put, index) })
    } else if (grant) {
      const ttlSeconds = Number(grant.TTL)
      this.#events.push({ kind: 'grant', index, lease: BigInt(grant.ID), ttlSeconds })
    } else if (request.cluster_version_set) {
      this.#events.push({ kind: 'version', index, version: request.cluster_version_set.ver })
    } else if (compaction) {
      this.#events.push({ kind: 'compaction', index, revision: Number(compaction.revision) })
    } else if (alarm && alarm.action !== AlarmAction.GET)
      this.#events.push({ kind: 'alarm', index })
    else if (canChangeAuth(request)) this.#events.push({ kind: 'auth', index })
  }
}
