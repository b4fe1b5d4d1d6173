// `auth can-i read|write KEY` checks whether the current user has a permission, and also reports
// the result as the exit code.
//
// Most users may not read roles, so the command lets the server decide. It sends a transaction
// without conditions that has the operation in its failure branch. That branch never runs, but etcd
// checks the permissions of both branches first.

import { ExitCode } from '../../../platform/process/exit-codes.js'
import type { KeyRange } from '../../../protocol/etcd/key-range.js'
import { isEtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { type CommandContext, CommandExit, defineCommand, UsageError } from '../../command.js'
import type { ArgsDeclaration } from '../../command-line/arguments/declaration.js'
import {
  checkRangeFlags,
  declareRangeArgs,
  keyRangeFromArgs,
  type RangeFlags,
} from '../../command-line/flags/range-flags.js'
import { booleanKind, type Column } from '../../output/columns/column.js'

export interface PermissionQuery {
  operation: 'read' | 'write'
  range: KeyRange
}

export const declarePermissionArgs = <Flags>(command: ArgsDeclaration<Flags>) =>
  declareRangeArgs(command.argument('<read|write>', ['read', 'write']))

/**
 * Returns the `options` function for `auth can-i` or `auth who-can`. `command` is used in error
 * messages.
 */
export const createPermissionQueryParser =
  (command: string) =>
  (flags: RangeFlags, args: readonly string[]): PermissionQuery => {
    checkRangeFlags(flags)
    const [operation, key, end, ...rest] = args
    if (operation !== 'read' && operation !== 'write') {
      throw new UsageError(`auth ${command} needs read or write as its first argument`)
    }
    if (key === undefined || rest.length > 0) {
      throw new UsageError(`auth ${command} needs one key and at most one range_end`)
    }
    return { operation, range: keyRangeFromArgs(flags, key, end) }
  }

const columns: readonly Column<PermissionQuery & { isAllowed: boolean }>[] = [
  { name: 'operation', kind: { words: ['read', 'write'] }, value: ({ operation }) => operation },
  { name: 'key', isLeftAligned: true, value: ({ range }) => range.key },
  {
    name: 'rangeEnd',
    isLeftAligned: true,
    isOptional: true,
    value: ({ range }) => (range.range_end.length === 0 ? undefined : range.range_end),
  },
  {
    name: 'allowed',
    kind: booleanKind,
    fit: { isRequired: true },
    value: ({ isAllowed }) => isAllowed,
  },
]

async function hasPermission(ctx: CommandContext, { operation, range }: PermissionQuery) {
  const budget = ctx.startCommandTimeout()
  const { kv } = await ctx.connect()
  const request = operation === 'read' ? { request_range: range } : { request_delete_range: range }
  try {
    await kv.txn({ compare: [], success: [], failure: [request] }, budget())
    return true
  } catch (error) {
    if (isEtcdError(error, 'permissionDenied')) return false
    throw error
  }
}

export const canICommand = defineCommand({
  declareArgs: declarePermissionArgs,
  options: createPermissionQueryParser('can-i'),
  formats: 'rows',
  rows: { columns },
  sorting: 'none',
  isCheck: true,
  async run(ctx, options) {
    const isAllowed = await hasPermission(ctx, options)
    await ctx.out.printRows(columns, [[{ ...options, isAllowed }]], (out) =>
      out.text(isAllowed ? 'yes\n' : 'no\n'),
    )
    if (!isAllowed) throw new CommandExit(ExitCode.conditionNotMet)
  },
})
