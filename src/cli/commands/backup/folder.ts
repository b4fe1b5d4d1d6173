// This module validates and opens the backup directory, which is the only argument of the `backup`
// subcommands.

import { readChain } from '../../../data/backup/chain/chain.js'
import { hasBackupFiles, openStore } from '../../../data/backup/store/open-store.js'
import type { Store } from '../../../data/backup/store/store.js'
import {
  checkBackupOwner,
  type OwnerCheck,
} from '../../../data/keyspace/backups/backup-identity.js'
import { isBackup } from '../../../data/keyspace/backups/backup-source.js'
import { parseS3Location } from '../../../data/s3/location.js'
import { type CommandContext, CommandError, UsageError } from '../../framework/command.js'
import { contextBackupSpec } from '../../framework/sources/context-backup.js'

/** Returns the only positional argument. `commandName` is used in the error message. */
export function requireFolderArg(args: readonly string[], commandName: string): string {
  const [folder, ...rest] = args
  if (folder !== undefined && folder !== '' && rest.length === 0) return folder
  throw new UsageError(`backup ${commandName} takes exactly one folder`)
}

/** Like `requireFolderArg`, for a command that can take the folder from the context. */
export const optionalFolderArg = (args: readonly string[], commandName: string) =>
  args.length === 0 ? undefined : requireFolderArg(args, commandName)

interface OwnerCheckOptions {
  /** The result of the check that is an error. */
  readonly failsOn: 'mismatch' | 'refusal' | undefined
}

/**
 * Returns `folder`, or else the backup that the context names, with a warning if that is not the
 * backup of the context's cluster.
 */
export async function folderOrDefault(
  ctx: CommandContext,
  folder: string | undefined,
  options: OwnerCheckOptions,
): Promise<string> {
  const { path, check } = await findFolder(ctx, folder)
  reportOwnerCheck(ctx, check, options)
  return path
}

export function reportOwnerCheck(
  ctx: CommandContext,
  check: OwnerCheck,
  { failsOn }: OwnerCheckOptions,
): void {
  for (const warning of check.warnings) ctx.warning(warning)
  const problem = failsOn && check[failsOn]
  if (problem !== undefined) throw new CommandError(problem)
}

/** Like `folderOrDefault`, but returns the result of the check instead of reporting it. */
export async function findFolder(
  ctx: CommandContext,
  folder: string | undefined,
): Promise<{ path: string; check: OwnerCheck }> {
  if (folder !== undefined) return { path: folder, check: { warnings: [] } }
  const { path, owner } = contextBackupSpec(ctx) ?? {}
  if (path === undefined || owner === undefined) {
    const advice =
      'specify the backup folder as an argument, or store it in a context: ' +
      'tsctl context set NAME --backup FOLDER'
    throw new UsageError(advice)
  }
  const store = await openBackupStore(ctx, path)
  const chain = await readChain(store)
  return { path, check: await checkBackupOwner({ store, chain }, { path, owner }) }
}

/** Opens an existing backup. Throws if `folder` was not written by `backup follow`. */
export async function openBackupStore(ctx: CommandContext, folder: string): Promise<Store> {
  // In a bucket, an object of the same name does not matter, because only a backup can be meant.
  const isInBucket =
    parseS3Location(folder) !== undefined && (await hasBackupFiles(folder, ctx.files))
  if (isInBucket || (await isBackup(folder, ctx.files))) return openStore(folder, ctx)
  throw new CommandError(`${folder} is not a backup created by \`backup follow\``)
}
