// This module is the `doctor` check of the backup that the context names.
import type { Symptom } from '../../../connection/diagnosis/diagnosis.js'
import type { BackupState } from '../../../data/keyspace/backups/backup-health.js'
import { formatTimestamp } from '../../../platform/time/file-timestamp.js'
import type { CommandContext } from '../../command.js'
import { readContextBackupHealth } from '../../runtime/sources/context-backup.js'
import { type Finding, okFinding, problemFinding } from './finding.js'

const symptoms: Readonly<Record<Exclude<BackupState, 'current'>, Symptom>> = {
  stopped: 'backupStopped',
  damaged: 'backupDamaged',
  unrestorable: 'backupUnrestorable',
  otherHistory: 'backupOfOtherHistory',
  wiped: 'startedEmpty',
  unreadable: 'backupUnreadable',
}

export async function checkBackup(
  ctx: CommandContext,
  cluster: { isClusterUp: boolean; timeoutMs: number },
): Promise<Finding[]> {
  const health = await readContextBackupHealth(ctx, cluster)
  if (health === undefined) return []
  const { state, summary, lostData = '' } = health
  if (state === 'current') return [okFinding('backup', summary)]
  // With a fixed name, the file of an earlier incident could be restored by mistake.
  const file = `restore-${formatTimestamp(ctx.clock.wall())}.db`
  const facts = { path: ctx.settings.context?.backupLocation ?? '', lostData, file }
  return [{ ...problemFinding({ symptom: symptoms[state], facts }), seen: summary }]
}
