// This module finds the revision at which `history --since` begins, and the gaps of a history.

import {
  describeIncompletePeriod,
  resolveSince,
} from '../../../data/keyspace/deleted/deleted-keys.js'
import { type Source, SourceError } from '../../../data/keyspace/sources/source.js'
import type { KeyRange } from '../../../protocol/etcd/key-range.js'
import type { CommandContext } from '../../command.js'
import type { Since } from '../../runtime/sources/deleted-flags.js'

/** Returns the last revision whose changes are missing after the start of the history, or 0. */
export async function findLastGapEnd(source: Source, range: KeyRange): Promise<number> {
  const { spans = [] } = (await source.recordedHistory?.([range])) ?? {}
  return spans.findLast(({ after }, index) => after > (spans[index - 1]?.to ?? after))?.after ?? 0
}

/** Returns the last revision before `since`, and whether the history has all changes after it. */
export async function resolvePeriod(
  ctx: CommandContext,
  source: Source,
  { range, since }: { range: KeyRange; since: Since },
): Promise<{ afterRevision: number; incompleteness: string | undefined }> {
  const history = await source.recordedHistory?.([range])
  if (history === undefined) throw new SourceError(`${source.name} has no history`)
  const start = await resolveSince(source, history, { since, now: ctx.clock.wall() })
  if (start.warning !== undefined) ctx.warning(start.warning)
  const incompleteness = describeIncompletePeriod(source, history, start)
  return { afterRevision: start.revision, incompleteness }
}
