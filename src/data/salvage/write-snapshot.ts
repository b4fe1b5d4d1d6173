// This module turns a recovered state into a snapshot file from which a cluster can start.
import type { Files } from '../../platform/files/files.js'
import type { User } from '../../protocol/etcd/gen/auth.js'
import type { Bucket, BucketStream, Item } from '../../storage/bbolt/writer.js'
import { encodeAuthBuckets, encodeLeaseBucket, sortByKey } from '../../storage/bucket-items.js'
import * as schema from '../../storage/schema.js'
import { writeSnapshotFile } from '../snapshot/file/write-file.js'
import { readBucketOrOlder } from './database/commits.js'
import type { Evidence, Recovery } from './evidence.js'

/** A key whose lease has no record would never expire. An hour leaves time to inspect it. */
const missingLeaseTtlSeconds = 3600

/** Changes the settings with which a restored cluster would not work, and adds notices of that. */
export function makeRestorable(recovery: Recovery): Recovery {
  const { settings, missingLeases } = recovery
  const { auth } = settings
  const notices = [...recovery.notices]
  const users = [...auth.users]
  if (auth.enabled && !users.some(({ name }) => name.toString() === 'root')) {
    const root: User = {
      name: Buffer.from('root'),
      password: Buffer.alloc(0),
      roles: ['root'],
      options: undefined,
    }
    users.push(root)
    users.sort((a, b) => Buffer.compare(a.name, b.name))
    notices.push(
      'the user root was lost, and was added without a valid password; ' +
        'after the restore, set one with `user passwd root --data-dir DIR`',
    )
  }
  const ttlSeconds = missingLeaseTtlSeconds
  const added = missingLeases.map((id) => ({ id, ttlSeconds, remainingTtlSeconds: 0 }))
  if (added.length > 0) {
    notices.push(
      `lost leases that still have keys were added with a TTL of one hour: ${added.length}`,
    )
  }
  if (settings.alarms.length > 0) notices.push('the active alarms of the cluster were not saved')
  const leases = [...settings.leases, ...added]
  return { ...recovery, settings: { auth: { ...auth, users }, leases, alarms: [] }, notices }
}

export async function writeRecovery(
  target: string,
  recovery: Recovery,
  { evidence, files }: { evidence: Evidence; files: Files },
): Promise<void> {
  const [commit] = evidence.commits
  const copy = async (name: schema.BucketName): Promise<readonly Item[]> =>
    commit === undefined ? [] : (await readBucketOrOlder(evidence, commit, name)).items
  const items = {
    alarm: [],
    ...encodeAuthBuckets(recovery.settings.auth),
    cluster: await copy('cluster'),
    lease: encodeLeaseBucket(recovery.settings.leases),
    members: await copy('members'),
    members_removed: await copy('members_removed'),
    meta: metaItems(recovery, commit?.metaItems ?? []),
  }
  const buckets = schema.bucketNames.map((name): Bucket | BucketStream =>
    name === 'key'
      ? { name, batches: evidence.store.scan(recovery.leaves) }
      : { name, items: items[name] },
  )
  await writeSnapshotFile(target, buckets, { files })
}

function metaItems({ appliedIndex, compactRevision }: Recovery, stored: readonly Item[]): Item[] {
  const { consistentIndex, scheduledCompactRevision, finishedCompactRevision } = schema.metaKey
  // The next compaction removes the records that a replayed one has left.
  const compactionKeys = [scheduledCompactRevision, finishedCompactRevision]
  const value = schema.encodeRevision(compactRevision, 0)
  return sortByKey([
    ...stored.filter(
      ({ key }) => ![consistentIndex, ...compactionKeys].some((it) => it.equals(key)),
    ),
    { key: consistentIndex, value: schema.encodeUint64(appliedIndex) },
    ...(compactRevision > 0 ? compactionKeys.map((key) => ({ key, value })) : []),
  ])
}
