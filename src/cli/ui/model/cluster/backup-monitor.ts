// This module reports the health of the backup that a cluster's context names.
import type { BackupState } from '../../../../data/keyspace/backups/backup-health.js'
import type { CommandContext } from '../../../command.js'
import type { BackupReport } from '../protocol.js'

/** A report is reused for this long, because each one reads the backup's newest segment. */
const reportCacheMs = 30_000

const warnings: Readonly<Record<BackupState, string | undefined>> = {
  current: undefined,
  stopped: 'backup stopped',
  damaged: 'backup damaged',
  unrestorable: 'backup cannot be restored',
  otherHistory: 'backup is of another cluster, or predates a restore',
  wiped: 'cluster lost its data and started empty',
  unreadable: 'backup unreadable',
}

/** Returns a function that resolves to a recent report, or to undefined if there is no backup. */
export function createBackupMonitor(ctx: CommandContext): () => Promise<BackupReport | undefined> {
  let cached: { readAtMs: number; report: Promise<BackupReport> } | undefined
  return async () => {
    const location = ctx.settings.context?.backupLocation
    if (location === undefined) return undefined
    const nowMs = ctx.clock.now()
    if (cached === undefined || nowMs - cached.readAtMs > reportCacheMs) {
      cached = { readAtMs: nowMs, report: readReport(ctx, location) }
    }
    return cached.report
  }
}

async function readReport(ctx: CommandContext, location: string): Promise<BackupReport> {
  const { readBackupHealth } = await import('../../../../data/keyspace/backups/backup-health.js')
  const { clock, files, openBucket } = ctx
  const connection = await ctx.connect().catch(() => undefined)
  const deps = { clock, files, openBucket, connection }
  const { state, summary } = await readBackupHealth(deps, location)
  return { warning: warnings[state], summary }
}
