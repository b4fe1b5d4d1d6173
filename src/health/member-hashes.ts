// This module reads hashes of the members' keys that can be compared. A hash covers the revisions
// between the member's last compaction and the requested revision, so both must be the same.

import { LoginWithheldError } from '../connection/auth/plain-text-login.js'
import type { StatusQueryDeps } from '../connection/diagnosis/endpoint-query.js'
import { type MemberTarget, reachMember } from '../connection/reach-member.js'
import { unnamedErrorCode } from '../connection/unnamed-errors.js'
import { errorMessage } from '../platform/error-message.js'
import { GeneralError } from '../platform/operating-error.js'
import { pause } from '../platform/time/pause.js'
import { EtcdError } from '../protocol/etcd/rpc-errors.js'
import { type MemberView, targetOf } from './cluster-view.js'
import { memberLabel } from './member-status.js'

export interface MemberHashes {
  readonly revision: string
  /** The hashes by member ID. */
  readonly hashes: ReadonlyMap<string, number>
  /** Why the other members have no hash. */
  readonly gaps: readonly string[]
}

/** A member hashes its whole database, which takes seconds for each gigabyte. */
const hashTimeoutMsMin = 60_000

/** A compaction or a member that is behind can spoil an attempt, but hardly this many. */
const attemptCountMax = 5
const retryDelayMs = 200

/**
 * Returns the hashes of `views` at one revision. Hashes that differ are read a second time, because
 * etcd can hash keys that a running compaction has yet to delete.
 */
export async function readMemberHashes(
  views: readonly MemberView[],
  deps: StatusQueryDeps,
): Promise<MemberHashes> {
  let hasDiffered = false
  for (let attempt = 1; ; attempt++) {
    const { isTransient, ...result } = await readOnce(views, deps)
    const differs = new Set(result.hashes.values()).size > 1
    if (differs ? hasDiffered : !isTransient || attempt >= attemptCountMax) return result
    hasDiffered ||= differs
    await pause(deps, retryDelayMs)
  }
}

/** The members are queried one after the other, because hashing delays a member's writes. */
async function readOnce(views: readonly MemberView[], deps: StatusQueryDeps) {
  const hashes = new Map<string, number>()
  const gaps: string[] = []
  let isTransient = false
  let first: RevisionHash | undefined
  for (const view of views) {
    const name = `member ${memberLabel(view)}`
    try {
      // Older versions reject the compact revision itself, unless it is requested as the latest.
      const revision = first?.revision === first?.compactRevision ? undefined : first?.revision
      const result = await readHash(targetOf(view, views), revision, deps)
      first ??= result
      if (result.revision === first.revision && result.compactRevision === first.compactRevision) {
        hashes.set(view.member.ID, result.hash)
        continue
      }
      isTransient = true
      gaps.push(`${name} is at another revision or compact revision`)
    } catch (error) {
      const code = error instanceof EtcdError ? error.code : unnamedErrorCode(error)
      isTransient ||= code === 'futureRevision' || code === 'compacted'
      const isAnonymous = code === 'userEmpty' && !(error instanceof LoginWithheldError)
      const isDenied = code === 'permissionDenied' || isAnonymous
      gaps.push(isDenied ? 'hashing needs the role root' : `${name}: ${errorMessage(error)}`)
    }
  }
  return { revision: first?.revision ?? '0', hashes, gaps: [...new Set(gaps)], isTransient }
}

interface RevisionHash {
  readonly hash: number
  readonly revision: string
  readonly compactRevision: string
}

/** Without `revision`, the member hashes its latest revision, which the header then names. */
async function readHash(
  target: MemberTarget,
  revision: string | undefined,
  {
    open,
    clock,
    timeoutMs,
    slowLoginTimeoutMs: dialTimeoutMs = timeoutMs,
    needsTls = false,
  }: StatusQueryDeps,
): Promise<RevisionHash> {
  const { connection } = await reachMember(target, {
    open: (options) => open({ ...options, dialTimeoutMs }),
    clock,
    timeoutMs,
    needsTls,
  })
  try {
    const { hash, header, compact_revision } = await connection.maintenance.hashKV(
      { revision: revision ?? '0' },
      { deadlineMs: Math.max(timeoutMs, hashTimeoutMsMin) },
    )
    if (header?.member_id !== target.member.ID)
      throw new GeneralError('another member has responded')
    // A member that was never compacted reports -1 or 0.
    const compactRevision = Number(compact_revision) > 0 ? compact_revision : '0'
    return { hash, revision: revision ?? header.revision, compactRevision }
  } finally {
    await connection.close()
  }
}
