// This module tells a user who named a single key that there are keys below it, because a prefix is
// easily mistaken for a key.

import {
  childPrefix,
  coveredDirectory,
  endsWithPunctuation,
} from '../../../data/keyspace/key-directory.js'
import type { KeyDirectory, Source } from '../../../data/keyspace/sources/source.js'
import { formatCount } from '../../../platform/plural.js'
import { prefixRange } from '../../../protocol/etcd/key-range.js'
import { EtcdError } from '../../../protocol/etcd/rpc-errors.js'
import type { CommandContext } from '../../command.js'
import { CommandError } from '../../errors.js'
import { displayText } from '../../output/text/display-text.js'

/** Returns a text such as `3 keys are below /app/`, or undefined if there are none to read. */
export async function describeKeysBelow(
  source: Pick<Source, 'countKeys'>,
  directory: KeyDirectory,
): Promise<string | undefined> {
  const count = await countKeysBelow(source, directory)
  return count ? formatKeysBelow(count, directory) : undefined
}

/** Throws for a check or a deletion that has found nothing, if keys are below its argument. */
export async function refuseKeysBelow(
  source: Pick<Source, 'countKeys'>,
  { prefix, separator }: KeyDirectory,
  advise: (prefixBelow: Buffer) => string,
): Promise<void> {
  const directory = {
    prefix,
    separator: endsWithPunctuation(prefix) ? prefix.subarray(-1) : separator,
  }
  const keysBelow = await describeKeysBelow(source, directory)
  if (keysBelow === undefined) return
  const message = `${displayText(prefix)} selects no key, but ${keysBelow}`
  throw new CommandError(`${message}; ${advise(childPrefix(directory))}`, {
    code: 'unsupportedValue',
  })
}

/** Returns undefined if the server refuses to count the keys. */
export async function countKeysBelow(
  source: Pick<Source, 'countKeys'>,
  directory: KeyDirectory,
): Promise<number | undefined> {
  const [count] = await source.countKeys([prefixRange(childPrefix(directory))]).catch((error) => {
    // The user may be allowed to read only the key itself.
    if (error instanceof EtcdError) return []
    throw error
  })
  return count
}

export const formatKeysBelow = (count: number, directory: KeyDirectory): string =>
  `${formatCount(count, 'key is', 'keys are')} below ${displayText(childPrefix(directory))}`

/**
 * Reports on a terminal that a prefix has no keys. That is an error only for a check that would
 * pass because it has missed the keys of another separator.
 * @throws SourceError if the source is an export that does not cover the prefix
 */
export async function reportNoKeys(
  ctx: CommandContext,
  source: Source,
  directory: KeyDirectory,
  { mayBeKey = false } = {},
): Promise<void> {
  const { prefix } = directory
  coveredDirectory(source, directory)
  const below = childPrefix(directory)
  if (ctx.out.plan.expectedCount === 0 && below !== prefix) {
    const { suggestSeparator } = await import('../suggested/suggested-command.js')
    const advice = `${suggestSeparator(prefix)}, or write ${displayText(below)} if that is meant`
    await refuseKeysBelow(source, directory, () => advice)
  }
  if (ctx.audience.gets('hint'))
    await ctx.advise({ kind: 'emptyFolder', source, directory, mayBeKey })
}
