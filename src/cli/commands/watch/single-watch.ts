// This module handles a single watch, whether it comes from the command line or from a line of
// `watch -i`. It builds the watch request, prints the responses, and runs the optional
// command for each event.

import type { Watch, WatchCreate } from '../../../connection/connect.js'
import { cancellationError, cancelReason } from '../../../connection/errors.js'
import {
  isCausedBySlowReader,
  slowReaderMessage,
} from '../../../connection/watch/live/slow-reader.js'
import type { WatchResponse } from '../../../protocol/etcd/gen/rpc.js'
import { prefixRange } from '../../../protocol/etcd/key-range.js'
import {
  argToBytes,
  type CommandContext,
  type Environment,
  goQuote,
  UsageError,
} from '../../command.js'
import type { ParsedArgs } from '../../command-line/arguments/parse.js'
import { allKeysHint, type KeyArgs, toKeyArgs } from '../../command-line/flags/range-flags.js'
import { loadValueComparer } from '../../output/changes/load-comparer.js'
import type { ResultOf } from '../../output/result.js'
import type { DiffPrinter } from './diff.js'
import type { EventFilter } from './rows.js'
import type { WatchTimeout } from './timeout.js'

/** The flags that shape one watch. A line of `watch -i` has only those of etcdctl. */
type RequestFlags = Partial<Record<'prevKv' | 'progressNotify' | 'diff', boolean>> & {
  prefix?: boolean | undefined
  rev?: bigint
}

export interface WatchOptions {
  createRequest: WatchCreate
  keyArgs: KeyArgs
  /** The command to run once for each event, or empty for none. */
  command: readonly string[]
  /** Whether to print the time at which each event was received. */
  withTime?: boolean | undefined
  withDiff: boolean
}

/**
 * The key range from ETCDCTL_WATCH_KEY and ETCDCTL_WATCH_RANGE_END, which applies to every watch.
 */
export interface WatchEnvironment {
  key: string
  rangeEnd: string
}

export function parseWatchEnvironment(env: Environment): WatchEnvironment {
  const key = env.ETCDCTL_WATCH_KEY ?? ''
  const rangeEnd = env.ETCDCTL_WATCH_RANGE_END ?? ''
  if (key === '' && rangeEnd !== '') {
    const detail = `got ETCDCTL_WATCH_RANGE_END=${goQuote(rangeEnd)}`
    throw new UsageError(`ETCDCTL_WATCH_KEY is empty but ${detail}`)
  }
  return { key, rangeEnd }
}

/**
 * Validates the flags and arguments of one watch. `watch -i` continues with the next line after a
 * `WatchRangeError`, and exits after any other error.
 */
export function parseWatchOptions(
  { prefix, rev = 0n, prevKv, diff = false, progressNotify = false }: RequestFlags,
  line: Pick<ParsedArgs, 'positionals' | 'positionalsBeforeSeparator'>,
  environment: WatchEnvironment,
): WatchOptions {
  const { positionals: args, positionalsBeforeSeparator: countBeforeSeparator } = line
  if (countBeforeSeparator !== undefined && countBeforeSeparator === args.length) {
    throw new UsageError('bad number of arguments (found separator --, but no commands)')
  }
  const keyArgs = args.slice(0, countBeforeSeparator)
  if (environment.key !== '' && keyArgs.length > 0) {
    throw new UsageError('bad number of arguments (found conflicting environment key)')
  }
  const [key, ...otherKeys] = environment.key === '' ? keyArgs : environmentKeys(environment)
  if (key === undefined) {
    throw new (countBeforeSeparator === undefined ? UsageError : WatchRangeError)(
      'bad number of arguments',
      'invalidArguments',
      prefix ? allKeysHint : undefined,
    )
  }
  // Two arguments form a range. With more than two, etcdctl uses only the first.
  const rangeEnd = otherKeys.length === 1 ? otherKeys[0] : undefined
  if (prefix && rangeEnd !== undefined) {
    throw new WatchRangeError('`range_end` and `--prefix` are mutually exclusive')
  }
  const createRequest = {
    ...(prefix
      ? prefixRange(argToBytes(key))
      : { key: argToBytes(key), range_end: argToBytes(rangeEnd ?? '') }),
    start_revision: rev.toString(),
    prev_kv: prevKv || diff,
    progress_notify: progressNotify,
  }
  return {
    createRequest,
    keyArgs: toKeyArgs({ prefix }, [key, rangeEnd]),
    command: countBeforeSeparator === undefined ? [] : args.slice(countBeforeSeparator),
    withDiff: diff,
  }
}

/** An invalid combination of key arguments and flags. */
export class WatchRangeError extends UsageError {}

const environmentKeys = ({ key, rangeEnd }: WatchEnvironment): string[] =>
  rangeEnd === '' ? [key] : [key, rangeEnd]

export interface FollowOptions extends WatchOptions {
  matches?: EventFilter | undefined
  stateFile?: string | undefined
  onResponse?: (watchResponse: WatchResponse) => void
  /**
   * Whether the watch requested the previous key and value (--prev-kv). `watch -i` leaves it
   * undefined, because only some of its concurrent watches may have requested them.
   */
  withPrevious?: boolean
}

interface PrintOptions {
  /** Printing may continue with the responses that this watch has already received. */
  readonly watch?: Pick<Watch, 'takeEvents'>
  /** No command is started once it has expired. */
  readonly timeout?: Pick<WatchTimeout, 'hasExpired'>
}

/** Prints a response, and runs the command, if any, for each of its events. */
export type PrintResponse = (response: WatchResponse, options?: PrintOptions) => Promise<void>

/** Runs a watch, and passes its responses to `print`. */
export type RunWatch = (print: PrintResponse) => Promise<void>

/** Returns the error with which the server canceled the watch, if it did. */
export async function followWatch(
  ctx: CommandContext,
  runWatch: RunWatch,
  options: FollowOptions,
): Promise<{ cancellation: Error | undefined }> {
  const { command, matches, onResponse } = options
  const { toResult, printDiff } = await loadPresentation(ctx, options)
  using eventCommand =
    command.length > 0 ? new (await import('./exec.js')).EventCommand(ctx, command) : undefined
  // --state records a response only if all of it was written.
  const writeOptions = { keepsResponsesWhole: options.stateFile !== undefined }
  let cancellation: Error | undefined

  /** Reports a response, and returns what is to be printed of it. */
  function select(response: WatchResponse): WatchResult | undefined {
    if (response.canceled) cancellation = cancellationError(response)
    onResponse?.(response)
    if (response.created && !response.canceled) return undefined
    if (isCausedBySlowReader(response)) ctx.warning(slowReaderMessage)
    if (response.canceled) ctx.writeStderr(`watch was canceled (${cancelReason(response)})\n`)
    if (!matches || response.events.length === 0) return toResult(response)
    const events = response.events.filter(matches)
    // Without its events, the response would look like a progress notification.
    return events.length > 0 ? toResult({ ...response, events }) : undefined
  }

  function* withReceived(first: WatchResult, watch: PrintOptions['watch']) {
    yield first
    for (let next = watch?.takeEvents?.(); next; next = watch?.takeEvents?.()) {
      const result = select(next)
      if (result) yield result
    }
  }

  await runWatch(async (response, { watch, timeout } = {}) => {
    const result = select(response)
    if (result === undefined) return
    if (result.response.events.length === 0) return ctx.out.printEvents([result])
    if (printDiff) await printDiff(result.response, result.time?.text)
    else
      await ctx.out.printEvents(eventCommand ? [result] : withReceived(result, watch), writeOptions)
    if (eventCommand) await eventCommand.runForEvents(result.response, timeout)
  })
  return { cancellation }
}

type WatchResult = ResultOf<'watch'>

interface Presentation {
  toResult(response: WatchResponse): WatchResult
  /** If this is set, it prints the events in place of the output format. */
  readonly printDiff: DiffPrinter | undefined
}

async function loadPresentation(
  ctx: CommandContext,
  { createRequest, withPrevious, withTime, withDiff }: FollowOptions,
): Promise<Presentation> {
  const { format } = ctx.out
  const printsDiff = withDiff && format.isText
  const hasComparedCells = createRequest.prev_kv && format.hasCells
  const comparer =
    printsDiff || hasComparedCells
      ? await loadValueComparer((await ctx.out.loadDecoder())?.decodeForDisplay)
      : undefined
  const withKey = Boolean(createRequest.range_end?.length)
  const printDiff =
    printsDiff && comparer
      ? (await import('./diff.js')).createDiffPrinter(ctx, { comparer, withKey })
      : undefined
  const timeSpec = withTime && (await import('../../../data/keyspace/sources/time-spec.js'))
  function toResult(received: WatchResponse): WatchResult {
    const response = toPrintableResponse(received)
    const result: WatchResult = { kind: 'watch', response, withPrevious, comparer }
    if (!timeSpec) return result
    const at = ctx.clock.wall()
    return { ...result, time: { at, text: timeSpec.formatLocalTime(at) } }
  }
  return { toResult, printDiff }
}

/**
 * Returns the response as it is printed. If the server rejected the watch, the response has both
 * `created` and `canceled` set. The printed copy then has no header, no `created` flag and no
 * cancel reason.
 */
function toPrintableResponse(watchResponse: WatchResponse): WatchResponse {
  if (!watchResponse.created) return watchResponse
  return { ...watchResponse, header: undefined, created: false, cancel_reason: '' }
}
