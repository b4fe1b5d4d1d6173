// This module validates and opens the backup directory, which is the only argument of the `backup`
// subcommands.

import { type Chain, readChain } from '../../../data/backup/chain/chain.js'
import { hasBackupFiles, openStore } from '../../../data/backup/store/open-store.js'
import type { Store } from '../../../data/backup/store/store.js'
import {
  checkBackupOwner,
  type OwnerCheck,
} from '../../../data/keyspace/backups/backup-identity.js'
import { isBackup } from '../../../data/keyspace/backups/backup-source.js'
import { parseS3Location } from '../../../data/s3/location.js'
import { type CommandContext, CommandError, UsageError } from '../../command.js'
import { contextBackupSpec } from '../../runtime/sources/context-backup.js'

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
  readonly failsOn: 'refusal' | undefined
}

/**
 * Opens `folder`, or else the backup that the context names, with a warning if that is not the
 * backup of the context's cluster.
 */
export async function openFolder(
  ctx: CommandContext,
  folder: string | undefined,
  { failsOn }: OwnerCheckOptions,
): Promise<{ path: string; store: Store }> {
  if (folder !== undefined) return { path: folder, store: await openBackupStore(ctx, folder) }
  const { path, store, check } = await readFolder(ctx, undefined)
  for (const warning of check.warnings) ctx.warning(warning)
  const problem = failsOn && check[failsOn]
  if (problem !== undefined) throw new CommandError(problem)
  return { path, store }
}

interface ReadFolder {
  readonly path: string
  readonly store: Store
  readonly chain: Chain
  /** When the chain was read. The check may take seconds, which must not count as lag. */
  readonly readAt: number
  readonly check: OwnerCheck
}

/** Like `openFolder`, but also returns the chain, and the check instead of reporting it. */
export async function readFolder(
  ctx: CommandContext,
  folder: string | undefined,
): Promise<ReadFolder> {
  const { path, owner } = folder === undefined ? (contextBackupSpec(ctx) ?? {}) : { path: folder }
  if (path === undefined) {
    const advice =
      'specify the backup folder as an argument, or store it in a context: ' +
      'tsctl context set NAME --backup FOLDER'
    throw new UsageError(advice)
  }
  const store = await openBackupStore(ctx, path)
  const chain = await readChain(store)
  const readAt = ctx.clock.wall()
  const check = owner ? await checkBackupOwner({ store, chain }, { path, owner }) : { warnings: [] }
  return { path, store, chain, readAt, check }
}

/** Opens an existing backup. Throws if `folder` was not written by `backup follow`. */
export async function openBackupStore(ctx: CommandContext, folder: string): Promise<Store> {
  // In a bucket, an object of the same name does not matter, because only a backup can be meant.
  const isInBucket =
    parseS3Location(folder) !== undefined && (await hasBackupFiles(folder, ctx.files))
  if (isInBucket || (await isBackup(folder, ctx.files))) return openStore(folder, ctx)
  throw new CommandError(`${folder} is not a backup created by \`backup follow\``)
}
