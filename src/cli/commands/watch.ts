// watch: prints changes as they happen, runs a command for each, or takes further watches from
// standard input (-i). It ends when it is interrupted or when the server cancels the watch.
//
//   watch [flags] <key> [range_end] [-- command args…]
import type { WatchResponse } from '../../protocol/etcd/gen/rpc.js'
import { CommandError, defineCommand, UsageError } from '../framework/context.js'
import { sayWaiting } from '../framework/waiting.js'
import { followWatch, watchEnvironment, watchOptions, watchWords } from './watch/one-watch.js'

export const watchCommand = defineCommand({
  words: watchWords,
  options(flags, args, { beforeSeparator, env }) {
    const environment = watchEnvironment(env)
    if (flags.interactive) return { interactive: environment }
    return { watch: watchOptions(flags, { args, beforeSeparator }, environment) }
  },
  async run(ctx, work) {
    if ('interactive' in work) {
      const { runInteractiveWatch } = await import('./watch/interactive.js')
      return runInteractiveWatch(ctx, work.interactive)
    }
    const { create, command, remembering, withTime } = work.watch
    if (withTime) refuseTime(ctx.globals.writeOut)
    const connection = await ctx.connect()
    const isPlain = !Object.values(remembering).some((one) => one !== undefined && one !== false)
    const watch = isPlain
      ? connection.watch(create, { signal: ctx.signal })
      : (await import('./watch/memory.js')).rememberingWatch(
          ctx,
          { connection, create },
          remembering,
        )
    const stopSaying = sayWaiting(ctx, 'waiting for changes')
    const onAnswer = ({ events }: WatchResponse): void => {
      if (events.length > 0) stopSaying()
    }
    const following = { command, withPrevious: create.prev_kv === true, withTime, onAnswer }
    const { isCanceled } = await followWatch(ctx, watch, following).finally(stopSaying)
    // A plain watch has no other end.
    if (ctx.signal.aborted || !(isPlain || isCanceled)) return
    throw new CommandError('watch is canceled by the server', { exitCode: 5 })
  },
})

/** These are the messages of the server, which have no time. */
function refuseTime(format: string): void {
  if (!['fields', 'json', 'protobuf'].includes(format)) return
  throw new UsageError(
    `--time does not work with -w ${format}; -w jsonl has the time of each event`,
  )
}
