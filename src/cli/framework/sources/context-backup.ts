// This module finds the backup that a context names, and reads its health.
import type { BackupHealth } from '../../../data/keyspace/backups/backup-health.js'
import type { MomentSpec } from '../../../data/keyspace/backups/backup-moment.js'
import type { SourceSpec } from '../../../data/keyspace/sources/source-spec.js'
import type { CommandContext } from '../command.js'

/**
 * Returns the backup that the source's context names, if any. The result includes the context's
 * cluster, so that every reader checks that the backup is of that cluster.
 */
export async function contextBackupSpec(
  ctx: CommandContext,
  spec: SourceSpec,
): Promise<(MomentSpec & { kind: 'path' }) | undefined> {
  if (spec.kind === 'path' || spec.endpoints !== undefined) return undefined
  const { context } = spec
  const { path, user, hasPassword } =
    context === undefined ? currentContext(ctx) : await namedContext(ctx, context)
  if (path === undefined) return undefined
  async function connect() {
    // A script that reads only the backup does not expect a prompt in its output.
    if (user !== '' && !user.includes(':') && !hasPassword && !ctx.isInteractive) {
      throw new Error(`there is no terminal to ask for the password of ${user}`)
    }
    return context === undefined ? ctx.connect() : ctx.connectTo({ context })
  }
  const { dialTimeoutMs, commandTimeoutMs } = ctx.globals
  const timeoutMs = Math.min(dialTimeoutMs || commandTimeoutMs, commandTimeoutMs)
  return { kind: 'path', path, owner: { clock: ctx.clock, timeoutMs, connect } }
}

interface BackupSettings {
  readonly path: string | undefined
  readonly user: string
  readonly hasPassword: boolean
}

function currentContext({ settings }: CommandContext): BackupSettings {
  const { context, options, passwordCommand } = settings
  const hasPassword = options.password !== '' || passwordCommand !== undefined
  return { path: context?.backupLocation, user: options.user, hasPassword }
}

async function namedContext({ env }: CommandContext, name: string): Promise<BackupSettings> {
  const { readContexts } = await import('../contexts/file.js')
  const { locateContextsFile } = await import('../contexts/location.js')
  const contexts = await readContexts(locateContextsFile(env))
  const { backupLocation, values, passwordCommand } = contexts.getContext(name, true)
  const hasPassword = Boolean(values.password) || passwordCommand !== undefined
  return { path: backupLocation, user: String(values.user ?? ''), hasPassword }
}

/** Returns undefined if there is no such backup. A cluster that is down is not contacted. */
export async function readContextBackupHealth(
  ctx: CommandContext,
  { isClusterUp }: { isClusterUp: boolean },
): Promise<BackupHealth | undefined> {
  const path = ctx.settings.context?.backupLocation
  if (path === undefined) return undefined
  const { readBackupHealth } = await import('../../../data/keyspace/backups/backup-health.js')
  const connection = isClusterUp ? await ctx.connect().catch(() => undefined) : undefined
  const { clock, files, openBucket } = ctx
  return readBackupHealth({ clock, files, openBucket, connection }, path)
}
