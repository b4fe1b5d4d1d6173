// This module runs every check on a snapshot file that is possible without a server: the digest,
// both meta pages, every page, every record, and every item in the metadata buckets. Problems are
// collected instead of thrown, so that one run reports them all.

import { awaitBoth } from '../../../platform/await-both.js'
import type { Files } from '../../../platform/files/files.js'
import { checkDatabase } from '../../../storage/bbolt/check.js'
import type { Leaf } from '../../../storage/bbolt/leaf.js'
import { checkMetaPages } from '../../../storage/bbolt/reader.js'
import { CorruptionError } from '../../../storage/errors.js'
import { refuseLargeRevision } from '../../../storage/large-revision.js'
import { bucketNames, decodeRevision, type RevisionKey } from '../../../storage/schema.js'
import {
  blockSize,
  type DigestResult,
  digestMismatchMessage,
  digestSize,
  openForReading,
  readDigest,
} from '../file/digest.js'
import { decodeRecord, isWholeMessage } from '../keys/record.js'
import { createLeafCounter, type Progress } from '../progress.js'
import { findMetadataProblem } from './metadata-checks.js'

interface SnapshotFinding {
  file: string
  offset: number
  /** A description of what is wrong and what was expected. */
  what: string
}

export interface SnapshotReport {
  /**
   * The state of the digest. `missing` does not mean damage: a copy of member/snap/db has no
   * digest.
   */
  digest: 'valid' | 'wrong' | 'missing'
  /** The first findings, up to a limit of 100. */
  findings: readonly SnapshotFinding[]
  /** The total number of findings. */
  findingCount: number
  /** Set if the file has no bucket but `meta`, and the missing buckets are its only findings. */
  isUninitialized?: true
}

const findingsMax = 100

/** Verifies a snapshot file. Throws SnapshotError only if the file cannot be opened at all. */
export async function verifySnapshot(
  file: string,
  options: { files: Pick<Files, 'open' | 'stat'>; progress?: Progress },
): Promise<SnapshotReport> {
  const report = new FindingCollector(file)
  await using handle = await openForReading(file, options.files)
  for (const error of await checkMetaPages(file, handle)) report.addCorruption(error)
  const digestIndex = report.findings.length
  const content = verifyContent(file, options, report)
  const [digestResult, checker] = await awaitBoth(readDigest(handle), content)
  const digest = digestState(digestResult)
  const problem = digestFinding(digestResult)
  if (problem !== undefined) report.insert(digestIndex, problem)
  const result = { digest, findings: report.findings, findingCount: report.count }
  return checker.isUninitialized ? { ...result, isUninitialized: true } : result
}

async function verifyContent(
  file: string,
  options: { files: Pick<Files, 'open' | 'stat'>; progress?: Progress },
  report: FindingCollector,
): Promise<ContentChecker> {
  const content = new ContentChecker(report)
  const countLeaf = await createLeafCounter(file, options)
  try {
    const check = await checkDatabase(file, {
      ...options,
      onBucket: (name) => content.startBucket(name.toString()),
      onLeaf: (leaf) => {
        content.checkLeaf(leaf)
        countLeaf(leaf)
      },
    })
    for (const error of check.findings) report.addCorruption(error)
    report.addOmitted(check.findingCount - check.findings.length)
    content.finish()
  } catch (error) {
    if (!(error instanceof CorruptionError)) throw error
    // `checkDatabase` throws if it has no usable meta page. Damaged meta pages have already been
    // reported, so add the error only if it is new, as when an intact meta page claims more pages
    // than the file has.
    if (!report.has(error)) report.addCorruption(error)
  }
  return content
}

function digestState({ stored, computed }: DigestResult): SnapshotReport['digest'] {
  if (stored === undefined) return 'missing'
  return stored.equals(computed) ? 'valid' : 'wrong'
}

function digestFinding({ stored, computed, contentBytes }: DigestResult) {
  if (stored === undefined) {
    const extraBytes = contentBytes % blockSize
    const expected = `a multiple of ${blockSize} bytes, plus an optional ${digestSize}-byte digest`
    const what = `${extraBytes} extra bytes at the end; the file size must be ${expected}`
    return extraBytes === 0 ? undefined : { offset: contentBytes - extraBytes, what }
  }
  if (stored.equals(computed)) return undefined
  return { offset: contentBytes, what: digestMismatchMessage(stored, computed) }
}

class FindingCollector {
  readonly findings: SnapshotFinding[] = []
  #count = 0
  readonly #file: string

  constructor(file: string) {
    this.#file = file
  }

  get count(): number {
    return this.#count
  }

  add(offset: number, what: string): void {
    this.#count++
    if (this.findings.length < findingsMax) this.findings.push({ file: this.#file, offset, what })
  }

  /**
   * Inserts a finding at `index`. This keeps the order of the findings fixed, although the digest
   * and the contents are checked concurrently.
   */
  insert(index: number, { offset, what }: { offset: number; what: string }): void {
    this.#count++
    this.findings.splice(index, 0, { file: this.#file, offset, what })
    this.findings.splice(findingsMax)
  }

  addCorruption({ offset, expected, found }: CorruptionError): void {
    this.add(offset, `${found}, expected ${expected}`)
  }

  has({ offset, expected, found }: CorruptionError): boolean {
    const what = `${found}, expected ${expected}`
    return this.findings.some((finding) => finding.offset === offset && finding.what === what)
  }

  /** Counts findings whose details were not kept. */
  addOmitted(count: number): void {
    this.#count += count
  }
}

/** Validates the items of each bucket as the page check visits them. */
class ContentChecker {
  readonly #report: FindingCollector
  readonly #missingBuckets = new Set<string>(bucketNames)
  #bucket = ''
  #lastRevision: RevisionKey = { main: 0, sub: -1, tombstone: false }

  constructor(report: FindingCollector) {
    this.#report = report
  }

  get isUninitialized(): boolean {
    const hasOnlyMeta = bucketNames.every((it) => it === 'meta' || this.#missingBuckets.has(it))
    return hasOnlyMeta && this.#report.count === this.#missingBuckets.size
  }

  startBucket(name: string): void {
    this.#bucket = name
    this.#missingBuckets.delete(name)
  }

  checkLeaf(leaf: Leaf): void {
    for (let index = 0; index < leaf.count; index++) {
      const problem =
        this.#bucket === 'key'
          ? this.#recordProblem(leaf.key(index), leaf.value(index))
          : findMetadataProblem(this.#bucket, leaf.key(index), leaf.value(index))
      if (problem !== undefined) this.#report.add(leaf.offset(index), problem)
    }
  }

  finish(): void {
    for (const name of this.#missingBuckets) this.#report.add(0, `no bucket "${name}"`)
  }

  #recordProblem(key: Buffer, value: Buffer): string | undefined {
    const revision = decodeRevision(key)
    if (revision === undefined) {
      refuseLargeRevision(key, value)
      return `key ${key.toString('hex')} is not a revision`
    }
    const last = this.#lastRevision
    this.#lastRevision = revision
    const { main, sub, tombstone } = revision
    const label = `record ${main}/${sub}`
    if (main < last.main || (main === last.main && sub <= last.sub)) {
      return `${label} comes after ${last.main}/${last.sub}`
    }
    // `snapshot restore --bump-revision` writes an empty record, which is valid.
    if (value.length === 0) return undefined
    const record = decodeRecord(value)
    if (record === undefined || !isWholeMessage(value)) return `${label} is malformed`
    if (record.key.length === 0) return `${label} has no key`
    if (!tombstone && record.mod_revision !== `${main}`) {
      return `${label} has the mismatched mod_revision ${record.mod_revision}`
    }
    return undefined
  }
}
