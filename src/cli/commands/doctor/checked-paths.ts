// `CheckedPaths` names the files that `doctor --from` checks, and what it knows of other members.
import { ValueError } from '../../command-line/arguments/flag-values.js'
import type { MemberTimeout } from '../../runtime/cluster/member-timeout.js'

/** A copy of another member's data directory. */
export interface MemberCopy {
  readonly name: string
  readonly path: string
}

/** The timeout is that of each request to another member. */
export interface CheckedPaths extends MemberTimeout {
  readonly path: string
  readonly walDir?: string | undefined
  readonly copies?: readonly MemberCopy[]
  /** The names of the members whose machines will not return. */
  readonly lost?: readonly string[]
}

/** Parses one --member-dir flag. */
export function addMemberCopy(text: string, previous: readonly MemberCopy[] = []): MemberCopy[] {
  const [, name, path] = /^([^=]+)=(.+)$/s.exec(text) ?? []
  if (name === undefined || path === undefined) throw new ValueError('must be NAME=DIR')
  return [...previous, { name, path }]
}

/** Returns whether the operator asks for a recovery, even if the checked files are intact. */
export const asksForRecovery = ({
  copies = [],
  lost = [],
}: Pick<CheckedPaths, 'copies' | 'lost'>): boolean => copies.length + lost.length > 0
