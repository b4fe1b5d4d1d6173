// This module cuts the records of a real WAL into segments, as etcd does every 64 MB.
import assert from 'node:assert'
import { Entry, HardState } from '../../../src/protocol/etcd/gen/raft.js'
import { SnapshotRecord, Record as WalRecord } from '../../../src/protocol/etcd/gen/wal.js'
import { crc32c } from '../../../src/storage/crc32c.js'
import { RecordType } from '../../../src/storage/wal/record.js'

export interface EntryLocation {
  readonly index: number
  /** The offset of the preceding record, whose checksum is needed to verify this one. */
  readonly previousStart: number
  readonly start: number
  readonly end: number
}

export interface Segment {
  /** The path below the data directory. */
  readonly name: string
  readonly bytes: Buffer
  readonly entries: readonly EntryLocation[]
}

export function readWalRecords(file: Buffer): WalRecord[] {
  const records: WalRecord[] = []
  for (let offset = 0; file.readUInt32LE(offset) > 0; ) {
    const length = file.readUInt32LE(offset)
    records.push(WalRecord.decode(Buffer.from(file.subarray(offset + 8, offset + 8 + length))))
    offset += 8 + length + paddingBytes(length)
  }
  return records
}

const paddingBytes = (length: number): number => -length & 7

const dataOfType = (records: readonly WalRecord[], wantedType: number): Buffer[] =>
  records.flatMap(({ type, data }) => (type === wantedType && data ? [data] : []))

export const entryIndexes = (records: readonly WalRecord[]): number[] =>
  dataOfType(records, RecordType.entry).map((data) => Entry.decode(data).Index)

/** Returns the index of the newest committed snapshot. etcd never purges the log beyond it. */
export function lastSnapshotIndex(records: readonly WalRecord[]): number {
  const { commit } = HardState.decode(dataOfType(records, RecordType.state).at(-1) ?? Buffer.of())
  const snapshots = dataOfType(records, RecordType.snapshot).map((d) => SnapshotRecord.decode(d))
  return Math.max(...snapshots.map(({ index }) => index).filter((index) => index <= commit))
}

/** Begins a new segment at each of the entries `cutIndexes`. */
export function cutSegments(records: readonly WalRecord[], cutIndexes: number[]): Segment[] {
  const metadata = records.find(({ type }) => type === RecordType.metadata)
  assert(metadata !== undefined)
  const segments: Segment[] = []
  let builder = new SegmentBuilder({ sequence: 0, firstIndex: 0, crc: 0 })
  let state: WalRecord | undefined
  for (const record of records) {
    const [index] = entryIndexes([record])
    if (index !== undefined && state !== undefined && cutIndexes.includes(index)) {
      segments.push(builder.finish())
      const { crc } = builder
      builder = new SegmentBuilder({ sequence: segments.length, firstIndex: index, crc })
      for (const header of [{ type: RecordType.crc, crc }, metadata, state]) builder.add(header)
    }
    if (record.type === RecordType.state) state = record
    builder.add(record, index)
  }
  return [...segments, builder.finish()]
}

class SegmentBuilder {
  readonly #name: string
  readonly #frames: Buffer[] = []
  readonly #entries: EntryLocation[] = []
  #sizeBytes = 0
  #crc: number

  constructor(start: { sequence: number; firstIndex: number; crc: number }) {
    const hex = (number: number) => number.toString(16).padStart(16, '0')
    this.#name = `member/wal/${hex(start.sequence)}-${hex(start.firstIndex)}.wal`
    this.#crc = start.crc
  }

  get crc(): number {
    return this.#crc
  }

  add({ type, data }: WalRecord, index?: number): void {
    if (data?.length) this.#crc = crc32c(data, this.#crc)
    // etcd writes the checksum even if it is zero, which the generated encoder does not.
    const fields = [0x08, type, 0x10, ...varint(this.#crc)]
    if (data?.length) fields.push(0x1a, ...varint(data.length))
    const record = Buffer.concat([Buffer.from(fields), data ?? Buffer.of()])
    const padding = paddingBytes(record.length)
    const frame = Buffer.concat([Buffer.alloc(8), record, Buffer.alloc(padding)])
    frame.writeUInt32LE(record.length)
    if (padding > 0) frame[7] = 0x80 | padding
    const start = this.#sizeBytes
    const previousStart = start - (this.#frames.at(-1)?.length ?? 0)
    this.#frames.push(frame)
    this.#sizeBytes += frame.length
    if (index === undefined) return
    this.#entries.push({ index, previousStart, start, end: this.#sizeBytes })
  }

  finish(): Segment {
    return { name: this.#name, bytes: Buffer.concat(this.#frames), entries: this.#entries }
  }
}

const varint = (value: number): number[] =>
  value < 0x80 ? [value] : [0x80 | (value & 0x7f), ...varint(value >>> 7)]
