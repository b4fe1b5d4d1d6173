// This module finds the revision at which `history --since` begins.

import { resolveSince } from '../../../data/keyspace/deleted/deleted-keys.js'
import { type Source, SourceError } from '../../../data/keyspace/sources/source.js'
import type { KeyRange } from '../../../protocol/etcd/key-range.js'
import type { CommandContext } from '../../framework/command.js'
import type { Since } from '../../framework/flags/deleted-flags.js'

/** Returns the last revision before `since`, and warns if the history does not reach back to it. */
export async function findRevisionBefore(
  ctx: CommandContext,
  source: Source,
  { range, since }: { range: KeyRange; since: Since },
): Promise<number> {
  const history = await source.recordedHistory?.([range])
  if (history === undefined) throw new SourceError(`${source.name} has no history`)
  const { revision, warning } = await resolveSince(source, history, {
    since,
    now: ctx.clock.wall(),
  })
  if (warning !== undefined) ctx.warning(warning)
  const oldest = history.spans[0]?.after ?? 0
  // Revision 1 is the empty store, so a history that begins after it is complete.
  if (oldest > Math.max(revision, 1)) {
    ctx.mistake(`the history of ${source.name} is complete only after revision ${oldest}`)
  }
  return revision
}
