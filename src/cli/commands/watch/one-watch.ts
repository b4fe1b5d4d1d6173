// one-watch.ts: one watch, of the command line or of a line of `watch -i`: its words, what they ask
// the server for, what is printed of its answers, and the command that runs for its events.

import type { WatchCreate } from '../../../connection/connect.js'
import { cancelReason } from '../../../connection/errors.js'
import { prefixRange } from '../../../connection/key-range.js'
import type { WatchResponse } from '../../../protocol/etcd/gen/rpc.js'
import {
  bytes,
  type CommandContext,
  decodeHelp,
  type Environment,
  goQuote,
  UsageError,
} from '../../framework/context.js'
import { decodeOptions, keysFlag } from '../../framework/decoding.js'
import type { Declaration, FlagsOf } from '../../framework/parse.js'
import { count, int64, shortDurationMs, ValueError } from '../../framework/values.js'
import type { Remembering } from './memory.js'

export type WatchFlags = FlagsOf<typeof watchWords>

export interface WatchOptions {
  create: WatchCreate
  /** Run once for each event; empty: none. */
  command: readonly string[]
  remembering: Remembering
  /** Each event comes with the time at which it was told. */
  withTime: boolean
}

/** What the variables say about the keys of every watch that is started. */
export interface WatchEnvironment {
  key: string
  rangeEnd: string
}

export const watchWords = (command: Declaration) =>
  command
    .argument('[key or prefix]')
    .argument('[range_end]')
    .argument('[-- command…]')
    .option('-i, --interactive', 'read watches from standard input', false)
    .option('--prefix', 'watch all keys that begin with the key', false)
    .option('--rev <revision>', 'start at this revision instead of now', int64, 0n)
    .option('--prev-kv', 'also print the previous pair', false)
    .option('--progress-notify', 'ask the server to report its progress from time to time', false)
    .option('--decode', decodeHelp, false)
    .option(...keysFlag)
    .option('--time', 'print the time of each change')
    .option('--initial', 'start with the existing keys, each as a put', false)
    .option(
      '--state <file>',
      'store the last revision in this file, and continue after it next time',
    )
    .option('--only <event>', 'put or delete', onlyOf)
    .option('--count <events>', 'end after this many events', count)
    .option(
      '--timeout <duration>',
      'end after this time; with --count: exit code 7',
      shortDurationMs,
    )

function onlyOf(text: string): 'put' | 'delete' {
  if (text === 'put' || text === 'delete') return text
  throw new ValueError('must be put or delete')
}

export function watchEnvironment(env: Environment): WatchEnvironment {
  const key = env.ETCDCTL_WATCH_KEY ?? ''
  const rangeEnd = env.ETCDCTL_WATCH_RANGE_END ?? ''
  if (key === '' && rangeEnd !== '') {
    const got = `got ETCDCTL_WATCH_RANGE_END=${goQuote(rangeEnd)}`
    throw new UsageError(`ETCDCTL_WATCH_KEY is empty but ${got}`)
  }
  return { key, rangeEnd }
}

export interface WatchWords {
  args: readonly string[]
  /** As CommandLine has it. */
  beforeSeparator: number | undefined
}

/** Throws a RangeProblem where -i goes on with the next line. */
export function watchOptions(
  flags: WatchFlags,
  { args, beforeSeparator }: WatchWords,
  environment: WatchEnvironment,
): WatchOptions {
  const { prefix, rev, prevKv, progressNotify } = flags
  decodeOptions(flags) // the format follows them
  if (beforeSeparator !== undefined && beforeSeparator === args.length) {
    throw new UsageError('bad number of arguments (found separator --, but no commands)')
  }
  const typed = args.slice(0, beforeSeparator)
  if (environment.key !== '' && typed.length > 0) {
    throw new UsageError('bad number of arguments (found conflicting environment key)')
  }
  const [key, ...more] = environment.key === '' ? typed : environmentKeys(environment)
  if (key === undefined) {
    throw new (beforeSeparator === undefined ? UsageError : RangeProblem)('bad number of arguments')
  }
  // Two words are a range; with more than two etcdctl looks at the first only.
  const rangeEnd = more.length === 1 ? more[0] : undefined
  if (prefix && rangeEnd !== undefined) {
    throw new RangeProblem('`range_end` and `--prefix` are mutually exclusive')
  }
  const create = {
    ...(prefix ? prefixRange(bytes(key)) : { key: bytes(key), range_end: bytes(rangeEnd ?? '') }),
    start_revision: rev.toString(),
    prev_kv: prevKv,
    progress_notify: progressNotify,
  }
  const { initial = false, state, only, count: events, timeout: timeoutMs } = flags
  if (rev !== 0n && (initial || state !== undefined)) {
    throw new UsageError(
      '--rev cannot be used with --initial or --state, which also set the first revision',
    )
  }
  return {
    create,
    command: beforeSeparator === undefined ? [] : args.slice(beforeSeparator),
    remembering: { initial, state, only, count: events, timeoutMs },
    withTime: flags.time === true,
  }
}

/** Keys and flags that do not go together. */
export class RangeProblem extends UsageError {}

const environmentKeys = ({ key, rangeEnd }: WatchEnvironment): string[] =>
  rangeEnd === '' ? [key] : [key, rangeEnd]

interface Following {
  command: readonly string[]
  onAnswer?: (answer: WatchResponse) => void
  /** Whether events have what was there before them; left out where watches differ in that. */
  withPrevious?: boolean
  withTime?: boolean
}

/** Prints a watch, or runs the command for each event. Returns whether the server ended it. */
export async function followWatch(
  ctx: CommandContext,
  watch: AsyncIterable<WatchResponse>,
  { command, onAnswer, withPrevious, withTime = false }: Following,
): Promise<{ isCanceled: boolean }> {
  let isCanceled = false
  for await (const answer of watch) {
    isCanceled ||= answer.canceled
    onAnswer?.(answer)
    if (answer.created && !answer.canceled) continue
    if (answer.canceled) ctx.warn(`watch was canceled (${cancelReason(answer)})\n`)
    const response = shownAnswer(answer)
    const time = withTime ? { time: await toldAt(ctx.clock.wall()) } : {}
    await ctx.printLines({ kind: 'watch', response, withPrevious, ...time })
    if (command.length > 0 && answer.events.length > 0) {
      const { runForEvents } = await import('./exec.js')
      await runForEvents(ctx, command, answer)
    }
  }
  return { isCanceled }
}

async function toldAt(at: number): Promise<{ at: number; text: string }> {
  const { localText } = await import('../../../data/keyspace/time-word.js')
  return { at, text: localText(at) }
}

/** A refused watch is shown without what the refusal says about the store. */
function shownAnswer(answer: WatchResponse): WatchResponse {
  if (!answer.created) return answer
  return { ...answer, header: undefined, created: false, cancel_reason: '' }
}
