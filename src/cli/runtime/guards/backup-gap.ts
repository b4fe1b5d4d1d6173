// This module warns before a compaction removes revisions that a linked backup lacks, which would
// leave a gap in that backup. Every command that compacts passes through it. A backup counts
// wherever the guards of its context apply.
//
// A running agent is always a little behind, and the files do not show that it has stopped until a
// minute later. A backup that seems current is therefore given time to catch up.

import type { BackupHealth } from '../../../data/keyspace/backups/backup-health.js'
import { parseS3Location } from '../../../data/s3/location.js'
import { pause, waitAtMost } from '../../../platform/time/pause.js'
import { openEnd } from '../../../protocol/etcd/key-order.js'
import { isEtcdError } from '../../../protocol/etcd/rpc-errors.js'
import type { CommandContext } from '../../command.js'
import { findGuardingContexts } from '../contexts/guards.js'
import { readContextBackupHealth } from '../sources/context-backup.js'

/** The limit for each read, because a full cluster accepts no writes until it is compacted. */
const readTimeoutMs = 5000
/** An agent writes to a folder at once, and by default uploads to a bucket every 5 seconds. */
const catchUpMs = { folder: 2000, bucket: 10_000 }
const pollIntervalMs = 500

/** Warns unless a compaction at `revision` is safe for the backup. Returns whether it warned. */
export async function warnOfBackupGap(ctx: CommandContext, revision: bigint): Promise<boolean> {
  const { settings, env, isDropIn } = ctx
  const query = { endpoints: await ctx.endpoints(), inUse: settings.guardContext, env, isDropIn }
  const contexts = await findGuardingContexts(settings, query)
  const paths = new Set(contexts.flatMap(({ backupLocation }) => backupLocation ?? []))
  if (paths.size === 0 || !(await removesRevisions(ctx, revision))) return false
  for (const path of paths) {
    const problem = await findProblem(ctx, path, Number(revision))
    if (problem === undefined) continue
    ctx.warning(`Warning: ${problem}`)
    return true
  }
  return false
}

/** Returns false if the compaction will be refused. If that is not known, it returns true. */
async function removesRevisions(ctx: CommandContext, revision: bigint): Promise<boolean> {
  const { kv, guard } = await ctx.connect()
  if (revision <= 1n || guard?.refusal() !== undefined) return false
  const request = { key: openEnd, count_only: true, revision: String(revision - 1n) }
  return kv.range(request, { deadlineMs: readTimeoutMs }).then(
    ({ header }) => BigInt(header?.revision ?? revision) >= revision,
    (error: unknown) => !isEtcdError(error, 'compacted') && !isEtcdError(error, 'futureRevision'),
  )
}

async function findProblem(ctx: CommandContext, path: string, revision: number) {
  const { clock, signal } = ctx
  const limit = { clock, signal, ms: readTimeoutMs }
  const read = () => waitAtMost(readContextBackupHealth(ctx, { isClusterUp: true, path }), limit)
  const endMs = clock.now() + catchUpMs[parseS3Location(path) ? 'bucket' : 'folder']
  for (;;) {
    const health = await read()
    const last = health && lastRevisionOf(health)
    if (health === undefined || last === undefined) {
      const cause = health?.summary ?? `the backup in ${path} could not be read in time`
      return `this compaction may remove revisions that are not backed up: ${cause}`
    }
    if (last >= revision) return undefined
    if (health.state === 'stopped' || clock.now() >= endMs) {
      const { formatRevisions } = await import('../../../data/backup/chain/ranges.js')
      return (
        `the backup in ${path} lacks ${formatRevisions({ from: last + 1, to: revision })}, ` +
        'and this compaction leaves a gap in it unless `backup follow` catches up first'
      )
    }
    await pause(ctx, pollIntervalMs, { signal })
  }
}

/** Returns the last revision of this cluster that the backup can restore. */
const lastRevisionOf = ({ state, reach }: BackupHealth): number | undefined =>
  state === 'current' || state === 'damaged' || state === 'stopped' ? reach?.revision : undefined
