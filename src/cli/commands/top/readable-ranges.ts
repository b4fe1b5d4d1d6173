// This module finds the keys of a directory that a user with limited permissions may watch.

import {
  childPrefix,
  directoryRanges,
  type KeyDirectory,
} from '../../../data/keyspace/key-directory.js'
import { fetchOwnRoles, permittedKeysOf } from '../../../data/keyspace/sources/permitted-ranges.js'
import { type KeyRange, prefixRange } from '../../../protocol/etcd/key-range.js'
import type { CommandContext } from '../../command.js'
import { loginNameOf } from '../../runtime/cluster/connect-options.js'

export interface ReadableRanges {
  readonly ranges: readonly KeyRange[]
  /** Whether they include all keys below the directory. */
  readonly isComplete: boolean
}

export async function findReadableRanges(
  ctx: CommandContext,
  directory: KeyDirectory,
): Promise<ReadableRanges> {
  const below = prefixRange(childPrefix(directory))
  try {
    const { auth } = await ctx.connect()
    const roles = await fetchOwnRoles(auth, loginNameOf(ctx.globals), ctx.commandTimeout())
    const { read } = permittedKeysOf(roles)
    return {
      ranges: directoryRanges(directory).flatMap(({ key, range_end }) =>
        read.partsOf(key, range_end),
      ),
      isComplete: read.covers(below.key, below.range_end),
    }
  } catch {
    // The name of a user with a certificate or a token is not known. A grant of `/app/` lacks only
    // the key `/app`, so the keys below the directory are worth a try.
    return { ranges: [below], isComplete: true }
  }
}
