// This module reads the health of the backup that the current context names.
import type { BackupHealth } from '../../data/keyspace/backup-health.js'
import type { CommandContext } from './command.js'

/** Returns undefined if there is no such backup. A cluster that is down is not contacted. */
export async function readContextBackupHealth(
  ctx: CommandContext,
  { isClusterUp }: { isClusterUp: boolean },
): Promise<BackupHealth | undefined> {
  const path = ctx.settings.context?.backupLocation
  if (path === undefined) return undefined
  const { readBackupHealth } = await import('../../data/keyspace/backup-health.js')
  const connection = isClusterUp ? await ctx.connect().catch(() => undefined) : undefined
  const { clock, files, openBucket } = ctx
  return readBackupHealth({ clock, files, openBucket, connection }, path)
}
