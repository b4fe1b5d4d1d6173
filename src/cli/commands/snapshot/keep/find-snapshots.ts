// This module serves the commands that read a snapshot, if they are given a folder or a prefix that
// `snapshot save --keep` fills. On the day of a restore, that is all that the user knows.

import { ignoreUnlessTransient } from '../../../../data/s3/errors.js'
import { sortByTime } from '../../../../data/snapshot/rotation.js'
import { isBucketPath } from '../../../../platform/files/url-scheme.js'
import { formatCount } from '../../../../platform/plural.js'
import { type CommandContext, CommandError } from '../../../command.js'
import {
  formatSuggestedCommand,
  withoutClusterFlags,
} from '../../../runtime/suggested/suggested-command.js'
import { openSnapshotFolder } from './folder.js'

/** Returns the paths of the snapshots, the oldest first. There are none if `location` is a file. */
export async function findRotatedSnapshots(
  ctx: CommandContext,
  location: string,
): Promise<string[]> {
  // Scripts for etcdctl and etcdutl rely on their failure for a folder.
  if (ctx.isDropIn) return []
  // The command reports why a file cannot be read.
  const stat = await ctx.files.stat(location).catch(ignoreUnlessTransient)
  if (!stat?.isDirectory) return []
  const folder = await openSnapshotFolder(ctx, location)
  return sortByTime(await folder.list()).map(({ name }) => folder.pathOf(name))
}

const shownCountMax = 5

/** A restore chooses no snapshot, because the newest may have been saved after the accident. */
export async function refuseRotatedFolder(
  ctx: CommandContext,
  location: string,
  argv: readonly string[],
): Promise<void> {
  const paths = await findRotatedSnapshots(ctx, location)
  const newest = paths.at(-1)
  if (newest === undefined) return
  const lines = paths.slice(-shownCountMax).map((file) => `\n  ${file}`)
  ctx.hint(`the newest snapshots are these, with their times in UTC:${lines.join('')}`)
  const args = withoutClusterFlags(argv, ctx)
  // The folder may have the same name as the member.
  const position = args.findIndex((arg, index) => arg === location && args[index - 1] !== '--name')
  ctx.hint(
    'if the last one is from before the accident, restore it with',
    formatSuggestedCommand(args.with(position, newest), isBucketPath(location) ? ctx : undefined),
  )
  throw new CommandError(
    `${location} is a folder with ${formatCount(paths.length, 'snapshot')}; ` +
      'name the file to restore, which `snapshot status` of the folder helps to choose',
  )
}
