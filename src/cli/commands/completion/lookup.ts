// This module looks up contexts, keys, leases and members for shell completion. It uses the cluster
// that the flags typed so far select, and never prompts for a password or runs a password command.

import { type Connection, type ConnectOptions, connect } from '../../../connection/connect.js'
import type { CallOptions } from '../../../connection/contracts/calls.js'
import {
  type FindSubdirectory,
  ListingPlanner,
} from '../../../data/keyspace/listing/listing-planner.js'
import type { FirstKeys } from '../../../data/keyspace/sources/source.js'
import type { RangeResponse } from '../../../protocol/etcd/gen/rpc.js'
import { hexId } from '../../../protocol/etcd/ids.js'
import { prefixEnd } from '../../../protocol/etcd/key-order.js'
import { type KeyRange, prefixRange } from '../../../protocol/etcd/key-range.js'
import { argToBytes, bytesToArg, type CommandContext, type Environment } from '../../command.js'
import { parseGoDurationMs } from '../../command-line/arguments/flag-values.js'
import { parseCommandLine } from '../../command-line/arguments/parse.js'
import { locateContextsFile } from '../../command-line/flags/contexts-location.js'
import { resolveSettings } from '../../command-line/flags/settings.js'
import type { ResolvedCommand } from '../../command-line/resolve-command.js'
import {
  type Candidate,
  type CandidateLookup,
  canOffer,
} from '../../help/completion/completion-candidates.js'
import { zeroPaddedId } from '../../output/text/numbers.js'
import { resolveConnectOptions } from '../../runtime/cluster/connect-options.js'
import { contextConnectOptions } from '../../runtime/command-run/other-cluster.js'
import { loadCurrentContext } from '../../runtime/contexts/current.js'
import { readContexts } from '../../runtime/contexts/file.js'

/** The default timeout of the login and of each request. A distant cluster needs most of it. */
const timeoutMsDefault = 1000

/** The interval at which a lookup checks whether all endpoints have refused the connection. */
const refusalCheckMs = 10

/**
 * Returns the lookup timeout from TSCTL_COMPLETION, which is a duration or `off`. For `off` it
 * returns 0, which disables lookups in the cluster.
 */
function lookupTimeoutMs({ TSCTL_COMPLETION: setting }: Environment): number {
  if (setting === 'off') return 0
  return setting ? parseGoDurationMs(setting) : timeoutMsDefault
}

interface LookupRequest {
  /** The text that has been typed of the value. */
  readonly partial: string
  readonly resolved: ResolvedCommand
}

export async function lookUpCandidates(
  ctx: CommandContext,
  kind: CandidateLookup,
  request: LookupRequest,
): Promise<readonly Candidate[]> {
  if (kind === 'contexts') {
    const { names } = await readContexts(locateContextsFile(ctx.env))
    return names.map((value) => ({ value }))
  }
  const timeoutMs = lookupTimeoutMs(ctx.env)
  if (timeoutMs === 0) return []
  const { clock, random, env, lookup } = ctx
  const options = await resolveWithoutPrompt(ctx, request.resolved)
  const refusal = new AbortController()
  const deps = { clock, random, env, lookup, signal: refusal.signal, logsInLazily: true }
  const connection = await connect(options, deps)
  // A call would wait for a server to appear, and the shell would not respond until its deadline.
  const timer = clock.every(refusalCheckMs, () => {
    const error = connection.lastConnectError
    const failedCount = error instanceof AggregateError ? error.errors.length : error ? 1 : 0
    if (failedCount >= options.endpoints.length) refusal.abort()
  })
  try {
    const call = { deadlineMs: timeoutMs }
    await connection.login(call)
    if (kind === 'keys') return await lookUpKeys(connection, request, call)
    if (kind === 'leases') {
      const { leases } = await connection.lease.leaseLeases(call)
      const ids = leases.map(({ ID }) => ID)
      return completeLeaseId(request.partial, ids).map((value) => ({ value }))
    }
    const { members } = await connection.cluster.memberList({ linearizable: false }, call)
    return members.map(({ name, ID }) => ({ value: name || hexId(ID) }))
  } finally {
    timer.cancel()
    await connection.close()
  }
}

async function lookUpKeys({ kv }: Connection, request: LookupRequest, call: CallOptions) {
  const fetchFirstKeys: FetchFirstKeys = async (ranges, max) => {
    const limits = { keys_only: true, limit: String(max), serializable: true }
    const [first = {}, ...others] = ranges.map((range) => ({ ...range, ...limits }))
    if (others.length === 0) return [toFirstKeys(await kv.range(first, call))]
    const success = [first, ...others].map((range) => ({ request_range: range }))
    const { responses } = await kv.txn({ success }, call)
    return responses.map(({ response_range: range }) => toFirstKeys(range))
  }
  const names = await completeKey(argToBytes(request.partial), fetchFirstKeys, (name) =>
    canOffer(bytesToArg(name)),
  )
  return names.map((name) => ({ value: bytesToArg(name) }))
}

const toFirstKeys = (response: RangeResponse | undefined): FirstKeys => ({
  keys: response?.kvs.map(({ key }) => key) ?? [],
  hasMore: response?.more ?? false,
})

async function resolveWithoutPrompt(
  { env, program }: CommandContext,
  { remainingArgs, flags }: ResolvedCommand,
): Promise<ConnectOptions> {
  const parsed = parseCommandLine(remainingArgs, flags)
  const context = await loadCurrentContext({ parsed, env, program })
  const settings = resolveSettings({ parsed, env }, context)
  // An empty password makes the connection skip authentication instead of prompting.
  const deps = {
    password: async () => '',
    resolveSrv: async () => [],
    warning: () => undefined,
    mistake: () => undefined,
  }
  return context === undefined
    ? resolveConnectOptions(settings.options, deps)
    : contextConnectOptions({ ...settings, passwordCommand: undefined }, { ...deps, env })
}

/** Fetches up to `max` keys from the start of each range. */
type FetchFirstKeys = (ranges: readonly KeyRange[], max: number) => Promise<readonly FirstKeys[]>

/** More candidates than this are not useful in a shell. */
const candidatesMax = 100

/** Returns the matching IDs as `lease list` prints them, or else without their leading zeros. */
export function completeLeaseId(partial: string, ids: readonly string[]): string[] {
  const matches = ids
    .flatMap((id) => [zeroPaddedId(id), hexId(id)].find((it) => it.startsWith(partial)) ?? [])
    .sort()
  // The last match keeps the common prefix of a truncated list as short as that of all matches.
  return matches.filter((_, index) => index < candidatesMax || index === matches.length - 1)
}

const separator = '/'.charCodeAt(0)

/**
 * Returns the completions of a partial key, up to the next separator:
 *
 *     partial key   completions
 *     /ap           /app/              (not the million keys under it)
 *     /app/m        /app/mode  /app/more/
 *
 * `ListingPlanner` skips over prefixes with many keys and probes several ranges at once, so a
 * completion takes only a few small requests to one member, however many keys there are.
 *
 * A shell inserts the common prefix of its candidates. A list that is cut at `candidatesMax`
 * therefore also gets a later name, so that it shares no more than all keys do.
 */
export async function completeKey(
  partial: Buffer,
  fetchFirstKeys: FetchFirstKeys,
  canOfferName: (name: Buffer) => boolean = () => true,
): Promise<Buffer[]> {
  const names: Buffer[] = []
  const findSubdirectory: FindSubdirectory = (key) => {
    const nameTo = key.indexOf(separator, partial.length)
    return nameTo < 0 ? undefined : { path: key.subarray(0, nameTo + 1), nameEnd: nameTo }
  }
  const nameOf = (key: Buffer): Buffer => findSubdirectory(key)?.path ?? key
  const planner = new ListingPlanner(prefixRange(partial), {
    findSubdirectory,
    canSplit: true,
  })
  while (names.length < candidatesMax) {
    const query = planner.nextQuery()
    if (query === undefined) break
    const isRead = 'read' in query
    const results = await (isRead
      ? fetchFirstKeys([query.read], readKeysMax)
      : fetchFirstKeys(query.ranges, query.keysMax))
    for (const key of planner.addResults(results)) {
      const name = nameOf(key)
      if (names.at(-1)?.equals(name) !== true) names.push(name)
    }
  }
  if (names.length < candidatesMax) return names.filter(canOfferName)
  const listed = names.slice(0, candidatesMax)
  const key = await findDivergingKey(
    { partial, listedPrefix: commonPrefix(listed) },
    fetchFirstKeys,
  )
  const all = key === undefined ? listed : [...listed, nameOf(key)]
  const offered = all.filter(canOfferName)
  // If only a name that cannot be offered ends the common prefix, that prefix takes its place.
  let shared = commonPrefix(all)
  if (offered.length === 0 || commonPrefix(offered).equals(shared)) return offered
  while (shared.length > partial.length && !canOfferName(shared)) shared = shared.subarray(0, -1)
  return [...offered, shared]
}

/**
 * Returns the key under `partial` that shares the least with `listedPrefix`, which the first keys
 * have, or undefined if all keys have that prefix. This is a binary search on the shared length,
 * because etcd would load and sort all keys of the range to return the last one.
 */
async function findDivergingKey(
  { partial, listedPrefix }: { partial: Buffer; listedPrefix: Buffer },
  fetchFirstKeys: FetchFirstKeys,
): Promise<Buffer | undefined> {
  const { range_end: end } = prefixRange(partial)
  let divergingKey: Buffer | undefined
  let sharedMin = partial.length
  let sharedMax = listedPrefix.length
  while (sharedMin < sharedMax) {
    const length = Math.ceil((sharedMin + sharedMax) / 2)
    const from = prefixEnd(listedPrefix.subarray(0, length))
    // Nothing follows a prefix that has only 0xff bytes after `partial`.
    const [result] = from.equals(end)
      ? []
      : await fetchFirstKeys([{ key: from, range_end: end }], 1)
    const key = result?.keys[0]
    if (key === undefined) sharedMin = length
    else {
      divergingKey = key
      sharedMax = commonPrefix([listedPrefix, key]).length
    }
  }
  return divergingKey
}

function commonPrefix([first = Buffer.alloc(0), ...others]: readonly Buffer[]): Buffer {
  const length = first.findIndex((byte, at) => others.some((other) => other[at] !== byte))
  return length < 0 ? first : first.subarray(0, length)
}

/** The key limit when reading a range that may be small enough to fetch whole. */
const readKeysMax = 64
