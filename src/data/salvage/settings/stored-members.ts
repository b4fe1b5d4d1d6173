// This module reads the members that a damaged database still has.
import { decodeMember } from '../../../storage/schema.js'
import { readBucketOrOlder } from '../database/commits.js'
import type { Evidence } from '../evidence.js'
import type { MemberList } from '../log/cluster.js'

export async function readStoredMembers(evidence: Evidence): Promise<MemberList> {
  const [commit] = evidence.commits
  const bucket = commit && (await readBucketOrOlder(evidence, commit, 'members'))
  return {
    members: bucket?.items.flatMap(({ value }) => decodeMember(`${value}`) ?? []) ?? [],
    index: commit?.consistentIndex ?? 0,
  }
}
