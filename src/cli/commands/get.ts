// `get <key> [range_end]` prints a key or a range of keys from a server or another source. The
// response is left in its protobuf encoding if the output format can print that directly, so that
// the speed of a large read is limited by the network and not by decoding.
//
// A plain `get KEY` does not run this code: see `fast-path/commands.ts`.

import {
  argToBytes,
  type CommandContext,
  CommandError,
  type CommandLine,
  decodeFlagHelp,
  defineCommand,
  goQuote,
  UsageError,
} from '../command.js'
import type { ArgsDeclaration, FlagsOf } from '../command-line/arguments/declaration.js'
import { anyText, emptyMeans, parseInt64, textOf } from '../command-line/arguments/flag-values.js'
import { declareCheckFlags } from '../command-line/flags/check-flags.js'
import {
  encryptionConfigFlag,
  managedFieldsFlag,
  parseDecodeOptions,
} from '../command-line/flags/decode-flags.js'
import { consistency } from '../command-line/flags/etcdctl-choice.js'
import {
  allKeysHint,
  checkRangeFlags,
  keyRangeFromArgs,
  toKeyArgs,
} from '../command-line/flags/range-flags.js'
import { fromFlag } from '../command-line/flags/source-flag.js'
import { withoutTitle } from '../output/selection/column-titles.js'
import { isValuePath } from '../output/selection/field-names.js'
import { checkExpectedCount } from '../runtime/guards/expected-count.js'
import { type HintOptions, withHints } from './get/hints.js'
import { checkRawFlags, printRawValue } from './get/raw.js'
import {
  countKeys,
  hasKeys,
  type Inspect,
  type Request,
  readInspected,
  withRangeReader,
} from './get/read.js'
import type { RowOptions } from './get/rows.js'
import { parseSortFields, sortOrder, sortWords, withTsctlOrder } from './get/sorting.js'

const declareArgs = (command: ArgsDeclaration) =>
  declareCheckFlags(command)
    .argument('<key>', 'key')
    .argument('[range_end]', 'key')
    .option(
      '--consistency <string>',
      'read consistency: l (linearizable) or s (serializable)',
      consistency,
      'l',
    )
    .option('--order <string>', 'sort order: ASCEND or DESCEND', sortOrder, '')
    .option(
      '--sort-by <string>',
      'sort by CREATE, KEY, MODIFY, VALUE or VERSION, or by any field of --columns',
      emptyMeans('not given', textOf('sortField')),
      '',
    )
    .option('--limit <int>', 'maximum number of keys (0 means no limit)', parseInt64, 0n)
    .option('--prefix', 'select all keys with the given prefix')
    .option('--from-key', 'select all keys greater than or equal to the given key', false)
    .option('--rev <int>', 'read the keys at this revision', parseInt64, 0n)
    .option('--keys-only', 'print only the keys', false)
    .option('--count-only', 'print only the number of keys', false)
    .option('--print-value-only', 'print only values (simple format)', false)
    .option('--raw', 'print the exact bytes of one value; exit with code 7 if it is missing', false)
    .option('--default <text>', 'like --raw, but print this text if the key is missing', anyText)
    .conflicts('default', ['exit-code', 'expect-count'])
    .option('--exit-code', 'exit with code 7 if no key matches', false)
    .option('--min-create-rev <int>', 'only keys created at this revision or later', parseInt64, 0n)
    .option(
      '--max-create-rev <int>',
      'only keys created at this revision or earlier',
      parseInt64,
      0n,
    )
    .option(
      '--min-mod-rev <int>',
      'only keys last modified at this revision or later',
      parseInt64,
      0n,
    )
    .option(
      '--max-mod-rev <int>',
      'only keys last modified at this revision or earlier',
      parseInt64,
      0n,
    )
    .option('--stream', 'stream the response from the server in chunks', false)
    .option('--decode', decodeFlagHelp, false)
    .option(...encryptionConfigFlag)
    .option(...managedFieldsFlag)
    .option(...fromFlag)
    .option(
      '--snapshot <file>',
      'read from this snapshot file or backup instead of a server',
      textOf('path'),
      '',
    )

export type GetFlags = FlagsOf<typeof declareArgs>

interface GetOptions extends HintOptions, RowOptions {
  hasRowFlags: boolean // Whether --where, --require or --columns is given.
  exitCode: boolean
  raw: boolean
  defaultValue: Buffer | undefined
}

export const getCommand = defineCommand({
  declareArgs,
  options: parseCommandOptions,
  formats: ({ raw }) => (raw ? ['simple'] : 'etcdctl'),
  rows: async (flags) => (await import('./get/rows.js')).declareRows(flags),
  // The server counts for --count-only, unless `get/rows.ts` must count the matching rows.
  countFlags: [],
  countBy: { conflicts: ['keys-only', 'print-value-only'] },
  sorting: { words: sortWords, defaultField: 'KEY', ownFlags: ['sort-by', 'order', 'limit'] },
  async run(ctx, options) {
    const mode = chooseMode(ctx, options)
    const { exitCode, expectedCount } = options
    const isEtcdctlLine = ctx.isDropIn && !exitCode && expectedCount === undefined
    if (mode !== 'rows' && !isEtcdctlLine && options.countOnly && options.hasRevisionFilter) {
      throw new UsageError(
        "this format prints etcd's own count, which ignores a revision filter; use -w simple",
      )
    }
    const get = { response: getResponse, rows: getRows, raw: printRawValue }[mode]
    const count = await withHints(ctx, options, (inspect) =>
      get(ctx, options, (response, request) => {
        checkFormat(ctx, options)
        inspect(response, request)
      }),
    )
    if (expectedCount !== undefined)
      return checkExpectedCount({ expected: expectedCount, found: count })
    if (count > 0) return
    if (options.defaultValue !== undefined) return ctx.out.write(options.defaultValue)
    if (exitCode || mode === 'raw') throw noMatchError(options)
  },
})

/** The mode is not part of the options, because a variable or a context may set the format. */
function chooseMode(ctx: CommandContext, options: GetOptions): 'raw' | 'rows' | 'response' {
  if (options.raw) return 'raw'
  return ctx.out.plan.isRaw && !printsBareCount(ctx, options) ? 'response' : 'rows'
}

/** Each mode returns the number of keys. This one counts past 1 only for --expect-count. */
function getResponse(ctx: CommandContext, options: GetOptions, inspect: Inspect) {
  return withRangeReader(ctx, options, async (reader) => {
    let count = 0
    const responses = readInspected(reader, options.request, (response, request) => {
      inspect(response, request)
      if (options.expectedCount !== undefined) count += countKeys(response, request)
      else count ||= Number(hasKeys(response, request))
    })
    await ctx.out.printRange(responses, { valuesOnly: options.valuesOnly })
    return count
  })
}

async function getRows(ctx: CommandContext, options: GetOptions, inspect: Inspect) {
  const { printKeyRows } = await import('./get/rows.js')
  const isBareCount = printsBareCount(ctx, options)
  return printKeyRows(ctx, { ...options, isBareCount }, inspect)
}

/** etcdctl refuses --count-only in these formats. With --columns or --where, a count is a row. */
const printsBareCount = (ctx: CommandContext, { countOnly, hasRowFlags }: GetOptions): boolean =>
  countOnly && !hasRowFlags && !ctx.isDropIn && ctx.out.format.isForTerminal

/** With --exit-code, the caller expects that the key may be missing, so there is no message. */
function noMatchError({ exitCode, request }: GetOptions): CommandError {
  const message = exitCode ? '' : `there is no key ${goQuote(String(request.key))}`
  return new CommandError(message, { code: 'conditionNotMet' })
}

function parseCommandOptions(flags: GetFlags, args: readonly string[], line: CommandLine) {
  const isGrouped = line.explicitFlags.has('count-by')
  const sortedFlags = line.isDropIn ? flags : withTsctlOrder(flags, { isGrouped })
  const options = parseGetOptions(sortedFlags, args)
  const { decode, exitCode, expectCount: expectedCount } = flags
  const defaultValue = flags.default === undefined ? undefined : argToBytes(flags.default)
  const raw = flags.raw || defaultValue !== undefined
  if (raw) checkRawFlags(line, args)
  const { columns } = line.values
  const isValue = (field: string): boolean => /^value$/i.test(field) || isValuePath(field)
  if (options.valuesOnly && Array.isArray(columns) && !columns.map(withoutTitle).every(isValue))
    throw new UsageError('with --print-value-only, --columns may name only value and its fields')
  const hasRowFlags = ['where', 'require', 'columns'].some((name) => line.explicitFlags.has(name))
  const selection = { keyArgs: toKeyArgs(flags, args), hasRowFlags }
  const tests = { exitCode, expectedCount }
  return { ...options, ...selection, ...tests, decode, raw, defaultValue } satisfies GetOptions
}

/** Returns the options that a `get` in a transaction has too. */
export function parseGetOptions(flags: GetFlags, args: readonly string[]) {
  const [key, end] = args
  if (key === undefined) {
    const message = 'get command needs one argument as key and an optional argument as range_end'
    throw new UsageError(message, 'invalidArguments', flags.prefix ? allKeysHint : undefined)
  }
  checkRangeFlags(flags)
  parseDecodeOptions(flags) // This only validates; the output format applies these flags.
  if (flags.keysOnly && flags.countOnly) {
    const message = '`--keys-only` and `--count-only` cannot be set at the same time, choose one'
    throw new UsageError(message)
  }
  const serializable = !consistency.resolve(flags.consistency).linearizable
  const range = keyRangeFromArgs(flags, key, end)
  const sortFields = parseSortFields(flags)
  const revisionFilters = parseRevisionFilters(flags)
  const request = {
    ...range,
    serializable,
    ...sortFields,
    limit: String(flags.limit),
    revision: revisionOrZero(flags.rev),
    keys_only: flags.keysOnly,
    count_only: flags.countOnly,
    ...revisionFilters,
  }
  const snapshot = flags.snapshot === '' ? undefined : flags.snapshot
  const { from, stream, countOnly, printValueOnly: valuesOnly } = flags
  if (from !== undefined && (snapshot !== undefined || request.revision !== '0')) {
    throw new UsageError(
      '--from cannot be combined with --snapshot or --rev; use --from SOURCE@REV',
    )
  }
  const hasRevisionFilter = Object.values(revisionFilters).some((bound) => bound !== '0')
  return {
    request,
    countOnly,
    valuesOnly,
    stream,
    snapshot,
    hasRevisionFilter,
    ...(from && { from }),
  }
}

function parseRevisionFilters(flags: GetFlags): Request {
  const { minCreateRev, maxCreateRev, minModRev, maxModRev } = flags
  checkRevisionBounds('CreateRev', minCreateRev, maxCreateRev)
  checkRevisionBounds('ModRev', minModRev, maxModRev)
  return {
    min_create_revision: revisionOrZero(minCreateRev),
    max_create_revision: revisionOrZero(maxCreateRev),
    min_mod_revision: revisionOrZero(minModRev),
    max_mod_revision: revisionOrZero(maxModRev),
  }
}

function checkRevisionBounds(name: string, min: bigint, max: bigint): void {
  if (max > 0n && min > max) {
    throw new UsageError(`getMin${name}(=${min}) > getMax${name}(=${max})`, 'unsupportedValue')
  }
}

/** Formats a revision for the request, where 0 means unset. Negative values become 0. */
const revisionOrZero = (revision: bigint): string => (revision > 0n ? String(revision) : '0')

/**
 * Checks that the flags suit the output format. As in etcdctl, this happens after the response has
 * arrived.
 */
function checkFormat(ctx: CommandContext, options: GetOptions): void {
  const { refusesCount, isForTerminal, isText, replacesText } = ctx.out.format
  const { countOnly, hasRowFlags, valuesOnly } = options
  if (countOnly && refusesCount && !hasRowFlags && !printsBareCount(ctx, options)) {
    const hint = `to print the number, add --columns count${isForTerminal ? '' : ' with -w jsonl'}`
    throw new UsageError('--count-only is only for `--write-out=fields`', 'invalidArguments', hint)
  }
  if (valuesOnly && !isText && !replacesText) {
    throw new UsageError('print-value-only is only for `--write-out=simple`')
  }
}
