// This module validates and opens the backup directory, which is the only argument of the `backup`
// subcommands.

import { openStore } from '../../../data/backup/open-store.js'
import type { Store } from '../../../data/backup/store.js'
import { isBackup } from '../../../data/keyspace/backup-source.js'
import { type CommandContext, CommandError, UsageError } from '../../framework/command.js'

/** Returns the only positional argument. `commandName` is used in the error message. */
export function requireFolderArg(args: readonly string[], commandName: string): string {
  const [folder, ...rest] = args
  if (folder !== undefined && folder !== '' && rest.length === 0) return folder
  throw new UsageError(`backup ${commandName} takes one folder`)
}

/** Like `requireFolderArg`, for a command that can take the folder from the context. */
export const optionalFolderArg = (args: readonly string[], commandName: string) =>
  args.length === 0 ? undefined : requireFolderArg(args, commandName)

/** Returns `folder`, or else the backup that the context names. */
export function folderOrDefault(ctx: CommandContext, folder: string | undefined): string {
  const location = folder ?? ctx.settings.context?.backupLocation
  if (location !== undefined) return location
  throw new UsageError('name the folder of the backup, or add it: context set NAME --backup FOLDER')
}

/** Opens an existing backup. Throws if `folder` was not written by `backup follow`. */
export async function openBackupStore(ctx: CommandContext, folder: string): Promise<Store> {
  if (await isBackup(folder, ctx.files)) return openStore(folder, ctx)
  throw new CommandError(`${folder} is not a backup created by \`backup follow\``, { exitCode: 1 })
}
