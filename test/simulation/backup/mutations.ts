// These mutations put bugs of earlier releases back into the source, to show that the backup
// simulation detects them. `npm run sim:backup -- --mutations` builds and runs each.

export interface SourceMutation {
  readonly name: string
  /** The file in `src/data/backup/`. */
  readonly file: string
  readonly original: string
  readonly replacement: string
}

export const backupMutations: readonly SourceMutation[] = [
  {
    name: 'damage in the newest segment counts as an interrupted write',
    file: 'frames.ts',
    original: 'isDamaged: isComplete || laterChunks.length > 0',
    replacement: 'isDamaged: false',
  },
  {
    name: 'a snapshot is used without the changes that were made while it was taken',
    file: 'ranges.ts',
    original: 'after <= revision && revision <= lastRevision',
    replacement: 'revision <= lastRevision',
  },
  {
    name: 'a folder ignores the parts that were copied from a bucket',
    file: 'store.ts',
    original: 'if (stat?.isFile)',
    replacement: 'if (stat?.isFile && !/\\d{12}$/.test(name))',
  },
  {
    name: 'a time after a jump of the clock gives the state before the jump',
    file: 'timeline.ts',
    original: 'time - sample.time > maxSampleAgeMs || isSuperseded) continue',
    replacement: `isSuperseded) continue
      if (next?.revision === sample.revision) return { kind: 'found', ...sample }
      if (time - sample.time > maxSampleAgeMs) continue`,
  },
  {
    name: 'the values of a snapshot are read without its digest',
    file: 'moment.ts',
    original: 'isVerified ? Promise.resolve() : undefined',
    replacement: 'Promise.resolve()',
  },
  {
    name: 'follow removes every snapshot that no header names',
    file: 'journal.ts',
    original: ' || hasDigest(size)) continue',
    replacement: ') continue; await store.remove(name)',
  },
  {
    name: 'prune relies on a snapshot without verifying it',
    file: 'prune.ts',
    original: 'files?.length ? [file] : []',
    replacement: '[]',
  },
  {
    name: 'prune trusts the time of each snapshot',
    file: 'retention.ts',
    original: 'if (hasRecentTime || (ages[index] ?? 0) < keepForMs) break',
    replacement: 'if (time > now - keepForMs) continue',
  },
]
