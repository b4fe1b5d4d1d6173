// This module turns --sort-by and --order of `get` into the fields of its request.
import {
  RangeRequest_SortOrder as SortOrder,
  RangeRequest_SortTarget as SortTarget,
} from '../../../protocol/etcd/gen/rpc.js'
import { etcdctlChoice } from '../../command-line/flags/etcdctl-choice.js'
import { findDirection, findWord } from '../../output/plan.js'
import type { Request } from './read.js'

interface SortFlags {
  readonly sortBy: string
  readonly order: string
  readonly limit: bigint
  readonly stream: boolean
}

export const sortOrder = etcdctlChoice({
  flag: '--order',
  values: { '': SortOrder.NONE, ASCEND: SortOrder.ASCEND, DESCEND: SortOrder.DESCEND },
  normalize: (text) => text.toUpperCase(),
  describeError: (text) => `bad sort order ${text}`,
})

const { CREATE, KEY, MOD: MODIFY, VALUE, VERSION } = SortTarget

/** The values of --sort-by that the server sorts by. */
export const sortWords = ['CREATE', 'KEY', 'MODIFY', 'VALUE', 'VERSION'] as const

const sortTarget = etcdctlChoice({
  flag: '--sort-by',
  values: { '': KEY, KEY, VERSION, CREATE, MODIFY, VALUE },
  normalize: (text) => text.toUpperCase(),
  describeError: (text) => `bad sort target ${text}`,
})

export function parseSortFields(flags: SortFlags): Request {
  const order = sortOrder.resolve(flags.order)
  const target = sortTarget.resolve(flags.sortBy)
  // Ascending key order is the default, and requesting it would only make the server sort again.
  const isDefault = target === SortTarget.KEY && order === SortOrder.ASCEND
  return { sort_target: target, sort_order: isDefault ? SortOrder.NONE : order }
}

/** Returns the flags as the server gets them, unless the line must behave as in etcdctl. */
export function withTsctlOrder<Flags extends SortFlags>(
  typed: Flags,
  { isGrouped }: { isGrouped: boolean },
): Flags {
  const flags = { ...typed, order: findDirection(typed.order) ?? typed.order }
  if (flags.sortBy === '' && !isGrouped) return flags
  const order = sortOrder.resolve(flags.order)
  const word = findWord(sortWords, flags.sortBy)
  // `rows.ts` sorts by any other field, and the groups of --count-by.
  if (word === undefined || isGrouped) return { ...flags, sortBy: '', order: '' }
  // Without an order, etcd applies the limit before it sorts. It streams only unsorted ranges.
  const isLimitedFirst = word !== 'KEY' && order === SortOrder.NONE && flags.limit > 0n
  return isLimitedFirst ? { ...flags, order: 'ASCEND', stream: false } : flags
}
