// folder.ts: the one argument of the commands on a backup.

import { storeAt } from '../../../data/backup/place.js'
import type { Store } from '../../../data/backup/store.js'
import { isBackup } from '../../../data/keyspace/backup.js'
import { type CommandContext, CommandError, UsageError } from '../../framework/context.js'

export function folderIn(args: readonly string[], what: string): string {
  const [folder, ...rest] = args
  if (folder !== undefined && folder !== '' && rest.length === 0) return folder
  throw new UsageError(`backup ${what} takes one folder`)
}

export async function storeOf(ctx: CommandContext, folder: string): Promise<Store> {
  if (await isBackup(folder, ctx.files)) return storeAt(folder, ctx)
  throw new CommandError(`${folder} is not a folder of \`backup follow\``, { exitCode: 1 })
}
