// This module implements `Source` for a snapshot file or the data directory of a stopped member,
// without a server. It can read at the newest revision or at any older one that has not been
// compacted.

import { awaitBoth } from '../../../platform/await-both.js'
import type { Files } from '../../../platform/files/files.js'
import { hasErrorCode } from '../../../platform/operating-error.js'
import type { KeyRange } from '../../../protocol/etcd/key-range.js'
import type { Change, KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import { isDatabaseFile } from '../../documents/file-text.js'
import { damagedSnapshotMessage } from '../../snapshot/errors.js'
import { findDigestProblem } from '../../snapshot/file/digest.js'
import { readRecordChanges } from '../../snapshot/keys/changes.js'
import { toInterval } from '../../snapshot/keys/interval.js'
import { KeyReader } from '../../snapshot/keys/key-reader.js'
import { openRecords, type Records } from '../../snapshot/keys/records.js'
import { describeUncommitted, openMemberRecords } from '../../snapshot/wal/member-records.js'
import { canChangeKeys } from '../../snapshot/wal/operations.js'
import { borrowState } from '../deleted/recorded-history.js'
import { lookUpByScan } from './key-lookup.js'
import {
  compactedRevisionMessage,
  futureRevisionMessage,
  type KeyUsage,
  type LookupOptions,
  type LookupResults,
  type ReadOptions,
  type RecordedHistory,
  type RecordedSpan,
  type Source,
  SourceError,
} from './source.js'

interface SnapshotSourceOptions {
  path: string
  /** The revision to read at. The default is the newest one in the file. */
  revision?: number | undefined
}

/**
 * Opens a snapshot file or a data directory as a source. Throws SourceError, SnapshotError or
 * CorruptionError.
 */
export async function openSnapshotSource(
  { files }: { files: Files },
  { path, revision }: SnapshotSourceOptions,
): Promise<Source> {
  const stats = await files.stat(path)
  const isDirectory = stats?.isDirectory === true
  const open = isDirectory ? openMemberRecords : openRecords
  const records = await open(path, { files }).catch(async (error) => {
    if (!(error instanceof Error && hasErrorCode(error, 'damagedFile'))) throw error
    if (!isDirectory && stats?.size && !(await isDatabaseFile(files, path))) {
      const readers = 'only `diff` and `import` read settings or the output of `get -w json`'
      throw new SourceError(`${path} is text, but not the output of \`export\`; ${readers}`)
    }
    const message = isDirectory
      ? `${path} is not an etcd data directory, or it is damaged: ${error.message}; ` +
        '`doctor --from` prints the remedy'
      : `${path} is neither an export nor an etcd snapshot, or it is damaged`
    throw new SourceError(message, { cause: error })
  })
  const { compactRevision, lastRevision } = records
  const isCompacted = revision !== undefined && revision < compactRevision
  if (isCompacted || (revision ?? 0) > lastRevision) {
    await records.close()
    const requestedRevision = revision ?? 0
    if (isCompacted)
      throw new SourceError(compactedRevisionMessage(path, requestedRevision, compactRevision))
    throw new SourceError(futureRevisionMessage(path, requestedRevision, lastRevision))
  }
  const findProblem = async () => (isDirectory ? undefined : findDigestProblem(path, { files }))
  const notices = revision === undefined ? describeUncommitted(path, records, canChangeKeys) : []
  return new SnapshotSource(path, records, {
    revision: revision ?? lastRevision,
    notices,
    findProblem,
  })
}

/** A source that reads the keys as of one revision from MVCC records, wherever those are stored. */
export class RecordsSource implements Source {
  readonly name: string
  readonly #records: Records
  readonly #revision: number
  readonly #reader: KeyReader
  #ttls: Promise<ReadonlyMap<bigint, number>> | undefined

  /** Takes ownership of `records`: closing the source closes them. */
  constructor(name: string, records: Records, revision: number) {
    this.name = name
    this.#records = records
    this.#revision = revision
    this.#reader = new KeyReader(records, revision)
  }

  get timeline(): string {
    return this.name
  }

  async revision(): Promise<number> {
    return this.#revision
  }

  keyValues(
    range: KeyRange,
    { detail, isWanted }: ReadOptions = {},
  ): AsyncIterable<readonly KeyValueView[]> {
    return this.#reader.keyValues(toInterval(range), { withValues: detail === 'values', isWanted })
  }

  changes(range: KeyRange): AsyncIterable<readonly Change[]> {
    return readRecordChanges(this.#records, toInterval(range), this.#revision)
  }

  usage(range: KeyRange): AsyncIterable<readonly KeyUsage[]> {
    return this.#reader.usage(toInterval(range))
  }

  async get(keys: readonly Buffer[]): Promise<(KeyValueView | undefined)[]> {
    const kvs: (KeyValueView | undefined)[] = []
    for (const key of keys) kvs.push(await this.#reader.get(key))
    return kvs
  }

  getInBatches(keys: readonly Buffer[], options?: LookupOptions): AsyncIterable<LookupResults> {
    return lookUpByScan(this, keys, options)
  }

  async countKeys(ranges: readonly KeyRange[]): Promise<number[]> {
    const counts: number[] = []
    for (const range of ranges) counts.push(await this.#reader.count(toInterval(range)))
    return counts
  }

  async ttlOf(lease: bigint): Promise<number | undefined> {
    this.#ttls ??= this.#records.leaseTtls()
    return (await this.#ttls).get(lease)
  }

  close(): Promise<void> {
    return this.#records.close()
  }
}

interface SnapshotContent {
  revision: number
  /** The warnings about writes that were left out. */
  notices: readonly string[]
  /** Returns a description of the mismatch if the file has a digest and it is wrong. */
  findProblem(): Promise<string | undefined>
}

/**
 * A snapshot has no checksum for each value, so no value is returned before the digest of the whole
 * file has been checked. Listings of keys do without that, and so work on a damaged file too.
 */
class SnapshotSource extends RecordsSource {
  readonly notices: readonly string[]
  readonly mayLackWrites: boolean
  readonly #records: Records
  readonly #oldestRevision: number
  readonly #findProblem: SnapshotContent['findProblem']
  #problem: Promise<string | undefined> | undefined

  constructor(name: string, records: Records, { revision, notices, findProblem }: SnapshotContent) {
    super(name, records, revision)
    this.notices = notices
    this.mayLackWrites = notices.length > 0
    this.#records = records
    this.#oldestRevision = Math.max(1, records.compactRevision)
    this.#findProblem = findProblem
  }

  async oldestRevision(): Promise<number> {
    return this.#oldestRevision
  }

  async recordedHistory(): Promise<RecordedHistory> {
    await this.checkDigest()
    const records = this.#records
    const span: RecordedSpan = {
      after: this.#oldestRevision,
      to: await this.revision(),
      async *changes(range, { after, to }) {
        for await (const changes of readRecordChanges(records, toInterval(range), to)) {
          yield changes.filter(({ revision }) => revision > after)
        }
      },
      openState: async (revision) => borrowState(new RecordsSource(this.name, records, revision)),
      ttlOf: (lease) => this.ttlOf(lease),
    }
    return { spans: [span] }
  }

  async checkDigest(): Promise<void> {
    this.#problem ??= this.#findProblem()
    const problem = await this.#problem
    if (problem !== undefined) throw new SourceError(damagedSnapshotMessage(this.name))
  }

  override keyValues(
    range: KeyRange,
    options: ReadOptions = {},
  ): AsyncIterable<readonly KeyValueView[]> {
    const batches = super.keyValues(range, options)
    return options.detail === 'values' ? this.#checked(batches) : batches
  }

  override changes(range: KeyRange): AsyncIterable<readonly Change[]> {
    return this.#checked(super.changes(range))
  }

  override async get(keys: readonly Buffer[]): Promise<(KeyValueView | undefined)[]> {
    const [, kvs] = await awaitBoth(this.checkDigest(), super.get(keys))
    return kvs
  }

  /** Checks the digest while the first batch is read, which takes a pass over the file too. */
  async *#checked<Batch>(batches: AsyncIterable<Batch>): AsyncGenerator<Batch, void, undefined> {
    const checking = this.checkDigest()
    checking.catch(() => {}) // It is awaited below, however the reading ends.
    try {
      for await (const batch of batches) {
        await checking
        yield batch
      }
    } finally {
      await checking
    }
  }
}
