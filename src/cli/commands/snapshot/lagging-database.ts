// This module advises on a restore of a member's own `snap/db`. A server commits that file only
// from time to time, so its last acknowledged writes may be only in the WAL beside it.
import path from 'node:path'
import { hasDigest } from '../../../data/snapshot/file/digest.js'
import { findFolderWithWal, hasWal } from '../../../data/snapshot/member/member-folder.js'
import { dataDirOf, type RestoreOptions } from '../../../data/snapshot/member/restore.js'
import { isBucketPath } from '../../../platform/files/url-scheme.js'
import type { CommandContext } from '../../command.js'
import { formatSuggestedCommand } from '../../runtime/suggested/suggested-command.js'

/**
 * Prints a warning if --skip-hash-check accepts such a file. Without that flag, it returns the hint
 * for the error.
 */
export async function checkLaggingDatabase(
  ctx: CommandContext,
  file: string,
  { restore, replaces }: { restore: RestoreOptions; replaces: boolean },
): Promise<string | undefined> {
  const { files } = ctx
  const stats = isBucketPath(file) ? undefined : await files.stat(file).catch(() => undefined)
  if (!stats?.isFile || hasDigest(stats.size)) return undefined
  const folder = await findFolderWithWal(file, files)
  if (folder === undefined) return replaces ? checkReplacedWal(ctx, file, restore) : undefined
  const { dataDir } = folder
  const problem = `${file} may lack the last writes, which are in the WAL beside it`
  const { isSameDirectory } = await import('../../../data/recovery/replace/replacement.js')
  // --replace moves both files into a dated folder, so a command would read the restored member.
  const isMoved =
    restore.skipHashCheck &&
    dataDir !== undefined &&
    (await isSameDirectory(dataDir, dataDirOf(restore), files).catch(() => false))
  const command =
    dataDir === undefined || isMoved ? undefined : await formatSaveCommand(ctx, dataDir)
  const advice =
    command === undefined
      ? `copy the ${isMoved ? 'old ' : ''}folders snap and wal into DIR/member, and restore the ` +
        'file that `snapshot save FILE --from DIR` saves'
      : 'restore the snapshot that this command saves from the stopped member'
  const text = `${problem}; to include them, ${advice}`
  if (!restore.skipHashCheck) return command === undefined ? text : `${text}: ${command}`
  ctx.warning(text, command)
  return undefined
}

/** The file may be a copy of the replaced member's database, or that member may use --wal-dir. */
async function checkReplacedWal(ctx: CommandContext, file: string, restore: RestoreOptions) {
  const dataDir = dataDirOf(restore)
  const walDir = restore.walDir || path.join(dataDir, 'member', 'wal')
  if (!(await hasWal(walDir, ctx.files))) return undefined
  const problem = `${file} is not a snapshot, and may lack the last writes`
  if (restore.skipHashCheck) {
    ctx.warning(`${problem}; if it is from this member, they are in the old WAL, which is kept`)
    return undefined
  }
  const flags = restore.walDir ? ['--wal-dir', walDir, '--salvage'] : []
  const advice = 'use --skip-hash-check to accept it, or save all writes of this member with'
  return `${problem}; ${advice}: ${await formatSaveCommand(ctx, dataDir, flags)}`
}

/** The file gets an unused name, because `snapshot save` would replace an existing one. */
async function formatSaveCommand(
  ctx: CommandContext,
  dataDir: string,
  flags: readonly string[] = [],
): Promise<string> {
  const { chooseOutputDir } = await import('../doctor/recovery.js')
  const dir = await chooseOutputDir(ctx, { path: dataDir }).catch(() => path.dirname(dataDir))
  let file = path.join(dir, 'complete.db')
  for (let count = 2; await ctx.files.exists(file).catch(() => false); count++)
    file = path.join(dir, `complete-${count}.db`)
  return formatSuggestedCommand(['snapshot', 'save', file, '--from', dataDir, ...flags])
}
