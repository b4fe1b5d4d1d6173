// This module finds the backup that a context names, and reads its health.
import type { BackupHealth } from '../../../data/keyspace/backups/backup-health.js'
import type { MomentSpec } from '../../../data/keyspace/backups/backup-moment.js'
import { GeneralError } from '../../../platform/operating-error.js'
import type { CommandContext } from '../../command.js'

/**
 * Returns the backup that the context of `ctx` names, if any. The result includes the context's
 * cluster, so that every reader checks that the backup is of that cluster.
 */
export function contextBackupSpec(
  ctx: CommandContext,
): (MomentSpec & { kind: 'path' }) | undefined {
  const { context, options, passwordCommand } = ctx.settings
  const path = context?.backupLocation
  if (path === undefined) return undefined
  const { user, password, dialTimeoutMs, commandTimeoutMs } = options
  const hasPassword =
    user.password !== undefined || !password.isEmpty || passwordCommand !== undefined
  async function connect() {
    // A script that reads only the backup does not expect a prompt in its output.
    if (!user.isEmpty && !hasPassword && !ctx.isInteractive) {
      throw new GeneralError(`there is no terminal to ask for the password of ${user}`)
    }
    return ctx.connect()
  }
  const timeoutMs = Math.min(dialTimeoutMs || commandTimeoutMs, commandTimeoutMs)
  return { kind: 'path', path, owner: { clock: ctx.clock, timeoutMs, connect } }
}

/** Returns undefined if there is no such backup. A cluster that is down is not contacted. */
export async function readContextBackupHealth(
  ctx: CommandContext,
  options: { isClusterUp: boolean; timeoutMs?: number; path?: string },
): Promise<BackupHealth | undefined> {
  const { isClusterUp, timeoutMs = 0, path = ctx.settings.context?.backupLocation } = options
  if (path === undefined) return undefined
  const { readBackupHealth } = await import('../../../data/keyspace/backups/backup-health.js')
  const connection = isClusterUp ? await ctx.connect().catch(() => undefined) : undefined
  const { clock, files, openBucket } = ctx
  return readBackupHealth({ clock, files, openBucket, connection, timeoutMs }, path)
}
