// This module prepares `snapshot restore` for a moment of a continuous backup: it saves the moment
// as a snapshot file, describes it, and bases the new revision on all that the backup knows.

import { isBeingWritten } from '../../../data/backup/chain/activity.js'
import { highestRevisionOf, readChain } from '../../../data/backup/chain/chain.js'
import { openMomentRecords } from '../../../data/backup/read/moment.js'
import { openStore } from '../../../data/backup/store/open-store.js'
import {
  describeEarlierHistory,
  type MomentSpec,
  type ResolvedMoment,
  readMomentTime,
} from '../../../data/keyspace/backups/backup-moment.js'
import { saveMomentAsSnapshot } from '../../../data/keyspace/sources/save-source.js'
import { formatLocalTime } from '../../../data/keyspace/sources/time-spec.js'
import { KeyReader } from '../../../data/snapshot/keys/key-reader.js'
import {
  checkMemberFlags,
  parseInitialMembers,
  type RestoreOptions,
} from '../../../data/snapshot/member/restore.js'
import {
  findStartRevisionProblem,
  type RestoreSituation,
  revisionOf,
  type StartRevision,
  withKnownRevision,
} from '../../../data/snapshot/member/start-revision.js'
import { formatCount } from '../../../platform/plural.js'
import { type CommandContext, CommandError } from '../../command.js'
import { startProgressLine } from '../../runtime/terminal/progress-line.js'
import { confirmOtherUsers } from './confirm-users.js'

/** What the user is told after a restore from a backup. */
export interface RestoreReport {
  /** The revision, time and number of keys that were restored. */
  readonly summary: string
  readonly warnings: readonly string[]
}

interface PreparedRestore {
  /** The options with which to restore the snapshot file. */
  readonly restore: RestoreOptions
  readonly report: RestoreReport
}

export async function prepareRestore(
  ctx: CommandContext,
  spec: MomentSpec,
  { tempFile, restore, yes }: { tempFile: string; restore: RestoreOptions; yes: boolean },
): Promise<PreparedRestore> {
  await checkMemberFlags(restore, { clock: ctx.clock, signal: ctx.signal })
  const memberCount = parseInitialMembers(restore).length
  const startProgress = () => startProgressLine(ctx, () => `Reading ${spec.path}`)
  let progress = await startProgress()
  const confirmUsers = async (warnings: readonly string[]): Promise<void> => {
    progress.stop()
    await confirmOtherUsers(ctx, warnings, { yes })
    progress = await startProgress()
  }
  try {
    if (memberCount > 1 && restore.bumpRevision > 0) await requireStoppedBackup(ctx, spec)
    const saved = await saveMomentAsSnapshot(tempFile, spec, ctx, { memberCount, confirmUsers })
    const situation = { nowMs: ctx.clock.wall(), memberCount }
    const startRevision = chooseStartRevision(restore, saved, situation)
    const summary = await summarize(saved)
    const history = describeEarlierHistory(saved.chain, { path: spec.path, history: saved.history })
    const bump = raiseBump(restore, saved, { memberCount })
    return {
      restore: { ...restore, startRevision, bumpRevision: bump.amount },
      report: {
        summary,
        warnings: [...saved.warnings, ...history, ...saved.restoreNotices, ...bump.notices],
      },
    }
  } finally {
    progress.stop()
  }
}

/** A bump is counted from the end of the backup, which must be the same for every member. */
async function requireStoppedBackup(ctx: CommandContext, { path }: MomentSpec): Promise<void> {
  const store = await openStore(path, ctx)
  if (!(await isBeingWritten({ store, chain: await readChain(store), clock: ctx.clock }))) return
  const problem =
    `${path} is still being written, ` +
    'so --bump-revision could give each member a different revision'
  const advice = 'use --start-revision, or stop `backup follow` until all members are restored'
  throw new CommandError(`nothing restored: ${problem}; ${advice}`)
}

const highestSeenRevision = ({ chain, moment }: ResolvedMoment): number =>
  Math.max(highestRevisionOf(chain), moment.revision)

function chooseStartRevision(
  { startRevision }: RestoreOptions,
  saved: ResolvedMoment,
  situation: RestoreSituation,
): StartRevision | undefined {
  if (startRevision === undefined) return undefined
  const known = { revision: highestSeenRevision(saved), holder: 'the backup' }
  const start = withKnownRevision(startRevision, known.revision)
  const problem = findStartRevisionProblem(revisionOf(start), known, situation)
  if (problem !== undefined) throw new CommandError(problem)
  return start
}

async function summarize(saved: ResolvedMoment): Promise<string> {
  const keyCount = await countKeys(saved)
  const time = await readMomentTime(saved)
  const timeText = time === undefined ? '' : `, ${formatLocalTime(time)}`
  const keysText = formatCount(keyCount, 'key')
  return `restored revision ${saved.moment.revision}${timeText}: ${keysText}`
}

/** Returns the amount for --bump-revision, counted from the highest revision of the backup. */
function raiseBump(
  { bumpRevision }: RestoreOptions,
  saved: ResolvedMoment,
  { memberCount }: { memberCount: number },
): { amount: number; notices: string[] } {
  if (bumpRevision === 0) return { amount: 0, notices: [] }
  const highest = highestSeenRevision(saved)
  const amount = bumpRevision + highest - saved.moment.revision
  const notices: string[] = []
  if (amount > bumpRevision) {
    notices.push(
      `the cluster will start at revision ${highest + bumpRevision}: ` +
        `--bump-revision counts from the backup's newest revision (${highest}), ` +
        'which clients may have seen',
    )
  }
  if (memberCount > 1) {
    const advice = 'keep `backup follow` stopped until all members are restored'
    notices.push(
      `${advice}: if the backup grows, ` +
        `the other members would not start at revision ${highest + bumpRevision}`,
    )
  }
  return { amount, notices }
}

async function countKeys({ store, moment }: ResolvedMoment): Promise<number> {
  await using records = await openMomentRecords(store, moment, { isVerified: true })
  return await new KeyReader(records, moment.revision).count({
    from: Buffer.alloc(0),
    end: undefined,
  })
}
