// `tsctl watch` prints changes as they happen and can run a command for each. With -i, it reads
// watch requests from standard input. It runs until it is interrupted, the server cancels the
// watch, or the reader of its output has gone.
//
//   watch [flags] <key> [range_end] [-- command args…]

import { causeChain, hasErrorCode } from '../../platform/operating-error.js'
import {
  type CommandContext,
  type CommandLine,
  type DefinedCommand,
  defineCommand,
  etcdctl,
  UsageError,
} from '../command.js'
import type { ArgsDeclaration, FlagsOf } from '../command-line/arguments/declaration.js'
import {
  parseChoice,
  parseInt64,
  parseShortDurationMs,
  parseWholeNumber,
  textOf,
} from '../command-line/arguments/flag-values.js'
import { decodeFlags } from '../command-line/flags/decode-flags.js'
import { prefixFlag } from '../command-line/flags/range-flags.js'
import { reportOutages } from '../runtime/waiting-notice.js'
import { canceledError, explainSilentWatch, followWithHints } from './watch/hints.js'
import type { InteractiveOptions } from './watch/interactive.js'
import { ReaderCheck } from './watch/reader.js'
import type { ResumableWatchOptions } from './watch/resumable.js'
import {
  type FollowOptions,
  parseWatchEnvironment,
  parseWatchOptions,
  type RunWatch,
  type WatchOptions,
} from './watch/single-watch.js'

const declareFlags = (command: ArgsDeclaration) =>
  command
    .argument('[key or prefix]', 'key')
    .argument('[range_end]', 'rangeEnd')
    .argument('[-- command…]', 'childCommand')
    .option('-i, --interactive', 'read watches from standard input', false)
    .option(...prefixFlag('watch all keys with the given prefix'))
    .option('--range', 'watch from key to range_end, even if range_end looks like a command', false)
    .option('--rev <revision>', 'start at this revision instead of now', parseInt64, 0n)
    .option('--prev-kv', 'also print the previous key and value', false)
    .option('--diff', 'print a diff of the value for each change, as history --diff does', false)
    .option('--progress-notify', 'request periodic progress notifications from the server', false)
    .add(decodeFlags())
    .option('--time', 'print the time at which each change was received')
    .option('--initial', 'start with the existing keys, each as a put', false)
    .option(
      '--state <file>',
      'save the last revision to this file and resume from it next time',
      textOf('path'),
    )
    .option(
      '--only <event>',
      'print only this event type: put or delete',
      parseChoice(['put', 'delete']),
    )
    .option('--count <events>', 'exit after this many events', parseWholeNumber)
    .option(
      '--timeout <duration>',
      'exit after this time; exit code 7 if --count was not reached',
      parseShortDurationMs,
    )
    .option('--for <duration>', 'same as --timeout', parseShortDurationMs)

type Options =
  | ({ mode: 'plain' } & WatchOptions)
  // --initial, --state, --only, --count and --timeout
  | ({ mode: 'resumable' } & WatchOptions & ResumableWatchOptions)
  | ({ mode: 'interactive' } & InteractiveOptions)

export const watchCommand: DefinedCommand = defineCommand({
  origin: etcdctl('interactive', 'prefix', 'prev-kv', 'progress-notify', 'rev'),
  declareArgs: declareFlags,
  options: parseOptions,
  rows: async (flags) => (await import('./watch/rows.js')).declareRows(flags),
  countFlags: [],
  sorting: 'none',
  startsChildren: ({ mode }) => mode === 'interactive', // Each input line may have a command.
  // The exit code says whether --count was reached, and -i fails at the end of its input.
  endsWithReader: (options) =>
    options.mode === 'plain' || (options.mode === 'resumable' && options.eventCount === undefined),
  async run(ctx, options) {
    await watchInMode(ctx, options).catch((error: unknown) => {
      const isCanceled = causeChain(error).some((cause) => hasErrorCode(cause, 'canceled'))
      if (!(isCanceled && ctx.signal.aborted)) throw error
    })
    // If the reader has gone, this fails as the write of another event would have.
    await ctx.out.write('')
  },
})

async function watchInMode(ctx: CommandContext, options: Options): Promise<void> {
  const rows = ctx.out.plan.conditions.length > 0 ? await import('./watch/rows.js') : undefined
  const matches = await rows?.loadEventFilter(ctx)
  switch (options.mode) {
    case 'plain':
      return watchPlain(ctx, { ...(await withNamedColumns(ctx, options)), matches })
    case 'resumable':
      return watchResumable(ctx, { ...(await withNamedColumns(ctx, options)), matches })
    case 'interactive': {
      const { runInteractiveWatch } = await import('./watch/interactive.js')
      return runInteractiveWatch(ctx, { ...options, matches })
    }
  }
}

/** The columns `time` and `previous` switch on --time and --prev-kv. */
async function withNamedColumns<T extends WatchOptions>(
  ctx: CommandContext,
  options: T,
): Promise<T> {
  const named = await ctx.out.namedColumns()
  const { createRequest: request, withTime } = options
  return {
    ...options,
    createRequest: named.has('previous') ? { ...request, prev_kv: true } : request,
    withTime: named.has('time') || withTime,
  }
}

/** Prints each event and runs the command for it, until Ctrl-C or until the server cancels. */
async function watchPlain(ctx: CommandContext, options: FollowOptions): Promise<void> {
  checkFormatSupportsTime(ctx, options)
  const connection = await ctx.connect()
  using _outages = reportOutages(ctx, connection)
  using reader = new ReaderCheck(ctx)
  const watchOptions = {
    signal: ctx.signal,
    decodesLate: true,
    onInterrupt: reader.suspend,
    waitsForLeader: !ctx.isDropIn,
  }
  const responses = connection.watch(options.createRequest, watchOptions)
  const startRevision = BigInt(options.createRequest.start_revision ?? 0)
  const runWatch: RunWatch = async (print) => {
    for await (const response of responses) {
      reader.suspend()
      reader.recordEvents(response)
      explainSilentWatch(ctx, options.createRequest, response)
      await print(response, { watch: responses })
      reader.resume(response, startRevision)
    }
  }
  const { cancellation } = await followWithHints(ctx, runWatch, options)
  if (!ctx.signal.aborted) throw canceledError(options, cancellation)
}

async function watchResumable(ctx: CommandContext, options: FollowOptions & ResumableWatchOptions) {
  const { runResumableWatch } = await import('./watch/resumable.js')
  const { timeoutMs, initial, stateFile } = options
  checkFormatSupportsTime(ctx, options)
  // --initial begins with a read, which is repeated only with --state or --timeout.
  const waits = !initial || stateFile !== undefined || timeoutMs !== undefined
  const connection = await ctx.connect(waits ? { logsInLazily: true } : undefined)
  using _outages = reportOutages(ctx, connection)
  const runWatch: RunWatch = (print) => runResumableWatch(ctx, { connection, print }, options)
  const { cancellation } = await followWithHints(ctx, runWatch, options)
  if (cancellation && !ctx.signal.aborted) throw canceledError(options, cancellation)
}

function parseOptions(
  flags: FlagsOf<typeof declareFlags>,
  positionals: readonly string[],
  { positionalsBeforeSeparator, env, explicitFlags }: CommandLine,
): Options {
  const environment = parseWatchEnvironment(env)
  if (flags.interactive) {
    return {
      mode: 'interactive',
      environment,
      command: watchCommand,
      explicitFlags,
      hasArgs: positionals.length > 0,
    }
  }
  const parsed = parseWatchOptions(flags, { positionals, positionalsBeforeSeparator }, environment)
  const watch = { ...parsed, withTime: flags.time }
  const { initial, state: stateFile, only, count: eventCount } = flags
  if (flags.timeout !== undefined && flags.for !== undefined)
    throw new UsageError('--for is another name for --timeout; use only one')
  const timeoutMs = flags.timeout ?? flags.for
  if (flags.rev !== 0n && (initial || stateFile !== undefined)) {
    throw new UsageError(
      '--rev cannot be used with --initial or --state, which also set the first revision',
    )
  }
  if (!initial && (stateFile ?? only ?? eventCount ?? timeoutMs) === undefined)
    return { mode: 'plain', ...watch }
  return { mode: 'resumable', ...watch, initial, stateFile, only, eventCount, timeoutMs }
}

/** Some formats print the server's messages verbatim, and those contain no time. */
function checkFormatSupportsTime(ctx: CommandContext, { withTime }: WatchOptions): void {
  if (!withTime || !ctx.out.format.isVerbatim) return
  const { name } = ctx.out.format
  throw new UsageError(`--time does not work with -w ${name}; use -w jsonl to get event times`)
}
