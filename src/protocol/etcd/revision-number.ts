// This module converts etcd's 64-bit revisions to numbers. A cluster does not reach 2^53 by
// writing, but a restore with --bump-revision can take it there. Neighboring revisions would then
// round to the same number, so that fencing tokens repeat and a watch resumes at the wrong change.
import { EtcdError } from './rpc-errors.js'

/**
 * Returns a revision as a number, or 0 if it is absent. Throws an EtcdError with the code
 * `revisionTooLarge` if the number would not be exact, or if it may already have been rounded.
 */
export function toRevisionNumber(revision: string | bigint | number | undefined): number {
  const number = Number(revision ?? 0)
  if (number > Number.MAX_SAFE_INTEGER) throw revisionTooLargeError(revision ?? number)
  return number
}

export function revisionTooLargeError(revision: string | bigint | number): EtcdError {
  const problem = `revision ${revision} is above 2^53 - 1, the largest exact number in JavaScript`
  const cause = 'a restore with a very large --bump-revision causes this'
  return new EtcdError('revisionTooLarge', { message: `${problem}; ${cause}` })
}
