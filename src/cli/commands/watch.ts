// `tsctl watch` prints changes as they happen and can run a command for each. With -i, it reads
// watch requests from standard input. It runs until it is interrupted or the server cancels the
// watch.
//
//   watch [flags] <key> [range_end] [-- command args…]

import { withFailedCall } from '../../connection/errors.js'
import { isAccessRefused, waitForLogin } from '../../connection/login.js'
import { WatchCreateRequest } from '../../protocol/etcd/gen/rpc.js'
import { CommandError, defineCommand, UsageError } from '../framework/command.js'
import { reportOutages, scheduleNoKeysHint } from '../framework/hints/waiting-notice.js'
import {
  declareWatchFlags,
  followWatch,
  parseWatchEnvironment,
  parseWatchOptions,
} from './watch/single-watch.js'

export const watchCommand = defineCommand({
  declareArgs: declareWatchFlags,
  options(flags, args, { positionalsBeforeSeparator, env, explicitFlags }) {
    const environment = parseWatchEnvironment(env)
    const hasConditions = explicitFlags.has('where')
    if (flags.interactive) return { hasConditions, interactive: { environment, explicitFlags } }
    return {
      hasConditions,
      watch: parseWatchOptions(
        flags,
        { args, countBeforeSeparator: positionalsBeforeSeparator },
        environment,
      ),
    }
  },
  rows: async (flags) => (await import('./watch/rows.js')).declareRows(flags),
  startsChildren: (options) => 'interactive' in options,
  async run(ctx, options) {
    const matches = options.hasConditions
      ? await (await import('./watch/rows.js')).loadEventFilter(ctx)
      : undefined
    if ('interactive' in options) {
      const { runInteractiveWatch } = await import('./watch/interactive.js')
      return runInteractiveWatch(ctx, { ...options.interactive, matches })
    }
    const { createRequest, keyArgs, resumable, withTime } = options.watch
    if (withTime) checkFormatSupportsTime(ctx.outputFormat)
    const isSimpleWatch = !Object.values(resumable).some(
      (option) => option !== undefined && option !== false,
    )
    // A simple watch has only the dial timeout for its login, as in etcdctl. --initial and --state
    // begin with a read, which does not wait for the cluster either.
    const { timeoutMs, initial, stateFile } = resumable
    const waits = timeoutMs !== undefined || !(isSimpleWatch || initial || stateFile !== undefined)
    const connection = await ctx.connect(waits ? { logsInLazily: true } : undefined)
    using _outages = reportOutages(ctx, connection)
    const remainingMs = await waitForLogin(connection, {
      waitMs: timeoutMs ?? Number.POSITIVE_INFINITY,
      dialTimeoutMs: ctx.globals.dialTimeoutMs,
    })
    const watch = isSimpleWatch
      ? connection.watch(createRequest, { signal: ctx.signal })
      : (await import('./watch/resumable.js')).startResumableWatch(
          ctx,
          { connection, createRequest },
          { ...resumable, matches, timeoutMs: timeoutMs && remainingMs },
        )
    let hasEvents = false
    const hintOptions = { ...keyArgs, command: 'watch', isUnchecked: true } as const
    using _hint = scheduleNoKeysHint(ctx, hintOptions, () => !hasEvents)
    const { cancellation } = await followWatch(ctx, watch, {
      ...options.watch,
      matches,
      withPrevious: createRequest.prev_kv === true,
      onResponse({ events }) {
        hasEvents ||= events.length > 0
      },
    })
    // A watch with --count or --timeout can finish normally. A simple watch, which has none of the
    // `resumable` options, ends only if it is interrupted or the server cancels it.
    if (ctx.signal.aborted || !(isSimpleWatch || cancellation)) return
    const request = WatchCreateRequest.encode(
      WatchCreateRequest.fromPartial(createRequest),
    ).finish()
    const call = { path: '/etcdserverpb.Watch/Watch', request }
    const cause = isAccessRefused(cancellation) ? withFailedCall(call, cancellation) : undefined
    throw new CommandError('watch is canceled by the server', { code: 'interrupted', cause })
  },
})

/**
 * Rejects --time for the formats that print the server's messages verbatim, since those contain no
 * time.
 */
function checkFormatSupportsTime(format: string): void {
  if (!['fields', 'json', 'protobuf'].includes(format)) return
  throw new UsageError(`--time does not work with -w ${format}; use -w jsonl to get event times`)
}
