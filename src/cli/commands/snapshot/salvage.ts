// This module implements `snapshot save --salvage`. It prints what was recovered and what is lost.
import { isExact, type SalvageReport } from '../../../data/salvage/report.js'
import { salvage } from '../../../data/salvage/salvage.js'
import type { SalvageSource } from '../../../data/salvage/source-paths.js'
import { formatCount } from '../../../platform/plural.js'
import { type CommandContext, CommandError } from '../../framework/command.js'
import { withSpinner } from '../../framework/terminal/progress-line.js'
import { formatRestoreCommand } from './restore-command.js'
import { formatRanges } from './revision-ranges.js'
import { parseObjectLocation, uploadViaTempFile } from './upload.js'

/** @throws CommandError with exit code 7 after it has saved a snapshot that is not exact. */
export async function runSalvage(
  ctx: CommandContext,
  file: string,
  source: SalvageSource,
): Promise<void> {
  const location = parseObjectLocation(file)
  const saveTo = (target: string): Promise<SalvageReport> =>
    withSpinner(ctx, `Salvaging ${source.path}`, () => salvage(target, source, ctx))
  // Ctrl-C must not leave a partial file, which would hold the cluster's secrets.
  ctx.catchInterrupts()
  const saving = location === undefined ? saveTo(file) : uploadViaTempFile(ctx, location, saveTo)
  const report = await saving.catch((cause) => {
    if (!ctx.signal.aborted) throw cause
    throw new CommandError('interrupted, nothing was saved', {
      code: 'interrupted',
      cause,
    })
  })
  await ctx.write(`Snapshot saved at ${file}\nRevision ${report.revision}\n`)
  for (const line of describeSalvage(report)) ctx.writeStderr(`${line}\n`)
  const oldDataDir = (await ctx.files.stat(source.path))?.isDirectory ? source.path : undefined
  const command = formatRestoreCommand(
    { source: file, oldDataDir, oldWalDir: source.walDir, member: report.cluster.local },
    ctx,
  )
  const advice = !report.cluster.local?.name
    ? ', and add the name and peer URLs of your member'
    : ''
  // The command is the last part of the report, in a pipe too.
  ctx.writeStderr(
    `To create a new data directory from the snapshot, run this command${advice}:\n  ${command}\n`,
  )
  if (source.walDir !== undefined)
    ctx.warning('start etcd with both new directories: the old WAL would corrupt the restored data')
  if (isExact(report.losses)) return
  throw new CommandError(`${file} was saved, but it is not an exact copy of ${source.path}`, {
    code: 'conditionNotMet',
  })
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
