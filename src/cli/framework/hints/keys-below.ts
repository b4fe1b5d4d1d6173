// This module tells a user who named a single key that there are keys below it, because a prefix is
// easily mistaken for a key.

import { childPrefix } from '../../../data/keyspace/key-directory.js'
import type { KeyDirectory, Source } from '../../../data/keyspace/sources/source.js'
import { formatCount } from '../../../platform/plural.js'
import { prefixRange } from '../../../protocol/etcd/key-range.js'
import { EtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { displayText } from '../../output/text/display-text.js'

/** Returns a text such as `3 keys are below /app/`, or undefined if there are none to read. */
export async function describeKeysBelow(
  source: Pick<Source, 'countKeys'>,
  directory: KeyDirectory,
): Promise<string | undefined> {
  const prefix = childPrefix(directory)
  const [count = 0] = await source.countKeys([prefixRange(prefix)]).catch((error) => {
    // The user may be allowed to read only the key itself.
    if (error instanceof EtcdError) return []
    throw error
  })
  if (count === 0) return undefined
  return `${formatCount(count, 'key is', 'keys are')} below ${displayText(prefix)}`
}
