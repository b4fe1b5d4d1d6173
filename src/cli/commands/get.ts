// `get <key> [range_end]` prints a key or a range of keys from a server or another source. The
// response is left in its protobuf encoding if the output format can print that directly, so that
// the speed of a large read is limited by the network and not by decoding.

import { errorMessage } from '../../platform/error-message.js'
import { hasErrorCode } from '../../platform/operating-error.js'
import {
  RangeRequest_SortOrder as SortOrder,
  RangeRequest_SortTarget as SortTarget,
} from '../../protocol/etcd/gen/rpc.js'
import { locateField, rangeTag } from '../../protocol/etcd/wire.js'
import type { ArgsDeclaration, FlagsOf } from '../framework/arguments/declaration.js'
import { parseInt64, textOf } from '../framework/arguments/flag-values.js'
import {
  type CommandContext,
  CommandError,
  type CommandLine,
  decodeFlagHelp,
  defineCommand,
  goQuote,
  UsageError,
} from '../framework/command.js'
import {
  encryptionConfigFlag,
  managedFieldsFlag,
  parseDecodeOptions,
} from '../framework/flags/decode-flags.js'
import { consistency, etcdctlChoice } from '../framework/flags/etcdctl-choice.js'
import {
  checkRangeFlags,
  type KeyArgs,
  keyRangeFromArgs,
  toKeyArgs,
} from '../framework/flags/range-flags.js'
import { fromFlag } from '../framework/flags/source-flag.js'
import { showsHints } from '../framework/hints/shows-hints.js'
import { hasColumns } from '../output/result.js'
import { checkRawFlags, printRawValue } from './get/raw.js'
import { type RangeReader, type ReadOptions, type Request, withRangeReader } from './get/read.js'

export type GetFlags = FlagsOf<typeof declareArgs>

export interface GetOptions extends ReadOptions {
  countOnly: boolean
  valuesOnly: boolean
}

/** The options of the command, which include those that a `get` in a transaction lacks. */
interface GetCommandOptions extends GetOptions, Pick<GetFlags, 'decode' | 'exitCode' | 'raw'> {
  keyArgs: KeyArgs
  hasRevisionFilter: boolean
  /** Whether --where is given. */
  hasConditions: boolean
  /** Whether --where or --columns is given. */
  hasRowFlags: boolean
}

const declareArgs = (command: ArgsDeclaration) =>
  command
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
      'sort field: CREATE, KEY, MODIFY, VALUE or VERSION',
      sortTarget,
      '',
    )
    .option('--limit <int>', 'maximum number of keys (0 means no limit)', parseInt64, 0n)
    .option('--prefix', 'select all keys with the given prefix', false)
    .option('--from-key', 'select all keys greater than or equal to the given key', false)
    .option('--rev <int>', 'read the keys at this revision', parseInt64, 0n)
    .option('--keys-only', 'print only the keys', false)
    .option('--count-only', 'print only the number of keys (use with --columns count)', false)
    .option('--print-value-only', 'print only values (simple format)', false)
    .option('--raw', 'print the exact bytes of one value; exit with code 7 if it is missing', false)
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

export const getCommand = defineCommand({
  declareArgs,
  options: parseCommandOptions,
  formats: ({ raw }) => (raw ? ['simple'] : 'etcdctl'),
  rows: async (flags) => (await import('./get/rows.js')).declareRows(flags),
  async run(ctx, options) {
    const hasMatch = await (options.raw ? printRawValue : printResponse)(ctx, options).catch(
      (error: unknown) => {
        throw withBackupHint(ctx, options, error)
      },
    )
    if (hasMatch || !(options.exitCode || options.raw)) return
    // With --exit-code, the caller expects that the key may be missing.
    const message = options.exitCode
      ? ''
      : `there is no key ${goQuote(String(options.request.key))}`
    throw new CommandError(message, { code: 'conditionNotMet' })
  },
})

/** Prints the response in the output format, and returns whether any key matched. */
async function printResponse(ctx: CommandContext, options: GetCommandOptions): Promise<boolean> {
  const { request, valuesOnly, hasConditions } = options
  const isForPeople = /^(simple|table)$/.test(ctx.outputFormat)
  const printsValues = ctx.outputFormat === 'simple' || ctx.globals.columns.length === 0
  const mayNeedDecoding = isForPeople && printsValues && !options.decode && !ctx.globals.hex
  const values =
    mayNeedDecoding && !request.keys_only && !options.countOnly && showsHints(ctx)
      ? await import('../framework/hints/kubernetes-value.js')
      : undefined
  let hasKeys = false
  let needsDecoding = false
  async function* inspect(reader: RangeReader, sent: Request): AsyncGenerator<Buffer> {
    for await (const message of reader.read(sent)) {
      checkFormat(ctx, options)
      // The count ignores the revision filters, so it is used only if there are no key-values.
      hasKeys ||= hasField(message, sent.count_only ? rangeTag.count : rangeTag.kvs)
      needsDecoding ||= values?.hasKubernetesValue(message) === true
      yield message
    }
  }
  const printRows =
    hasConditions || hasColumns(ctx.outputFormat)
      ? await (await import('./get/rows.js')).prepareRows(ctx, options)
      : undefined
  const hasMatch = await withRangeReader(ctx, options, async (reader) => {
    if (printRows) return (await printRows({ ...reader, read: (it) => inspect(reader, it) })) > 0
    await ctx.printRange(inspect(reader, request), { valuesOnly })
    return hasKeys
  })
  if (needsDecoding) ctx.hint('add --decode to print Kubernetes objects in a readable form')
  const isEmpty = !hasKeys && !options.hasRevisionFilter && options.snapshot === undefined
  if (isEmpty && isForPeople && !options.exitCode && showsHints(ctx)) {
    const { explainNoKeys } = await import('../framework/hints/no-keys.js')
    const revision = Number(request.revision)
    const from = options.from ?? (revision > 0 ? { kind: 'cluster', revision } : undefined)
    await explainNoKeys(ctx, { ...options.keyArgs, command: 'get', from })
  }
  return hasMatch
}

/** Adds a hint to the error for a compacted --rev, if the context has a backup. */
function withBackupHint(ctx: CommandContext, { request }: GetOptions, error: unknown): unknown {
  if (!hasErrorCode(error, 'compacted') || request.revision === '0') return error
  if (ctx.settings.context?.backupLocation === undefined) return error
  const hint = `to read the context's backup, replace --rev with --from ${request.revision}`
  return new CommandError(errorMessage(error), { cause: error, hint })
}

function parseCommandOptions(
  flags: GetFlags,
  args: readonly string[],
  line: CommandLine,
): GetCommandOptions {
  const { explicitFlags } = line
  const options = parseGetOptions(flags, args)
  const { decode, exitCode, raw } = flags
  if (raw) checkRawFlags(line, args)
  const hasRevisionFilter = Object.values(parseRevisionFilters(flags)).some(
    (bound) => bound !== '0',
  )
  if (exitCode && flags.countOnly && hasRevisionFilter) {
    throw new UsageError(
      '--exit-code cannot be combined with both --count-only and a revision filter, because ' +
        "etcd's count ignores the filter; use --keys-only --limit 1 instead of --count-only",
    )
  }
  const hasConditions = explicitFlags.has('where')
  const hasRowFlags = hasConditions || explicitFlags.has('columns')
  const selection = { keyArgs: toKeyArgs(flags, args), hasRevisionFilter, hasConditions }
  return { ...options, ...selection, decode, exitCode, raw, hasRowFlags }
}

export function parseGetOptions(flags: GetFlags, args: readonly string[]): GetOptions {
  const [key, end] = args
  if (key === undefined) {
    const message = 'get command needs one argument as key and an optional argument as range_end'
    throw new UsageError(message)
  }
  checkRangeFlags(flags)
  parseDecodeOptions(flags) // This only validates; the output format applies these flags.
  if (flags.keysOnly && flags.countOnly) {
    const message = '`--keys-only` and `--count-only` cannot be set at the same time, choose one'
    throw new UsageError(message)
  }
  const serializable = !consistency.resolve(flags.consistency).linearizable
  const range = keyRangeFromArgs(flags, key, end)
  const request = {
    ...range,
    serializable,
    ...parseSortFields(flags),
    limit: String(flags.limit),
    revision: revisionOrZero(flags.rev),
    keys_only: flags.keysOnly,
    count_only: flags.countOnly,
    ...parseRevisionFilters(flags),
  }
  const snapshot = flags.snapshot === '' ? undefined : flags.snapshot
  const { from, stream, countOnly, printValueOnly: valuesOnly } = flags
  if (from !== undefined && (snapshot !== undefined || request.revision !== '0')) {
    throw new UsageError(
      '--from cannot be combined with --snapshot or --rev; use --from SOURCE@REV',
    )
  }
  return { request, countOnly, valuesOnly, stream, snapshot, ...(from && { from }) }
}

const sortOrder = etcdctlChoice({
  flag: '--order',
  values: { '': SortOrder.NONE, ASCEND: SortOrder.ASCEND, DESCEND: SortOrder.DESCEND },
  normalize: (text) => text.toUpperCase(),
  describeError: (text) => `bad sort order ${text}`,
})

const { CREATE, KEY, MOD: MODIFY, VALUE, VERSION } = SortTarget

const sortTarget = etcdctlChoice({
  flag: '--sort-by',
  values: { '': KEY, KEY, VERSION, CREATE, MODIFY, VALUE },
  normalize: (text) => text.toUpperCase(),
  describeError: (text) => `bad sort target ${text}`,
})

function parseSortFields(flags: GetFlags): Request {
  const order = sortOrder.resolve(flags.order)
  const target = sortTarget.resolve(flags.sortBy)
  // Ascending key order is the default, and requesting it would only make the server sort again.
  const isDefault = target === SortTarget.KEY && order === SortOrder.ASCEND
  return { sort_target: target, sort_order: isDefault ? SortOrder.NONE : order }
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

/** Returns whether the message has the field. Protobuf omits a number that is 0. */
function hasField(message: Buffer, tag: number): boolean {
  const field = { tag: 0, from: 0, to: 0 }
  for (let offset = 0; offset < message.length; offset = field.to) {
    locateField(message, offset, message.length, field)
    if (field.tag === tag) return true
  }
  return false
}

/**
 * Checks that the flags suit the output format. As in etcdctl, this happens after the response has
 * arrived.
 */
function checkFormat(ctx: CommandContext, options: GetCommandOptions): void {
  const { outputFormat } = ctx
  const isEtcdctlText = /^(simple|table|json|protobuf)$/.test(outputFormat)
  if (options.countOnly && isEtcdctlText && !options.hasRowFlags) {
    const format = /^(simple|table)$/.test(outputFormat) ? '' : ' with -w jsonl'
    const hint = `to print the number, add --columns count${format}`
    throw new UsageError('--count-only is only for `--write-out=fields`', 'invalidArguments', hint)
  }
  if (options.valuesOnly && outputFormat !== 'simple') {
    throw new UsageError('print-value-only is only for `--write-out=simple`')
  }
}
