// This module describes the keys that one revision deletes. A revision has many deletions if a
// range is deleted or a lease ends.

export interface DeletionRun {
  readonly revision: number
  readonly count: number
  /** The longest prefix that all keys share, as a latin1 string. */
  readonly prefix: string
}

/** Adds two parts of the deletions of one revision. */
export function joinDeletions(a: DeletionRun, b: DeletionRun): DeletionRun {
  let length = 0
  while (length < a.prefix.length && a.prefix[length] === b.prefix[length]) length++
  return { revision: a.revision, count: a.count + b.count, prefix: a.prefix.slice(0, length) }
}
