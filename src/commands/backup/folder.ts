// folder.ts: the one argument of the commands on a backup.

import { storeAt } from '../../backup/place.js'
import type { Store } from '../../backup/store.js'
import { type CommandContext, CommandError, UsageError } from '../../command-line/context.js'
import { isBackup } from '../../keyspace/backup.js'

export function folderIn(args: readonly string[], what: string): string {
  const [folder, ...rest] = args
  if (folder !== undefined && folder !== '' && rest.length === 0) return folder
  throw new UsageError(`backup ${what} takes one folder`)
}

export async function storeOf(ctx: CommandContext, folder: string): Promise<Store> {
  if (await isBackup(folder, ctx.files)) return storeAt(folder, ctx)
  throw new CommandError(`${folder} is not a folder of \`backup follow\``, { exitCode: 1 })
}
