// This module implements `tsctl watch -i`. Each line of standard input starts another watch or
// requests a progress notification. All watches share one connection and print events as they
// arrive. The end of the input is an error, as in etcdctl, because scripts written for etcdctl
// expect that.

import type { Watch } from '../../../connection/connect.js'
import { LinkedAbortController } from '../../../platform/abort/linked-abort.js'
import {
  type CommandContext,
  CommandError,
  type DefinedCommand,
  UsageError,
} from '../../command.js'
import { readLines, SyntaxProblem, tokenize } from '../../command-line/arguments/input-lines.js'
import {
  type Flag,
  type ParsedArgs,
  ParseError,
  parseCommandLine,
} from '../../command-line/arguments/parse.js'
import { collectFlags } from '../../command-line/resolve-command.js'
import { checkRequest } from '../../runtime/guards/request-checks.js'
import { reportOutages } from '../../runtime/waiting-notice.js'
import { explainSilentWatch } from './hints.js'
import type { EventFilter } from './rows.js'
import {
  followWatch,
  parseWatchOptions,
  type RunWatch,
  type WatchEnvironment,
  type WatchOptions,
  WatchRangeError,
} from './single-watch.js'

/** The flags of the command line that apply to all watches. The output format reads them. */
const sessionFlags = ['interactive', 'decode', 'encryption-provider-config', 'show-managed-fields']

export interface InteractiveOptions {
  environment: WatchEnvironment
  /** The names of the flags on the command line. */
  explicitFlags: ReadonlySet<string>
  /** Whether the command line has a key or a command. */
  hasArgs: boolean
  command: DefinedCommand
  matches?: EventFilter | undefined
}

export async function runInteractiveWatch(
  ctx: CommandContext,
  { environment, explicitFlags, hasArgs, command, matches }: InteractiveOptions,
) {
  const allFlags = collectFlags(command.declareArgs)
  // An input line rejects all other flags as unknown.
  const lineFlags = [...(command.origin?.flags ?? []), 'range']
  // etcdctl silently ignores its own flags and the arguments of the command line.
  if (!ctx.isDropIn) {
    const advice = '; add it to each "watch" line of the input instead'
    if (hasArgs) throw new UsageError(`an argument has no effect with --interactive${advice}`)
    const ignored = allFlags.find(
      ({ name }) => explicitFlags.has(name) && !sessionFlags.includes(name),
    )?.name
    if (ignored !== undefined) {
      const remedy = lineFlags.includes(ignored) ? advice : '; remove one of them'
      throw new UsageError(`--${ignored} has no effect with --interactive${remedy}`)
    }
  }
  const connection = await ctx.connect()
  using _outages = reportOutages(ctx, connection)
  const sessionEnd = new AbortController()
  const signal = new LinkedAbortController(ctx.signal, sessionEnd.signal).signal
  const watches = new Set<Watch>()
  const watchTasks: Promise<void>[] = []
  // If the command that runs for an event fails, `failed` rejects, which ends all watches
  // immediately.
  let fail: (reason: unknown) => void = () => {}
  const failed = new Promise<never>((_resolve, reject) => {
    fail = reject
  })
  failed.catch(() => {})

  /**
   * Starts a watch and resolves on its first response. The caller waits for that response before it
   * reads the next line, because a `progress` request has no effect on a watch that is not
   * established yet.
   */
  const startWatch = (options: WatchOptions): Promise<void> => {
    const watch = connection.watch(options.createRequest, { signal, decodesLate: true })
    watches.add(watch)
    return new Promise((resolve) => {
      // The watches print in turn, so each passes only one response at a time.
      const runWatch: RunWatch = async (print) => {
        for await (const response of watch) await print(response)
      }
      const task = followWatch(ctx, runWatch, {
        ...options,
        matches,
        onResponse(response) {
          explainSilentWatch(ctx, options.createRequest, response)
          resolve()
        },
      })
        .then(() => undefined, fail)
        .finally(() => {
          watches.delete(watch)
          resolve()
        })
      watchTasks.push(task)
    })
  }

  const flags = allFlags.filter(({ name }) => lineFlags.includes(name))
  if (ctx.isInteractive && ctx.audience.gets('hint'))
    ctx.hint('reading requests such as `watch KEY`, one on each line, until Ctrl-C')
  try {
    for await (const line of untilFailure(readLines(ctx.input.stream()), failed)) {
      const request = parseRequestLine(line, { flags, environment, warning: ctx.warning })
      if (request.kind === 'problem') ctx.writeStderr(`${request.text}\n`)
      else if (request.kind === 'progress') {
        for (const watch of watches) await watch.requestProgress()
      } else {
        await checkRequest(ctx, { name: 'watch', command }, request.parsed)
        await Promise.race([startWatch(request.watch), failed])
      }
    }
    if (ctx.signal.aborted) return
    throw new CommandError('error reading watch request line: EOF', { code: 'invalidInput' })
  } finally {
    sessionEnd.abort()
    await Promise.all(watchTasks)
  }
}

type InteractiveRequest =
  | { kind: 'watch'; watch: WatchOptions; parsed: ParsedArgs }
  | { kind: 'progress' }
  /** An invalid line, which is reported without ending the session. */
  | { kind: 'problem'; text: string }

interface ParseOptions {
  flags: readonly Flag[]
  environment: WatchEnvironment
  warning(text: string): void
}

function parseRequestLine(
  line: string,
  { flags, environment, warning }: ParseOptions,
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
    const parsed = parseCommandLine(rest, flags)
    const { values } = parsed
    if (values.interactive) warning('--interactive is ignored: watch is already interactive')
    return { kind: 'watch', watch: parseWatchOptions(values, parsed, environment), parsed }
  } catch (error) {
    if (error instanceof WatchRangeError) return invalid(error.message)
    // Rethrow without the usage text that accompanies an invalid flag on the command line.
    if (error instanceof ParseError) throw new UsageError(error.message)
    throw error
  }
}

function tokenizeLine(line: string): string[] {
  try {
    return tokenize(line)
  } catch (error) {
    if (!(error instanceof SyntaxProblem)) throw error
    throw new CommandError(error.message, { code: 'invalidInput', cause: error })
  }
}

/** Yields `items` until `failure` rejects, then throws its error. */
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
