// This module keeps a local undo log: the values that keys had before tsctl changed them, which the
// cluster loses at its next compaction. A command that records its changes writes one file,
// readable only by its owner. The file name holds the time, the cluster ID, and the first and last
// revision, as in `undo-1766524800123-cdf818194e3a8c32-26-31.jsonl`. Its lines are:
//
//     {"key":"app/a","revision":26,"hash":81,"value":"1"}   changed at 26; the value was 1 before
//     {"key":"app/b","revision":26,"hash":5}                created at 26
//     {"key":"app/c","revision":31,"hash":17,"isDeleted":true,"value":"3","lease":"694d81"}
//     {"endpoints":["10.0.0.7:2379"]}                       the endpoints of the cluster
//
// Clusters that were started with the same settings have the same ID, so a file applies only if an
// endpoint matches too. If several files contain the same revision, the newest one is used. Files
// with revisions later than the cluster's are ignored. Earlier versions wrote no `hash`.

import { isUtf8 } from 'node:buffer'
import path from 'node:path'
import type { Files } from '../../../platform/files/files.js'
import { GeneralError } from '../../../platform/operating-error.js'
import { withoutUserInfo } from '../../../platform/user-info.js'
import { unsignedHexId } from '../../../protocol/etcd/ids.js'
import type { KeyRange } from '../../../protocol/etcd/key-range.js'
import { FileClaim } from '../../claim/file-claim.js'
import { type Row, readJsonRows, rowBytes, rowLease } from '../export/export-file.js'
import { compareToRange } from '../export/export-source.js'
import type { RevisionSpan } from '../history/touched-keys.js'
import type { Source } from '../sources/source.js'
import type { RecordedChange } from './fingerprint.js'
import { type LeaseRule, type PlanItem, planKeyRevert } from './plan.js'
import type { RecordedChanges } from './revert.js'

/** The directory of the undo files, with the current wall-clock time. */
export interface UndoFolder {
  readonly files: Files
  readonly folder: string
  readonly wallMs: number
}

export interface PreviousValue {
  readonly value: Buffer
  readonly lease: bigint
}

/** A changed key. `before` is undefined if it was created, and `value` if it was deleted. */
export interface UndoEntry {
  readonly key: Buffer
  readonly before: PreviousValue | undefined
  readonly value: Buffer | undefined
}

const bytesMax = 100 * 1024 * 1024
const ageMaxMs = 7 * 24 * 60 * 60 * 1000

interface ClusterIdentity {
  /** The cluster ID in hexadecimal. */
  readonly clusterId: string
  readonly endpoints: readonly string[]
}

/** Persisted format: the last line of an undo file. */
interface StoredUndoTrailer {
  readonly endpoints: readonly string[]
}

/** Normalizes an endpoint, so that different spellings of the same address compare equal. */
const normalizeEndpoint = (endpoint: string): string =>
  endpoint.replace(/^https?:\/\//, '').replace(/^localhost(?=:|$)/, '127.0.0.1')

/** Earlier versions stored an endpoint with its user info. */
const normalizeStored = (endpoint: string): string =>
  /^unixs?:/i.test(endpoint) ? endpoint : normalizeEndpoint(withoutUserInfo(`http://${endpoint}`))

interface UndoFile {
  readonly name: string
  readonly wallMs: number
  /** The cluster and revisions from the file name, or undefined if the file is unfinished. */
  readonly coverage: { clusterId: string; first: number; last: number } | undefined
}

/** Lists the undo files, newest first. */
async function listUndoFiles({ files, folder }: UndoFolder): Promise<UndoFile[]> {
  if (!(await files.exists(folder))) return []
  const undoFiles = (await files.list(folder)).flatMap((name): UndoFile[] => {
    const match = /^undo-(\d+)-(?:([0-9a-f]+)-(\d+)-(\d+)\.jsonl|.*\.part)$/.exec(name)
    if (match === null) return []
    const [, wall, clusterId, first, last] = match
    const coverage =
      clusterId === undefined ? undefined : { clusterId, first: Number(first), last: Number(last) }
    return [{ name, wallMs: Number(wall), coverage }]
  })
  return undoFiles.sort((one, other) => other.wallMs - one.wallMs)
}

/**
 * Writes one undo file. Its methods fail with file system errors, or when the file grows too large.
 */
export class UndoWriter {
  readonly #undoFolder: UndoFolder
  readonly #claim: Promise<FileClaim>
  #size = 0
  #writing: Promise<unknown>

  constructor(undoFolder: UndoFolder, random: number) {
    const { files, folder, wallMs } = undoFolder
    this.#undoFolder = undoFolder
    // The name is unique, so no lock is needed. The final name is known only at the end.
    const name = path.join(folder, `undo-${wallMs}-${random}`)
    this.#claim = FileClaim.acquire(name, { files, unlockedSuffix: '.part', createsParents: true })
    this.#writing = this.#claim
    this.#writing.catch(() => undefined)
  }

  /**
   * Appends the previous state of the keys that one revision changed. After a failure, every later
   * call fails too.
   */
  async add(
    keys: readonly UndoEntry[],
    revision: number,
    hashes: readonly number[],
  ): Promise<void> {
    const lines = keys.map((key, index) => formatEntry(key, { revision, hash: hashes[index] ?? 0 }))
    const text = Buffer.from(lines.join(''))
    this.#writing = this.#writing.then(async () => {
      if (this.#size + text.length > bytesMax) throw new GeneralError('they are larger than 100 MB')
      await (await this.#claim).handle.write([text], this.#size)
      this.#size += text.length
    })
    await this.#writing
  }

  /**
   * Gives the file its final name, and removes other undo files that exceed the age or total size
   * limit.
   */
  async finish(
    { clusterId, endpoints }: ClusterIdentity,
    { first, last }: RevisionSpan,
  ): Promise<void> {
    const { files, folder, wallMs } = this.#undoFolder
    await this.#writing
    const trailer: StoredUndoTrailer = { endpoints: endpoints.map(normalizeEndpoint) }
    const end = `${JSON.stringify(trailer)}\n`
    await using claim = await this.#claim
    await claim.handle.write([Buffer.from(end)], this.#size)
    const name = `undo-${wallMs}-${clusterId}-${first}-${last}.jsonl`
    await claim.commit(name)
    let totalBytes = 0
    for (const other of await listUndoFiles(this.#undoFolder)) {
      const file = path.join(folder, other.name)
      const stats = await files.stat(file)
      if (!stats?.isFile) continue
      totalBytes += stats.size
      const isKept = totalBytes <= bytesMax && wallMs - other.wallMs <= ageMaxMs
      if (other.name !== name && !isKept) await files.remove(file)
    }
  }

  /** Closes and removes the unfinished file. */
  async abandon(): Promise<void> {
    await this.#writing.catch(() => undefined)
    await (await this.#claim.catch(() => undefined))?.release()
  }
}

/**
 * Persisted format: the line of one key in an undo file. The line is built by concatenation,
 * because creating objects for `JSON.stringify()` would account for about a tenth of the running
 * time of a command that writes many keys.
 */
function formatEntry(
  { key, before, value: newValue }: UndoEntry,
  { revision, hash }: Pick<RecordedChange, 'revision' | 'hash'>,
): string {
  const { value, lease = 0n } = before ?? {}
  const keyField = formatBytesField('key', key)
  const deletedField = newValue === undefined ? ',"isDeleted":true' : ''
  const valueField = value === undefined ? '' : `,${formatBytesField('value', value)}`
  const leaseField = lease === 0n ? '' : `,"lease":"${unsignedHexId(lease)}"`
  const changeFields = `"revision":${revision},"hash":${hash}${deletedField}`
  return `{${keyField},${changeFields}${valueField}${leaseField}}\n`
}

const formatBytesField = (name: string, bytes: Buffer): string =>
  isUtf8(bytes)
    ? `"${name}":${JSON.stringify(bytes.toString())}`
    : `"${name}Base64":"${bytes.toString('base64')}"`

/**
 * Finds the undo data for `revisions`. Returns undefined unless the undo files cover every one of
 * them.
 */
export async function findUndoLog(
  undoFolder: UndoFolder,
  cluster: ClusterIdentity & { revision: number },
  revisions: readonly RevisionSpan[],
): Promise<RecordedChanges | undefined> {
  const isRequested = (revision: number): boolean =>
    revisions.some(({ first, last }) => first <= revision && revision <= last)
  const clusterEndpoints = new Set(cluster.endpoints.map(normalizeEndpoint))
  const coveredRevisions = new Set<number>()
  const selectedFiles: { name: string; revisions: ReadonlySet<number> }[] = []
  for (const { name, coverage } of await listUndoFiles(undoFolder)) {
    if (coverage?.clusterId !== cluster.clusterId || coverage.last > cluster.revision) continue
    if (!revisions.some(({ first, last }) => coverage.first <= last && first <= coverage.last))
      continue
    const fileRevisions = new Set<number>()
    let hasSameEndpoint = false
    for await (const rows of readUndoRows(undoFolder, name)) {
      for (const row of rows) {
        const { endpoints } = row.fields
        if (Array.isArray(endpoints))
          hasSameEndpoint = endpoints.some((it) => clusterEndpoints.has(normalizeStored(`${it}`)))
        else fileRevisions.add(rowRevision(row))
      }
    }
    if (!hasSameEndpoint) continue
    const newRevisions = new Set(
      [...fileRevisions].filter(
        (revision) => isRequested(revision) && !coveredRevisions.has(revision),
      ),
    )
    for (const revision of newRevisions) coveredRevisions.add(revision)
    if (newRevisions.size > 0) selectedFiles.push({ name, revisions: newRevisions })
  }
  const requestedCount = revisions.reduce((sum, { first, last }) => sum + last - first + 1, 0)
  if (coveredRevisions.size < requestedCount) return undefined
  async function* selectRows(ranges: readonly KeyRange[]): AsyncGenerator<readonly Row[]> {
    for (const { name, revisions: fileRevisions } of selectedFiles) {
      for await (const rows of readUndoRows(undoFolder, name)) {
        yield rows.filter(
          (row) => fileRevisions.has(rowRevision(row)) && isInRanges(rowKey(row), ranges),
        )
      }
    }
  }
  return {
    isFromCluster: false,
    async *list(ranges) {
      for await (const rows of selectRows(ranges)) yield rows.map(toRecordedChange)
    },
    async *planRevert(current, ranges, leases) {
      for await (const rows of selectRows(ranges)) yield await planRevertRows(rows, current, leases)
    },
  }
}

const toRecordedChange = (row: Row): RecordedChange => ({
  key: rowKey(row),
  before: rowBytes(row.fields, 'value'),
  hash: Number(row.fields.hash ?? 0),
  revision: rowRevision(row),
})

const rowRevision = ({ fields }: Row): number => Number(fields.revision)
const rowKey = ({ fields }: Row): Buffer => rowBytes(fields, 'key') ?? Buffer.alloc(0)
const isInRanges = (key: Buffer, ranges: readonly KeyRange[]): boolean =>
  ranges.some((range) => compareToRange(key, range) === 0)

async function* readUndoRows(
  { files, folder }: UndoFolder,
  name: string,
): AsyncGenerator<readonly Row[]> {
  const file = path.join(folder, name)
  await using handle = await files.open(file, 'read')
  const read = handle.read.bind(handle)
  for await (const { rows } of readJsonRows({ name: file, read }, { offset: 0, line: 1 }))
    yield rows
}

async function planRevertRows(
  rows: readonly Row[],
  currentSource: Pick<Source, 'get'>,
  leases: LeaseRule,
): Promise<PlanItem[]> {
  const currentKeyValues = await currentSource.get(rows.map(rowKey))
  return rows.flatMap((row, index): PlanItem[] => {
    const [key, before, value] = [
      rowKey(row),
      currentKeyValues[index],
      rowBytes(row.fields, 'value'),
    ]
    const expectedRevision = row.fields.isDeleted === true ? undefined : rowRevision(row)
    const after = value && { value, lease: rowLease(row, 'the undo log') }
    const isModified = before?.modRevision !== expectedRevision
    return planKeyRevert({ key, before, after }, { leases, isModified })
  })
}
