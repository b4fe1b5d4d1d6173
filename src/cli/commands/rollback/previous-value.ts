// `rollback KEY` without a moment is refused. This module adds to the refusal the command that
// restores the key's previous value, or the reason why there is none.

import { directoryRanges } from '../../../data/keyspace/key-directory.js'
import { formatFingerprint, hashChange } from '../../../data/keyspace/plans/fingerprint.js'
import { LiveLeases } from '../../../data/keyspace/plans/kept-leases.js'
import { involvesLease } from '../../../data/keyspace/plans/plan.js'
import type { Source } from '../../../data/keyspace/sources/source.js'
import type { Change } from '../../../protocol/etcd/key-value-view.js'
import { bytesToArg } from '../../framework/arguments/argument.js'
import type { CommandContext } from '../../framework/command.js'
import { formatSuggestedCommand } from '../../framework/hints/suggested-command.js'
import { keepLeasesArgs } from '../../framework/plans/undo.js'
import { withSource } from '../../framework/sources/sources.js'
import { displayText } from '../../output/display-text.js'
import { commandArgs } from '../../ui/model/equivalent-command.js'

/** Prints one hint about the previous value of `key`, or none if `key` is only a prefix. */
export function suggestPreviousValue(ctx: CommandContext, key: Buffer): Promise<void> {
  return withSource(ctx, undefined, async (cluster) => {
    const history = await readHistory(cluster, key)
    const { previous, latest, replacedAt } = history
    if (previous === undefined || latest === undefined) {
      const reason = await describeAbsence(cluster, key, history)
      if (reason !== undefined) ctx.hint(reason)
      return
    }
    const subject = `the previous value of ${displayText(key)} (revision ${previous.revision})`
    const { lease } = previous.pair
    const call = { deadlineMs: ctx.globals.commandTimeoutMs }
    const liveLeases = new LiveLeases({ connection: await ctx.connect(), call })
    const hasEnded = (await liveLeases.findEnded([lease])).has(lease)
    const isLeased = involvesLease({ before: latest.pair, after: previous.pair })
    // Unlike --from, --changes does not overwrite a value that is written before it is pasted.
    const revisions = [...new Set([replacedAt, latest.revision])].join('-')
    const after = latest.isDeletion ? undefined : latest.pair.value
    const hash = hashChange(key, { before: previous.pair.value, after })
    const flags = [
      ...['--changes', revisions, '--fingerprint', formatFingerprint(hash)],
      ...(await excludeChildren(ctx, key, [replacedAt - 1, latest.revision])),
      ...(hasEnded ? ['--leases', 'drop'] : isLeased ? keepLeasesArgs : []),
    ]
    const command = formatSuggestedCommand(commandArgs(['rollback'], [bytesToArg(key)], flags), ctx)
    if (hasEnded)
      ctx.hint(`${subject} had a lease that has ended; to restore it as a permanent key`, command)
    else if (latest.pair.lease === 0n) ctx.hint(`to restore ${subject}`, command)
    else ctx.hint(`to restore ${subject}, although the key now has a lease`, command)
  })
}

interface KeyHistory {
  /** The oldest change that the cluster still has. */
  first?: Change
  latest?: Change
  /** The newest put whose value the key does not have now. */
  previous?: Change
  /** The revision of the change that followed `previous`. */
  replacedAt: number
}

async function readHistory(cluster: Source, key: Buffer): Promise<KeyHistory> {
  const [current] = await cluster.get([key])
  const history: KeyHistory = { replacedAt: 0 }
  for await (const changes of cluster.changes({ key, range_end: Buffer.alloc(0) })) {
    for (const change of changes) {
      if (history.latest === history.previous) history.replacedAt = change.revision
      if (!change.isDeletion && !current?.value.equals(change.pair.value)) history.previous = change
      history.first ??= change
      history.latest = change
    }
  }
  return history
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

/**
 * `rollback KEY` also covers the keys below `KEY/`. If there are any at one of `revisions`, this
 * returns the flag for a separator below which there are none.
 */
async function excludeChildren(
  ctx: CommandContext,
  key: Buffer,
  revisions: readonly number[],
): Promise<string[]> {
  const { kv } = await ctx.connect()
  const call = { deadlineMs: ctx.globals.commandTimeoutMs }
  for (let separator = '/'; ; separator += '/') {
    const [ownKey, children] = directoryRanges({ prefix: key, separator: Buffer.from(separator) })
    // A key that ends with the separator would mean a directory.
    if (ownKey === undefined || children === undefined) continue
    const responses = await Promise.all(
      revisions.map((revision) =>
        kv.range({ ...children, count_only: true, revision: String(revision) }, call),
      ),
    )
    if (responses.every(({ count }) => count === '0'))
      return separator === '/' ? [] : ['--separator', separator]
  }
}
