// This module prepares `snapshot restore` for a moment of a continuous backup: it saves the moment
// as a snapshot file, describes it, and bases --bump-revision on all that the backup knows.
import { highestRevisionOf } from '../../../data/backup/chain.js'
import { openMomentRecords } from '../../../data/backup/moment.js'
import {
  describeEarlierHistory,
  type MomentSpec,
  type ResolvedMoment,
  readMomentTime,
} from '../../../data/keyspace/backup-moment.js'
import { saveMomentAsSnapshot } from '../../../data/keyspace/save-source.js'
import { formatLocalTime } from '../../../data/keyspace/time-spec.js'
import { KeyReader } from '../../../data/snapshot/key-reader.js'
import type { RestoreOptions } from '../../../data/snapshot/restore.js'
import type { CommandContext } from '../../framework/command.js'

interface PreparedRestore {
  /** The options with which to restore the snapshot file. */
  readonly restore: RestoreOptions
  /** Sentences that tell the user what is restored. */
  readonly notices: readonly string[]
}

export async function prepareRestore(
  ctx: CommandContext,
  spec: MomentSpec,
  { tempFile, restore }: { tempFile: string; restore: RestoreOptions },
): Promise<PreparedRestore> {
  const saved = await saveMomentAsSnapshot(tempFile, spec, ctx)
  const { chain, history, moment } = saved
  const keyCount = await countKeys(saved)
  const time = await readMomentTime(saved)
  const timeText = time === undefined ? '' : `, ${formatLocalTime(time)}`
  const keysText = `${keyCount} ${keyCount === 1 ? 'key' : 'keys'}`
  const position = `history ${history.number}, revision ${moment.revision}`
  const summary = `restored ${position}${timeText}: ${keysText}`
  const earlier = describeEarlierHistory(chain, { path: spec.path, history })
  const notices = [...saved.warnings, [summary, ...earlier].join('; ')]
  const highest = highestRevisionOf(chain)
  if (restore.bumpRevision === 0 || highest <= moment.revision) return { restore, notices }
  const bumpRevision = restore.bumpRevision + highest - moment.revision
  const reason = `clients may have seen revision ${highest}`
  notices.push(`${reason}, so the revision was bumped by ${bumpRevision}`)
  return { restore: { ...restore, bumpRevision }, notices }
}

async function countKeys({ store, moment }: ResolvedMoment): Promise<number> {
  await using records = await openMomentRecords(store, moment, { isVerified: true })
  return await new KeyReader(records, moment.revision).count({
    from: Buffer.alloc(0),
    end: undefined,
  })
}
