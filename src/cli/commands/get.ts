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
  defineCommand,
  etcdctl,
  goQuote,
  UsageError,
} from '../command.js'
import type { ArgsDeclaration, FlagsOf } from '../command-line/arguments/declaration.js'
import { anyText, emptyMeans, parseInt64, textOf } from '../command-line/arguments/flag-values.js'
import { declareCheckFlags } from '../command-line/flags/check-flags.js'
import { decodeFlags } from '../command-line/flags/decode-flags.js'
import { consistency } from '../command-line/flags/etcdctl-choice.js'
import {
  allKeysHint,
  checkRangeFlags,
  keyRangeFromArgs,
  prefixFlag,
  toKeyArgs,
} from '../command-line/flags/range-flags.js'
import { fromFlag } from '../command-line/flags/source-flag.js'
import { withoutTitle } from '../output/selection/column-titles.js'
import { isValuePath } from '../output/selection/field-names.js'
import { checkExpectedCount } from '../runtime/guards/expected-count.js'
import { checkNoKeys } from '../runtime/guards/no-keys.js'
import type { NoKeys } from '../runtime/outcome.js'
import { type ChosenMode, chooseMode } from './get/mode.js'
import { checkRawFlags, prepareRawValue } from './get/raw.js'
import { type PrintKeys, type Request, readKeys } from './get/read.js'
import { parseSortFields, sortOrder, sortWords, withTsctlOrder } from './get/sorting.js'

const declareArgs = (command: ArgsDeclaration) =>
  declareCheckFlags(command)
    .argument('<key>', 'key')
    .argument('[range_end]', 'rangeEnd')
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
    .option(...prefixFlag('select all keys with the given prefix'))
    .option('--from-key', 'select all keys greater than or equal to the given key', false)
    .option('--rev <int>', 'read the keys at this revision', parseInt64, 0n)
    .option('--keys-only', 'print only the keys', false)
    .option('--count-only', 'print only the number of keys', false)
    .acceptsNoKeys('count-only')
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
    .add(decodeFlags())
    .option(...fromFlag)
    .option(
      '--snapshot <file>',
      'read from this snapshot file or backup instead of a server',
      textOf('path'),
      '',
    )

export type GetFlags = FlagsOf<typeof declareArgs>

type GetOptions = ReturnType<typeof parseCommandOptions>

export const getCommand = defineCommand({
  origin: etcdctl(
    ...['consistency', 'count-only', 'from-key', 'keys-only', 'limit', 'max-create-rev'],
    ...['max-mod-rev', 'min-create-rev', 'min-mod-rev', 'order', 'prefix', 'print-value-only'],
    ...['rev', 'sort-by', 'stream'],
  ),
  declareArgs,
  options: parseCommandOptions,
  formats: ({ mode }) => (mode === 'raw' ? ['simple'] : 'etcdctl'),
  rows: async (flags) => (await import('./get/rows.js')).declareRows(flags),
  // The server counts for --count-only, unless `get/rows.ts` must count the matching rows.
  countFlags: [],
  countBy: { conflicts: ['keys-only', 'print-value-only'] },
  sorting: { words: sortWords, defaultField: 'KEY', ownFlags: ['sort-by', 'order', 'limit'] },
  async run(ctx, options) {
    const { mode, exitCode, expectedCount, defaultValue } = options
    const print = await preparePrinting(ctx, options)
    const { count, findings } = await readKeys(ctx, options, print)
    if (findings.hasEncodedValues) await ctx.advise({ kind: 'encodedValues' })
    if (count === 0 && !findings.hasKeys) await checkNoKeys(ctx, describeNoKeys(ctx, options))
    if (expectedCount !== undefined)
      return checkExpectedCount({ expected: expectedCount, found: count })
    if (count > 0) return
    if (defaultValue !== undefined) return ctx.out.write(defaultValue)
    if (exitCode || mode === 'raw') throw noMatchError(options)
  },
})

async function preparePrinting(ctx: CommandContext, options: GetOptions): Promise<PrintKeys> {
  const { mode, refusal, request, valuesOnly } = options
  // etcdctl reports a format that does not suit the flags only after the response.
  if (refusal !== undefined)
    return async (reader) => {
      for await (const _response of reader.read(request)) break
      throw refusal
    }
  switch (mode) {
    case 'response':
      return async ({ read, findings }) => {
        await ctx.out.printRange(read(request), { valuesOnly })
        return findings.keyCount ?? Number(findings.hasKeys)
      }
    case 'raw':
      return prepareRawValue(ctx, options)
    case 'rows':
      return (await import('./get/rows.js')).prepareRows(ctx, options)
    case 'countRow':
    case 'bareCount':
      return (await import('./get/rows.js')).prepareCount(ctx, options)
  }
}

function describeNoKeys(ctx: CommandContext, options: GetOptions): NoKeys {
  const { request, keyArgs, snapshot, hasRevisionFilter: isUnchecked, isPrefix } = options
  const moment = request.revision === '0' ? undefined : { revision: Number(request.revision) }
  const from: NoKeys['from'] =
    snapshot === undefined
      ? (options.from ?? (moment && { kind: 'cluster', ...moment }))
      : { kind: 'path', path: snapshot, ...moment }
  // A file would be read again, and a linearizable lookup would wait for a quorum.
  const isLookupCheap = (from?.kind ?? 'cluster') === 'cluster' && !request.serializable
  const mayLookUp = isLookupCheap && !isUnchecked && ctx.audience.gets('screenDetail')
  const lookup = mayLookUp && { similarKeys: { isPrefix, revision: moment?.revision } }
  const isDecisive = options.expectedCount === 0
  return { ...keyArgs, ...lookup, command: 'get', from, isUnchecked, isDecisive }
}

/** With --exit-code, the caller expects that the key may be missing, so there is no message. */
function noMatchError({ exitCode, request }: GetOptions): CommandError {
  const message = exitCode ? '' : `there is no key ${goQuote(String(request.key))}`
  return new CommandError(message, { code: 'conditionNotMet' })
}

function parseCommandOptions(flags: GetFlags, args: readonly string[], line: CommandLine) {
  const isGrouped = line.explicitFlags.has('count-by')
  const sortedFlags = line.isDropIn ? flags : withTsctlOrder(flags, { isGrouped })
  const options = parseGetOptions(sortedFlags, args)
  const { exitCode, expectCount: expectedCount } = flags
  const defaultValue = flags.default === undefined ? undefined : argToBytes(flags.default)
  const raw = flags.raw || defaultValue !== undefined
  if (raw) checkRawFlags(line, args)
  const { columns } = line.values
  const isValue = (field: string): boolean => /^value$/i.test(field) || isValuePath(field)
  if (options.valuesOnly && Array.isArray(columns) && !columns.map(withoutTitle).every(isValue))
    throw new UsageError('with --print-value-only, --columns may name only value and its fields')
  const hasRowFlags = ['where', 'require', 'columns'].some((name) => line.explicitFlags.has(name))
  const { isDropIn } = line
  const { mode, refusal }: ChosenMode = raw
    ? { mode: 'raw' }
    : chooseMode({ ...options, hasRowFlags, isDropIn }, line.plan())
  // A fault of the plan, such as an unknown format, is reported first.
  if (refusal !== undefined && !isDropIn && line.plan().refusal === undefined) throw refusal
  const isStaged = mode !== 'response' && mode !== 'raw'
  return {
    ...options,
    mode,
    refusal,
    exitCode,
    expectedCount,
    defaultValue,
    keyArgs: toKeyArgs(flags, args),
    isPrefix: flags.prefix === true,
    showsValues: !(raw || flags.decode || flags.keysOnly || flags.countOnly),
    isBatched: isStaged && !(isDropIn || options.stream || options.hasRevisionFilter),
    countsKeys: mode === 'response' && expectedCount !== undefined,
  }
}

/** Returns the options that a `get` in a transaction has too. */
export function parseGetOptions(flags: GetFlags, args: readonly string[]) {
  const [key, end] = args
  if (key === undefined) {
    const message = 'get command needs one argument as key and an optional argument as range_end'
    throw new UsageError(message, 'invalidArguments', flags.prefix ? allKeysHint : undefined)
  }
  checkRangeFlags(flags)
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
