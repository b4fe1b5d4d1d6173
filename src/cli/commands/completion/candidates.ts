// typed.ts: what the scripts of the shells ask while a person types. For keys and members the words
// so far say which cluster it is about. It answers at once or with nothing, and never opens a
// question: not for a password, and not by the command that prints one.

import { type Connection, connect } from '../../../connection/connect.js'
import { type KeyRange, prefixRange } from '../../../connection/key-range.js'
import { type FindSubdirectory, ListingPlanner } from '../../../data/keyspace/listing-planner.js'
import type { FirstKeys } from '../../../data/keyspace/source.js'
import type { RangeResponse } from '../../../protocol/etcd/gen/rpc.js'
import { argToBytes, type CommandContext, type Environment } from '../../framework/command.js'
import {
  type Candidate,
  type CandidateLookup,
  completionsFor,
} from '../../framework/completion-candidates.js'
import { resolveConnectOptions } from '../../framework/connect-options.js'
import { loadCurrentContext } from '../../framework/contexts/current.js'
import { readContexts } from '../../framework/contexts/file.js'
import { locateContextsFile } from '../../framework/contexts/location.js'
import { parseGoDurationMs } from '../../framework/flag-values.js'
import { contextConnectOptions } from '../../framework/other-cluster.js'
import { parseCommandLine } from '../../framework/parse.js'
import type { CommandEntry, ResolvedCommand } from '../../framework/resolve-command.js'
import { resolveSettings } from '../../framework/settings.js'

/** With the start of the process, a person takes no notice. */
const timeoutMsDefault = 80

/** TSCTL_COMPLETION is `off`, or how long the cluster may take. */
function lookupTimeoutMs({ TSCTL_COMPLETION: setting }: Environment): number {
  if (setting === 'off') return 0
  return setting ? parseGoDurationMs(setting) : timeoutMsDefault
}

/** Names that a shell takes as they are. Others would have to be quoted by the rules of each. */
const shellSafePattern = /^[\w./@%+,-]+$/

/**
 * The words are as typed, with quotes that the shell has not read yet. The last one may end with an
 * asterisk: see completion-scripts.ts.
 */
export async function printCandidates(
  ctx: CommandContext,
  table: readonly CommandEntry[],
  args: readonly string[],
): Promise<void> {
  try {
    const line = rejoinArgs(args).map((word) => word.replace(/['"]/g, ''))
    line.push((line.pop() ?? '').replace(/\*$/, ''))
    const { flagPrefix, candidates, resolved } = await completionsFor(line, table, ctx.program)
    const partial = (line.at(-1) ?? '').slice(flagPrefix.length)
    const matches =
      typeof candidates === 'string'
        ? await lookUpCandidates(ctx, candidates, { typed: partial, found: resolved })
        : candidates
    const lines = matches
      .filter(({ value }) => value.startsWith(partial) && shellSafePattern.test(value))
      .map(
        ({ value, description }) =>
          `${flagPrefix}${value}${description === undefined ? '' : `\t${description}`}\n`,
      )
    await ctx.write(lines.join('') + (candidates === 'sources' ? '*\n' : ''))
  } catch {
    // Whatever it is, nobody has asked to hear of it.
  }
}

/** `--color=a` is three words for bash. */
function rejoinArgs(args: readonly string[]): string[] {
  const joinedArgs: string[] = []
  for (const [index, arg] of args.entries()) {
    const isContinuation = /^[=:]$/.test(arg) || /^[=:]$/.test(args[index - 1] ?? '')
    joinedArgs.push(isContinuation ? `${joinedArgs.pop() ?? ''}${arg}` : arg)
  }
  return joinedArgs
}

async function lookUpCandidates(
  ctx: CommandContext,
  kind: CandidateLookup,
  { typed: partial, found }: { typed: string; found: ResolvedCommand },
): Promise<readonly Candidate[]> {
  if (kind === 'contexts' || kind === 'sources') {
    const { names } = await readContexts(locateContextsFile(ctx.env))
    return names.map((word) => ({ value: word }))
  }
  const timeoutMs = lookupTimeoutMs(ctx.env)
  if (timeoutMs === 0) return []
  const timeout = new AbortController()
  ctx.clock.after(timeoutMs, () => timeout.abort())
  const { kv, cluster } = await connectWithoutPrompt(ctx, found, {
    limitMs: timeoutMs,
    signal: timeout.signal,
  })
  if (kind === 'members') {
    const { members } = await cluster.memberList({ linearizable: false })
    return members.map(({ name, ID }) => ({ value: name || BigInt(ID).toString(16) }))
  }
  const names = await completeKey(argToBytes(partial), async (ranges, max) => {
    const limits = { keys_only: true, limit: String(max), serializable: true }
    const [first = {}, ...others] = ranges.map((range) => ({ ...range, ...limits }))
    if (others.length === 0) return [toFirstKeys(await kv.range(first))]
    const success = [first, ...others].map((range) => ({ request_range: range }))
    const { responses } = await kv.txn({ success })
    return responses.map(({ response_range: range }) => toFirstKeys(range))
  })
  return names.map((name) => ({ value: String(name) }))
}

const toFirstKeys = (response: RangeResponse | undefined): FirstKeys => ({
  keys: response?.kvs.map(({ key }) => key) ?? [],
  hasMore: response?.more ?? false,
})

async function connectWithoutPrompt(
  { env, program, clock, random, lookup }: CommandContext,
  { remainingArgs, flags }: ResolvedCommand,
  { limitMs: timeoutMs, signal }: { limitMs: number; signal: AbortSignal },
): Promise<Connection> {
  const parsed = parseCommandLine(remainingArgs, flags)
  const context = (await loadCurrentContext({ parsed, env, program }))()
  const settings = resolveSettings({ parsed, env }, context)
  // Nobody without a password logs in.
  const deps = { password: async () => '', resolveSrv: async () => [], warn: () => undefined }
  const options =
    context === undefined
      ? await resolveConnectOptions(settings.options, deps)
      : await contextConnectOptions({ ...settings, passwordCommand: undefined }, { ...deps, env })
  return connect({ ...options, dialTimeoutMs: timeoutMs }, { clock, random, env, lookup, signal })
}

/** What each range begins with: at most so many keys. */
type FetchFirstKeys = (ranges: readonly KeyRange[], max: number) => Promise<readonly FirstKeys[]>

/** A person reads no more. */
const candidatesMax = 100

const separator = '/'.charCodeAt(0)

/**
 * What a key that is being typed may go on with, up to the next separator:
 *
 *     /ap        /app/              (not the million keys below it)
 *     /app/m     /app/mode  /app/more/
 *
 * Names that have many keys are jumped over, and looked for many at a time: see name-search.ts. So
 * the answer takes a few small questions to one member, however much there is below.
 */
export async function completeKey(
  partial: Buffer,
  fetchFirstKeys: FetchFirstKeys,
): Promise<Buffer[]> {
  const names: Buffer[] = []
  const nameOf: FindSubdirectory = (key) => {
    const nameTo = key.indexOf(separator, partial.length)
    return nameTo < 0 ? undefined : { path: key.subarray(0, nameTo + 1), nameEnd: nameTo }
  }
  const search = new ListingPlanner(prefixRange(partial), {
    findSubdirectory: nameOf,
    canSplit: true,
  })
  while (names.length < candidatesMax) {
    const query = search.next()
    if (query === undefined) break
    const isRead = 'read' in query
    const results = await (isRead
      ? fetchFirstKeys([query.read], readKeysMax)
      : fetchFirstKeys(query.ranges, query.keysMax))
    for (const key of search.addResults(results)) {
      const name = nameOf(key)?.path ?? key
      if (names.at(-1)?.equals(name) !== true) names.push(name)
    }
  }
  return names.slice(0, candidatesMax)
}

/** Keys of a range that may be all there is. */
const readKeysMax = 64
