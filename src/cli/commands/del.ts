// `del <key> [range_end]` deletes a key or a range of keys. A line that may delete far more than
// its author has meant needs a flag or a confirmation: see `findDoubt()`.
//
// A plain `del KEY` does not run this code: see `fast-path/commands.ts`.

import type { KeyRange } from '../../protocol/etcd/key-range.js'
import { type CommandContext, defineCommand, etcdctl, goQuote, UsageError } from '../command.js'
import {
  type ArgsDeclaration,
  describeEmpty,
  type FlagsOf,
} from '../command-line/arguments/declaration.js'
import { onlyPattern, withKind } from '../command-line/arguments/flag-values.js'
import { declareWhereFlags } from '../command-line/flags/check-flags.js'
import {
  checkRangeFlags,
  declareRangeArgs,
  type KeyArgs,
  keyRangeFromArgs,
  toKeyArgs,
} from '../command-line/flags/range-flags.js'
import { checkNoKeys } from '../runtime/guards/no-keys.js'
import { mayAsk } from '../runtime/terminal/may-ask.js'
import type { Selectors } from './del/selection.js'

export type DelFlags = FlagsOf<typeof declareArgs>

export interface DelOptions {
  range: KeyRange
  keyArgs: KeyArgs
  prevKv: boolean
  /** Whether to print the keys instead of deleting them. */
  isDryRun: boolean
  /** Whether --yes was given, which skips the confirmation prompt. */
  isConfirmed: boolean
  /** Why the line needs a confirmation, and which flag gives it. */
  doubt: Doubt | undefined
  /** It is undefined if the whole range is deleted. */
  selectors: Selectors | undefined
}

interface Doubt {
  readonly problem: string
  readonly flag: '--range' | '--yes'
}

const declareArgs = (command: ArgsDeclaration) =>
  declareRangeArgs(command)
    .add(declareWhereFlags)
    .option('--prev-kv', 'print the deleted keys and values', false)
    .option('--range', 'confirm that two arguments mean all keys from key to range_end', false)
    .option('--dry-run', 'print the keys without deleting them', false)
    .option('--yes', 'confirm the deletion of many keys, or of all keys', false)
    .option('--name <glob>', 'only keys whose last path segment matches, as in find', parsePattern)
    .option('--regex <re>', 'only keys that match this regular expression', parsePattern)
    .conflicts('prev-kv', ['where', 'name', 'regex'])
    .acceptsNoKeys('where', 'name', 'regex')

/** An empty pattern would select too many keys. */
const parsePattern = withKind('name', onlyPattern)

export const delCommand = defineCommand({
  origin: etcdctl('from-key', 'prefix', 'prev-kv', 'range'),
  declareArgs,
  options: parseDelOptions,
  effect: 'delete',
  formats: ({ isDryRun }) => (isDryRun ? 'rows' : 'etcdctl'),
  async outcome({ dryRun }) {
    const comparable = (await import('./del/selection.js')).comparableColumns()
    if (!dryRun) return { kind: 'del', comparable }
    return { columns: (await import('./del/many-keys.js')).dryRunColumns, comparable }
  },
  async run(ctx, options) {
    const { range, prevKv, isDryRun, isConfirmed, selectors, doubt } = options
    const prompts = mayAsk(ctx, { yes: isConfirmed })
    if (!prompts) await checkUnconfirmed(ctx, options)
    else if (doubt !== undefined) ctx.warning(doubt.problem)
    const isDoubtful = doubt !== undefined
    if (selectors !== undefined) {
      const { deleteSelected } = await import('./del/selected.js')
      const count = await deleteSelected(ctx, { ...options, selectors, prompts, isDoubtful })
      return count === 0 ? checkNoDeletion(ctx, options) : undefined
    }
    if (isDryRun) {
      const { printKeys } = await import('./del/many-keys.js')
      const count = await printKeys(ctx, range)
      return count === 0 ? checkNoDeletion(ctx, options) : undefined
    }
    if (prompts) {
      const { confirmDeletion } = await import('./del/many-keys.js')
      await confirmDeletion(ctx, range, { isDoubtful })
    }
    const budget = ctx.startCommandTimeout()
    const { kv } = await ctx.connect()
    const response = await kv.deleteRange({ ...range, prev_kv: prevKv }, budget())
    await ctx.out.print({ kind: 'del', response })
    if (response.deleted === '0') await checkNoDeletion(ctx, options)
    // After deleting several keys for an interactive user, save their old values and print the
    // command that restores them. The values are saved at once, because a later compaction would
    // discard them.
    if (ctx.isInteractive && ctx.program === 'tsctl' && Number(response.deleted) > 1) {
      const { printUndoCommand } = await import('./del/many-keys.js')
      await printUndoCommand(ctx, range, response)
    }
  },
})

async function checkNoDeletion(ctx: CommandContext, { keyArgs, isDryRun, selectors }: DelOptions) {
  // `find` lists the keys below its argument, so scripts expect the same of these selectors.
  const isDecisive = selectors !== undefined
  // The hint for a plain `del` has a command that deletes the whole prefix.
  const command = isDryRun || selectors ? 'del with flags' : 'del'
  await checkNoKeys(ctx, {
    ...keyArgs,
    command,
    isUnchecked: isDecisive,
    isDecisive,
    hasKeyPattern: (selectors?.name ?? selectors?.regex) !== undefined,
  })
}

export function parseDelOptions(flags: DelFlags, args: readonly string[]): DelOptions {
  checkRangeFlags(flags)
  const [key, end, ...rest] = args
  if (key === undefined || rest.length > 0) {
    const message = 'del command needs one argument as key and an optional argument as range_end'
    throw new UsageError(message)
  }
  const range = keyRangeFromArgs(flags, key, end)
  const keyArgs = toKeyArgs(flags, args)
  const { prevKv, dryRun: isDryRun = false, yes: isConfirmed = false } = flags
  const selectors = (flags.where ?? flags.name ?? flags.regex) === undefined ? undefined : flags
  const doubt = isDryRun ? undefined : findDoubt(flags, keyArgs)
  return { range, selectors, keyArgs, prevKv, isDryRun, isConfirmed, doubt }
}

/** Two arguments look like two keys, and `"/$folder"` is `/` if the variable is not set. */
function findDoubt(flags: DelFlags, { key, end, hasRangeFlag }: KeyArgs): Doubt | undefined {
  // --yes is not enough, because a script that means a prefix has it too.
  if (end !== undefined && !flags.range) {
    const problem =
      end === ''
        ? describeEmpty('the second argument')
        : 'two arguments select every key from the first up to the second. Name one key at a ' +
          'time, quote a key with spaces, and write a flag with its dashes, as in --prefix.'
    return { problem, flag: '--range' }
  }
  if (!hasRangeFlag || flags.yes || (key !== '' && key !== '/')) return undefined
  const subject = `${flags.prefix ? 'the prefix' : 'the first key'}${key && ' after its /'}`
  return { problem: describeEmpty(subject), flag: '--yes' }
}

/** The time that etcdctl gives the user to cancel a range deletion. */
const delayMs = 2000

/** Refuses a doubtful deletion that nobody can confirm. etcdctl only delays that of a range. */
export async function checkUnconfirmed(
  ctx: Pick<CommandContext, 'writeStderr' | 'clock' | 'isDropIn'>,
  { doubt, keyArgs: { key, end } }: DelOptions,
): Promise<void> {
  if (doubt === undefined) return
  if (!ctx.isDropIn) {
    const advice = `Nothing was deleted; if all those keys are meant, add ${doubt.flag}`
    throw new UsageError(`${doubt.problem} ${advice}`, 'conditionNotMet')
  }
  if (end === undefined) return
  ctx.writeStderr(
    `Warning: Keys between ${goQuote(key)} and ${goQuote(end)} will be deleted. ` +
      'Please interrupt the command within next 2 seconds to cancel. ' +
      'You can provide `--range` flag to avoid the delay.\n',
  )
  await new Promise<void>((resolve) => ctx.clock.after(delayMs, resolve))
}
