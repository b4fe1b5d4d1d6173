// This module tracks how much of a backup its readers can see. In a bucket, that lags behind what
// the agent has written until the next upload.
import { countWhile } from '../../../platform/count-while.js'
import type { RevisionSample } from '../format/segment-header.js'
import type { AppendOnlyFile } from '../store/store.js'

/**
 * The part of the backup's position that readers of the store can already see. `reachedSample` is
 * the newest sample whose revision is among the stored changes, so the backup is complete up to
 * that sample's time.
 */
export interface BackupProgress {
  readonly lastRevision: number
  readonly sample: RevisionSample | undefined
  readonly reachedSample: RevisionSample | undefined
}

/**
 * The maximum length of `#pending`, which grows during an outage of the object storage. At the
 * limit, each new entry replaces the newest one.
 */
const maxPending = 1000

export class UploadProgress {
  #visible: BackupProgress | undefined
  /** Entries that become visible once `size` bytes of the current segment have been uploaded. */
  readonly #pending: { size: number; progress: BackupProgress }[] = []

  /** Returns the progress once `uploadedSize` bytes of the current segment have been uploaded. */
  visibleAt(uploadedSize: number): BackupProgress | undefined {
    while ((this.#pending[0]?.size ?? Number.POSITIVE_INFINITY) <= uploadedSize) {
      this.#visible = this.#pending.shift()?.progress
    }
    return this.#visible
  }

  /** Adds a sample that ends at byte `size` of the current segment. */
  add(
    sample: RevisionSample,
    { lastRevision, size }: { lastRevision: number; size: number },
  ): void {
    const previous = this.#pending.at(-1)?.progress ?? this.#visible
    const reachedSample = sample.revision <= lastRevision ? sample : previous?.reachedSample
    if (this.#pending.length === maxPending) this.#pending.pop()
    this.#pending.push({ size, progress: { lastRevision, sample, reachedSample } })
  }

  /** Makes all entries visible, because their segment is completely stored. */
  finishSegment(): void {
    this.#visible = this.#pending.splice(0).at(-1)?.progress ?? this.#visible
  }

  /** Delays all entries until the upload of a new segment begins, which follows theirs. */
  deferSegment(): void {
    for (const entry of this.#pending) entry.size = 1
  }

  /** Drops the entries that are not visible, because their bytes were lost. */
  dropPending(): void {
    this.#pending.length = 0
  }
}

/** Tracks the last uploaded revision, which `UploadProgress` knows only as of the last sample. */
export class UploadedRevision {
  #revision: number | undefined
  readonly #pending: { file: AppendOnlyFile; size: number; revision: number }[] = []

  get value(): number | undefined {
    this.#advance()
    return this.#revision
  }

  /** Records that `revision` is complete at the current end of `file`. */
  add(file: AppendOnlyFile, revision: number): void {
    this.#advance()
    if (this.#pending.length === maxPending) this.#pending.pop()
    this.#pending.push({ file, size: file.size, revision })
  }

  #advance(): void {
    const count = countWhile(this.#pending, ({ file, size }) => size <= (file.uploadedSize ?? size))
    this.#revision = this.#pending.splice(0, count).at(-1)?.revision ?? this.#revision
  }
}
