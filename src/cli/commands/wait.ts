// `tsctl wait <key>` waits until a key exists, is deleted, or has a given value, or until a prefix
// has a number of such keys. It is meant for scripts that start services in order.

import type { Connection, WatchCreate } from '../../connection/connection.js'
import { followRange, type KeyReader } from '../../connection/watch/live/follow-range.js'
import { startOfListing } from '../../connection/watch/live/watch-checkpoint.js'
import type { ListedKey } from '../../connection/watch/restore/baseline.js'
import { Event_EventType, type KeyValue } from '../../protocol/etcd/gen/kv.js'
import type { RangeResponse, WatchResponse } from '../../protocol/etcd/gen/rpc.js'
import { prefixRange } from '../../protocol/etcd/key-range.js'
import {
  argToBytes,
  type CommandContext,
  CommandError,
  defineCommand,
  UsageError,
} from '../command.js'
import {
  anyText,
  parseShortDurationMs,
  parseWholeNumber,
} from '../command-line/arguments/flag-values.js'
import { requireOneArg } from '../command-line/arguments/text-argument.js'
import { type KeyArgs, prefixFlag, toKeyArgs } from '../command-line/flags/range-flags.js'
import { keyValueColumns, toKeyValueRow } from '../output/columns/key-value-columns.js'
import { checkNoKeys } from '../runtime/guards/no-keys.js'
import { reportOutages, scheduleNoKeysHint } from '../runtime/waiting-notice.js'
import { describeTimeout, describeValue, isReached, type WaitGoal } from './wait/goal.js'
import { type FindMismatch, KeyTally } from './wait/key-tally.js'
import { WatchTimeout } from './watch/timeout.js'

export interface WaitOptions extends WaitGoal {
  /** The maximum time to wait, or 0 for no limit. */
  timeoutMs: number
  keyArgs: KeyArgs
}

export const waitCommand = defineCommand({
  declareArgs: (command) =>
    command
      .argument('<key>', 'key')
      .option(...prefixFlag('wait for keys with the given prefix'))
      .option('--count <int>', 'with --prefix: wait for at least this many keys', parseWholeNumber)
      .option('--deleted', 'wait until no matching key is left', false)
      .conflicts('deleted', ['value', 'count'])
      .acceptsNoKeys('deleted')
      .needs('count', 'prefix')
      .option('--value <string>', 'wait until the key has this value', anyText)
      .addOption<{ timeout: number }>(
        command
          .createOption('--timeout <duration>', 'maximum time to wait; 0 for no limit')
          .default(30_000, '30s')
          .argParser(parseShortDurationMs),
      ),
  options(flags, args, { explicitFlags, values }): WaitOptions {
    const key = requireOneArg(args, 'wait needs one key')
    const { prefix: isPrefix = false, count, deleted, value, timeout: timeoutMs } = flags
    if (count !== undefined && count < 1) {
      throw new UsageError('--count must be at least 1; --deleted waits until no key is left')
    }
    const until = deleted ? 'deleted' : (count ?? 1)
    const hasConditions = explicitFlags.has('where')
    return {
      key,
      isPrefix,
      until,
      value,
      hasConditions,
      allowsUnjudged: values.allowUnjudged === true,
      timeoutMs,
      keyArgs: toKeyArgs(flags, args),
    }
  },
  formats: 'any',
  rows: ({ deleted }) => ({
    columns: [],
    comparable: keyValueColumns(),
    followsChanges: true,
    isCheck: deleted,
  }),
  countFlags: [],
  sorting: 'none',
  extraArgAdvice: 'pass a value with --value',
  async run(ctx, options) {
    const { timeoutMs } = options
    const tally = new KeyTally(await loadConditions(ctx, options))
    const connection = await ctx.connect({ logsInLazily: true })
    using _outages = reportOutages(ctx, connection)
    using timeout = new WatchTimeout(ctx, connection, requestOf(options))
    const progress = { hasResponse: false }
    const hintOptions = { ...options.keyArgs, command: 'wait' } as const
    let isDone = false
    const isSilent = (): boolean => !isDone && progress.hasResponse && !tally.hadKeys
    await using hint = scheduleNoKeysHint(ctx, hintOptions, isSilent)
    try {
      await timeout.start(timeoutMs > 0 ? timeoutMs : undefined)
      const state = { tally, timeout, progress, ctx, onWaiting: hint.checkDirectoryNow }
      if (await waitForGoal(connection, options, state)) {
        isDone = true
        if (options.until === 'deleted') addUnjudged(ctx, tally)
        if (tally.hadKeys) return
        // With --deleted, a mistaken key would succeed at once.
        return await checkNoKeys(ctx, { ...hintOptions, isDecisive: true })
      }
    } catch (error) {
      if (!timeout.hasExpired) throw error
    }
    if (ctx.signal.aborted) return
    timeout.throwIfUnconfirmed()
    addUnjudged(ctx, tally)
    const problem = describeTimeout(options, tally, `after ${timeoutMs / 1000}s`)
    throw new CommandError(problem, { code: 'conditionNotMet' })
  },
})

async function loadConditions(ctx: CommandContext, goal: WaitGoal): Promise<FindMismatch> {
  const selection = goal.hasConditions ? await ctx.out.selectRows([], keyValueColumns()) : undefined
  const value = goal.value === undefined ? undefined : argToBytes(goal.value)
  return (kv) => {
    if (value?.equals(kv.value) === false) return { description: describeValue(kv.value) }
    if (selection === undefined) return undefined
    const row = toKeyValueRow(kv)
    const verdict = selection.judge(row)
    if (verdict === true) return undefined
    const description = selection.describeMismatch(row)
    return verdict === false ? { description } : { description, unjudgedReason: verdict }
  }
}

/** Only the keys that are unjudged at the end count, whatever they held before. */
function addUnjudged(ctx: WaitState['ctx'], { unjudged }: KeyTally): void {
  if (unjudged !== undefined) ctx.out.query?.addUnjudged(unjudged)
}

interface WaitState {
  readonly ctx: Pick<CommandContext, 'out'>
  readonly tally: KeyTally
  readonly timeout: WatchTimeout
  readonly progress: { hasResponse: boolean }
  /** Is called when the keys have been read and do not meet the goal. */
  onWaiting(): void
}

/** Returns true once the goal is reached, or false if the wait timed out or was aborted. */
async function waitForGoal(
  connection: Connection,
  goal: WaitOptions,
  { ctx, tally, timeout, progress, onWaiting }: WaitState,
): Promise<boolean> {
  function isDone(): boolean {
    ctx.out.query?.refuseMistyped({ isFinal: false })
    if (isReached(goal, tally)) return true
    // Without a timeout, no error would ever explain the wait.
    if (goal.timeoutMs <= 0 && tally.unjudged !== undefined) {
      addUnjudged(ctx, tally)
      ctx.out.reportUnjudgedRows()
      ctx.out.query?.restartCounts()
    }
    return false
  }
  const { signal, onInterrupt, onResume } = timeout
  const request = requestOf(goal)
  const watchOptions = { signal, onInterrupt, onResume, waitsForLeader: true }
  const keys_only = goal.isPrefix && goal.value === undefined && !goal.hasConditions
  const openReader = () =>
    createReader(connection.kv.range({ ...request, keys_only }, { signal }), { keys_only })
  // After a compaction or a restore, events may have been missed, so the keys are read again.
  for (let isLost = true; isLost; ) {
    let listed: readonly KeyValue[] = []
    const params = { request, checkpoint: startOfListing(), openReader, ...watchOptions }
    let startRevision = 0n
    isLost = false
    for await (const update of followRange(connection, params)) {
      if (timeout.endIfLate(update)) return false
      timeout.recordArrival(update, startRevision)
      if (update.kind === 'keys') listed = update.keys
      else if (update.kind === 'lost') isLost = true
      else if (update.kind === 'listed') {
        progress.hasResponse = true
        tally.reset(listed)
        if (isDone()) return true
        startRevision = update.checkpoint.revision + 1n
        onWaiting()
      } else if (applyResponse(tally, update.response, isDone)) return true
      timeout.recordHandled(update, startRevision)
    }
  }
  return false
}

const requestOf = ({ key, isPrefix }: WaitGoal): Pick<WatchCreate, 'key' | 'range_end'> =>
  isPrefix ? prefixRange(argToBytes(key)) : { key: argToBytes(key) }

/** One response has all keys, so a goal that is already reached takes one round trip. */
const createReader = (
  response: Promise<RangeResponse>,
  { keys_only }: { keys_only: boolean },
): KeyReader<KeyValue & ListedKey> => ({
  async *keyValues() {
    const matchesValue = keys_only ? () => true : undefined
    const { kvs } = await response
    yield kvs.map((kv) => ({ ...kv, exactModRevision: BigInt(kv.mod_revision), matchesValue }))
  },
  revision: async () => BigInt((await response).header?.revision ?? '0'),
})

/** Applies the events to `tally`, and returns whether the goal is reached at one of them. */
function applyResponse(tally: KeyTally, response: WatchResponse, isDone: () => boolean): boolean {
  const { events } = response
  for (const [index, { type, kv }] of events.entries()) {
    if (kv === undefined) continue
    if (type === Event_EventType.DELETE) tally.delete(kv.key)
    else tally.put(kv)
    // The cluster never had the state between two events of one transaction.
    const endsRevision = events[index + 1]?.kv?.mod_revision !== kv.mod_revision
    if (endsRevision && isDone()) return true
  }
  if (response.canceled) throw new CommandError(response.cancel_reason)
  return false
}
