// This module implements `snapshot save --salvage`. It prints what was recovered and what is lost.

import { planCluster } from '../../../data/recovery/plan.js'
import { isExact, type SalvageReport } from '../../../data/salvage/report.js'
import { salvage } from '../../../data/salvage/salvage.js'
import type { SalvageSource } from '../../../data/salvage/source-paths.js'
import { formatCount } from '../../../platform/plural.js'
import { type CommandContext, CommandError } from '../../command.js'
import { withSpinner } from '../../runtime/terminal/progress-line.js'
import { formatRestores } from './restore-steps.js'
import { formatRanges } from './revision-ranges.js'
import { writeOrUpload } from './upload.js'

/** @throws CommandError with exit code 7 after it has saved a snapshot that is not exact. */
export async function runSalvage(
  ctx: CommandContext,
  file: string,
  source: SalvageSource,
): Promise<void> {
  const saveTo = (target: string): Promise<SalvageReport> =>
    withSpinner(ctx, `Salvaging ${source.path}`, () => salvage(target, source, ctx))
  // Credentials that may only write to a bucket cannot check this.
  const isReplaced = await ctx.files.exists(file).catch(() => false)
  // Ctrl-C must not leave a partial file, which would hold the cluster's secrets.
  ctx.catchInterrupts()
  const report = await writeOrUpload(ctx, file, saveTo).catch((cause) => {
    if (!ctx.signal.aborted) throw cause
    throw new CommandError('interrupted, nothing was saved', {
      code: 'interrupted',
      cause,
    })
  })
  await ctx.out.write(`Snapshot saved at ${file}\nRevision ${report.revision}\n`)
  if (isReplaced) {
    ctx.warning(
      `the earlier ${file} was overwritten; if members were restored from it, ` +
        'do not restore the rest of their cluster from this one',
    )
  }
  for (const line of describeSalvage(report)) ctx.writeStderr(`${line}\n`)
  const dirs = (await ctx.files.stat(source.path))?.isDirectory ? source : undefined
  // The next step is the last part of the report, in a pipe too.
  for (const line of describeRestore(ctx, { file, dirs, report })) ctx.writeStderr(`${line}\n`)
  if (isExact(report.losses)) return
  throw new CommandError(`${file} was saved, but it is not an exact copy of ${source.path}`, {
    code: 'conditionNotMet',
  })
}

/** Another member may have more data, so only `doctor` chooses the source for several members. */
function describeRestore(
  ctx: CommandContext,
  { file, dirs, report }: { file: string; dirs: SalvageSource | undefined; report: SalvageReport },
): string[] {
  const { members, local } = report.cluster
  if (members.length > 1) {
    return [
      `The cluster has ${members.length} members, and a restore must give every member the same ` +
        'file. The steps that `doctor --from` prints do that.',
    ]
  }
  const cluster = planCluster({
    members: members.map((record) => ({ record, state: 'stopped', data: 'read' })),
    local,
    highestRevision: report.revision,
    nowMs: ctx.clock.wall(),
  })
  const restore = { file, cluster, local: local && dirs && { ...dirs, id: local.id } }
  const [first = '', ...rest] = formatRestores(restore, ctx)
  const step = 'To restore the snapshot and keep the old files, stop etcd and run this command'
  return rest.length === 0 ? [`${step}:`, first] : [`${step} ${first}`, ...rest]
}

const baseNames = {
  lastCommit: "the database's last commit",
  previousCommit: "the database's previous commit",
  pages: 'what is left of the database',
  emptyStore: undefined,
} as const

/** Returns the lines of the report. Lost users and leases come first. */
export function describeSalvage(report: SalvageReport): string[] {
  const { losses, revision, replayedEntryCount } = report
  const entries =
    replayedEntryCount > 0 && formatCount(replayedEntryCount, 'WAL entry', 'WAL entries')
  const origin = [baseNames[report.base], entries].filter(Boolean).join(' and ')
  const keys = formatCount(report.keyCount, 'key')
  const summary = `Recovered ${keys} at revision ${revision}, from ${origin}.`
  const authState = report.isAuthEnabled ? 'enabled' : 'disabled'
  const lines = [
    losses.auth &&
      `Users and roles may be missing or outdated, and authentication is ${authState} ` +
        'in the snapshot. Check them before clients can connect.',
    losses.leases && 'Leases may be missing, and revoked ones may have returned.',
    losses.v2Keys && 'The keys of the v2 API are not saved, because a snapshot cannot hold them.',
    isExact(losses) ? `${summary} Nothing is missing.` : summary,
    losses.revisions.length > 0 &&
      `These revisions are lost or could not be verified: ${formatRanges(losses.revisions)}. ` +
        'A key that changed in them may be missing, have a wrong value, ' +
        'or exist although it was deleted.',
    ...report.damagedValues.map(
      (it) =>
        `The value of ${JSON.stringify(`${it.key}`)} at revision ${it.revision} looks damaged.`,
    ),
    ...report.notices.map((notice) => `Note: ${notice}.`),
  ]
  return lines.filter((line) => typeof line === 'string')
}
