// interactive.ts: `watch -i`. Each line of standard input starts one more watch or asks for
// a progress report; all watches share the connection and print as their events come. The input
// has no proper end: etcdctl takes it for an error, and so do scripts that were written for it.

import type { Watch } from '../../../connection/connect.js'
import { type CommandContext, CommandError, UsageError } from '../../framework/command.js'
import { readLines, SyntaxProblem, tokenize } from '../../framework/input-lines.js'
import {
  collectFlags,
  defaultFlagValues,
  type Flag,
  ParseError,
  parseCommandLine,
} from '../../framework/parse.js'
import {
  declareWatchFlags,
  followWatch,
  type WatchEnvironment,
  type WatchFlags,
  type WatchOptions,
  WatchRangeError,
  watchOptions,
} from './single-watch.js'

export async function runInteractiveWatch(ctx: CommandContext, environment: WatchEnvironment) {
  const connection = await ctx.connect()
  const sessionEnd = new AbortController()
  const signal = AbortSignal.any([ctx.signal, sessionEnd.signal])
  const watches = new Set<Watch>()
  const watchTasks: Promise<void>[] = []
  // A command that fails for an event ends the session, whatever else is going on.
  let fail: (reason: unknown) => void = () => {}
  const failed = new Promise<never>((_resolve, reject) => {
    fail = reject
  })
  failed.catch(() => {})

  /** Resolves when the server has answered: until then a line `progress` would have no meaning. */
  const startWatch = ({ create, command }: WatchOptions): Promise<void> => {
    const watch = connection.watch(create, { signal })
    watches.add(watch)
    return new Promise((resolve) => {
      const task = followWatch(ctx, watch, { command, onResponse: () => resolve() })
        .then(() => undefined, fail)
        .finally(() => {
          watches.delete(watch)
          resolve()
        })
      watchTasks.push(task)
    })
  }

  const flags = collectFlags(declareWatchFlags)
  const defaults: unknown = defaultFlagValues(flags)
  try {
    for await (const line of untilFailure(readLines(ctx.stdin), failed)) {
      const request = parseRequestLine(line, {
        flags,
        defaults: defaults as WatchFlags,
        environment,
      })
      if (request.kind === 'problem') ctx.warn(`${request.text}\n`)
      else if (request.kind === 'progress') {
        for (const watch of watches) await watch.requestProgress()
      } else await Promise.race([startWatch(request.watch), failed])
    }
    if (ctx.signal.aborted) return
    throw new CommandError('error reading watch request line: EOF', { exitCode: 3 })
  } finally {
    sessionEnd.abort()
    await Promise.all(watchTasks)
  }
}

type InteractiveRequest =
  | { kind: 'watch'; watch: WatchOptions }
  | { kind: 'progress' }
  /** The session goes on. */
  | { kind: 'problem'; text: string }

interface ParseOptions {
  flags: readonly Flag[]
  defaults: WatchFlags
  environment: WatchEnvironment
}

function parseRequestLine(
  line: string,
  { flags, defaults, environment }: ParseOptions,
): InteractiveRequest {
  const [commandName, ...rest] = tokenizeLine(line)
  if (commandName === undefined) {
    return { kind: 'problem', text: `Invalid command: ${line} (watch and progress supported)` }
  }
  const invalid = (reason: string): InteractiveRequest => ({
    kind: 'problem',
    text: `Invalid command ${line} (${reason})`,
  })
  if (commandName === 'progress') return { kind: 'progress' }
  if (commandName !== 'watch') return invalid('only support watch')
  if (rest.length === 0 && environment.key === '') {
    return invalid('command type or key is not provided')
  }
  try {
    const { values, positionals, positionalsBeforeSeparator } = parseCommandLine(rest, flags)
    // The parser fills the options that watchWords declares, each by its declared type.
    const mergedFlags = { ...defaults, ...(values as Partial<WatchFlags>) }
    const watch = watchOptions(
      mergedFlags,
      { args: positionals, beforeSeparator: positionalsBeforeSeparator },
      environment,
    )
    return { kind: 'watch', watch }
  } catch (error) {
    if (error instanceof WatchRangeError) return invalid(error.message)
    // Without the usage text that a bad flag has on the command line.
    if (error instanceof ParseError) throw new UsageError(error.message)
    throw error
  }
}

function tokenizeLine(line: string): string[] {
  try {
    return tokenize(line)
  } catch (error) {
    if (!(error instanceof SyntaxProblem)) throw error
    throw new CommandError(error.message, { exitCode: 3, cause: error })
  }
}

/** The items until the promise fails; then its error. */
async function* untilFailure<T>(
  items: AsyncIterator<T>,
  failure: Promise<never>,
): AsyncGenerator<T> {
  for (;;) {
    const next = await Promise.race([items.next(), failure])
    if (next.done) return
    yield next.value
  }
}
