// `rollback KEY` without a moment is refused. This module adds to the refusal the command that
// restores the key's previous value, or the reason why there is none.

import {
  findUnusedSeparator,
  type KeyHistory,
  readKeyHistory,
} from '../../../data/keyspace/history/previous-value.js'
import { directoryRanges } from '../../../data/keyspace/key-directory.js'
import { formatFingerprint, hashChange } from '../../../data/keyspace/plans/fingerprint.js'
import { LiveLeases } from '../../../data/keyspace/plans/kept-leases.js'
import { involvesLease } from '../../../data/keyspace/plans/plan.js'
import type { Source } from '../../../data/keyspace/sources/source.js'
import type { CommandContext } from '../../command.js'
import { bytesToArg } from '../../command-line/arguments/argument.js'
import { displayText } from '../../output/text/display-text.js'
import { keepLeasesArgs } from '../../runtime/plans/undo.js'
import { withSource } from '../../runtime/sources/sources.js'
import { commandArgs } from '../../runtime/suggested/command-args.js'
import { formatSuggestedCommand } from '../../runtime/suggested/suggested-command.js'

/** Prints one hint about the previous value of `key`, or none if `key` is only a prefix. */
export function suggestPreviousValue(ctx: CommandContext, key: Buffer): Promise<void> {
  return withSource(ctx, undefined, async (cluster) => {
    const history = await readKeyHistory(cluster, key)
    const { previous, latest, replacedAt } = history
    if (previous === undefined || latest === undefined) {
      const reason = await describeAbsence(cluster, key, history)
      if (reason !== undefined) ctx.hint(reason)
      return
    }
    const subject = `the previous value of ${displayText(key)} (revision ${previous.revision})`
    const { lease } = previous.pair
    const call = { deadlineMs: ctx.globals.commandTimeoutMs }
    const target = { connection: await ctx.connect(), call }
    const hasEnded = (await new LiveLeases(target).findEnded([lease])).has(lease)
    const isLeased = involvesLease({ before: latest.pair, after: previous.pair })
    // Unlike --from, --changes does not overwrite a value that is written before it is pasted.
    const revisions = [...new Set([replacedAt, latest.revision])].join('-')
    const after = latest.isDeletion ? undefined : latest.pair.value
    const hash = hashChange(key, { before: previous.pair.value, after })
    const separator = await findUnusedSeparator(target, key, [replacedAt - 1, latest.revision])
    const flags = [
      ...['--changes', revisions, '--fingerprint', formatFingerprint(hash)],
      ...(separator === '/' ? [] : ['--separator', separator]),
      ...(hasEnded ? ['--leases', 'drop'] : isLeased ? keepLeasesArgs : []),
    ]
    const command = formatSuggestedCommand(commandArgs(['rollback'], [bytesToArg(key)], flags), ctx)
    if (hasEnded)
      ctx.hint(`${subject} had a lease that has ended; to restore it as a permanent key`, command)
    else if (latest.pair.lease === 0n) ctx.hint(`to restore ${subject}`, command)
    else ctx.hint(`to restore ${subject}, although the key now has a lease`, command)
  })
}

async function describeAbsence(
  cluster: Source,
  key: Buffer,
  { first }: KeyHistory,
): Promise<string | undefined> {
  const name = displayText(key)
  if (first === undefined) {
    const counts = await cluster.countKeys(directoryRanges({ prefix: key, separator: slash }))
    if (counts.some((count) => count > 0)) return undefined
  }
  const oldest = (await cluster.oldestRevision?.(key)) ?? 1
  if (oldest <= 1)
    return first === undefined
      ? `there has never been a key ${name}`
      : `${name} has no previous value`
  return (
    `${name} has no previous value in the cluster, whose history before revision ${oldest} ` +
    'was compacted; --from can read an older value from a backup or a snapshot'
  )
}

const slash = Buffer.from('/')
