// memory.ts: a watch that remembers: it begins with what is there (--initial), goes on behind what
// was handled in an earlier run (--state), and ends by itself (--count, --timeout).
//
// Whoever reads the answers asks for the next one when the last is handled: printed, and its
// command has ended. Only then is its revision written down. A process that is killed in between
// handles that one answer again, and never misses one.

import type { Connection, WatchCreate } from '../../../connection/connect.js'
import { clusterSource } from '../../../data/keyspace/cluster.js'
import type { Source } from '../../../data/keyspace/source.js'
import { type Event, Event_EventType } from '../../../protocol/etcd/gen/kv.js'
import { WatchCreateRequest_FilterType, WatchResponse } from '../../../protocol/etcd/gen/rpc.js'
import type { Pair } from '../../../protocol/etcd/pair.js'
import { EtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { type CommandContext, CommandError } from '../../framework/context.js'

/** An answer, and how far the watch is when so many of its events were handled. */
interface Step {
  answer: WatchResponse
  /** Undefined: it does not say. */
  handled(count: number, before: Handled): Handled | undefined
}

export interface Remembering {
  initial: boolean
  /** The file with the last revision that was handled. */
  state: string | undefined
  only: 'put' | 'delete' | undefined
  /** End after so many events. */
  count: number | undefined
  timeoutMs: number | undefined
}

export async function* rememberingWatch(
  ctx: CommandContext,
  { connection, create }: { connection: Connection; create: WatchCreate },
  options: Remembering,
): AsyncGenerator<WatchResponse, void, undefined> {
  const { only, state, count, timeoutMs } = options
  const over = new AbortController()
  const timer = timeoutMs === undefined ? undefined : ctx.clock.after(timeoutMs, () => over.abort())
  const signal = AbortSignal.any([ctx.signal, over.signal])
  let left = count ?? Number.POSITIVE_INFINITY
  try {
    const handled = state === undefined ? undefined : await readState(ctx, state)
    const steps = stepsFrom(ctx, { connection, create, handled, signal }, options)
    let before = handled ?? { revision: 0n, more: 0 }
    for await (const { answer, handled: handledWith } of steps) {
      const events = answer.events.slice(0, left)
      left -= events.length
      const isProgress = create.progress_notify === true && answer.watch_id !== ownId.reached
      const isShown = events.length > 0 || answer.canceled || isProgress
      if (isShown) yield { ...answer, events }
      const now = handledWith(events.length, before)
      if (state !== undefined && now !== undefined) await writeState(ctx, state, now)
      before = now ?? before
      if (left === 0) return
    }
  } finally {
    timer?.cancel()
  }
  if (over.signal.aborted && count !== undefined) {
    const what = only === undefined ? 'changes' : only === 'put' ? 'puts' : 'deletions'
    throw new CommandError(`only ${count - left} of ${count} ${what} came`, { exitCode: 7 })
  }
}

interface Start {
  connection: Connection
  create: WatchCreate
  /** In an earlier run. */
  handled: Handled | undefined
  signal: AbortSignal
}

async function* stepsFrom(
  ctx: CommandContext,
  start: Start,
  { initial, only, state }: Remembering,
): AsyncGenerator<Step, void, undefined> {
  const request: WatchCreate = {
    ...start.create,
    // Without them a quiet watch would fall behind what the server has compacted.
    progress_notify: start.create.progress_notify === true || state !== undefined,
    ...(only !== undefined && { filters: [filters[only]] }),
  }
  const { connection, signal, handled } = start
  if (handled === undefined && !initial) {
    for await (const answer of connection.watch(request, { signal })) {
      yield stepOf(answer)
      // "Now" is the revision at which the watch was created: whatever comes later is an event.
      if (answer.created) yield stepOf(reached(answer.header?.revision))
    }
    return
  }
  let place = handled ?? { revision: 0n, more: 0, list: { since: 0n, after: undefined } }
  while (true) {
    if (place.list !== undefined) {
      const revision = only === 'delete' ? await now(ctx, start) : yield* listed(ctx, start, place)
      yield stepOf(reached(String(revision)))
      place = { revision: BigInt(revision), more: 0 }
    }
    const lost = yield* continued(ctx, { ...start, create: request, handled: place })
    if (lost === undefined) return
    if (!initial) {
      const problem = `${lost.what}; with --initial the watch continues anyway`
      throw new CommandError(problem, { exitCode: 1 })
    }
    ctx.warn(`${lost.what}: deletions since are not known\n`)
    const since = lost.isRestored ? 0n : place.revision
    place = { revision: 0n, more: 0, list: { since, after: undefined } }
  }
}

/** Why a watch cannot go on where it was. */
interface Lost {
  what: string
  /** Keys may have older values again: what was changed since is not all that is new. */
  isRestored: boolean
}

/** Goes on behind what was handled. Returns why it cannot; undefined: the watch has ended. */
async function* continued(
  ctx: CommandContext,
  start: Start & { handled: Handled },
): AsyncGenerator<Step, Lost | undefined, undefined> {
  const { connection, create, handled, signal } = start
  const { revision } = handled
  const from = String(revision + 1n)
  const newest = await now(ctx, start)
  if (newest < revision) {
    const what = `the cluster was restored: it is at revision ${newest}, before ${revision}`
    return { what, isRestored: true }
  }
  let skipped = handled.more
  for await (const answer of connection.watch({ ...create, start_revision: from }, { signal })) {
    if (answer.canceled && answer.compact_revision !== '0') {
      const what = `changes after revision ${revision} were compacted`
      return { what, isRestored: await wasRestored(ctx, start) }
    }
    const known = answer.events.slice(0, skipped).filter((event) => revisionOf(event) === from)
    skipped -= answer.events.length > 0 ? skipped : 0
    const events = answer.events.slice(known.length)
    // The answer's own revision may be ahead of events that are still to come.
    yield stepOf(known.length > 0 && events.length === 0 ? reached(from) : { ...answer, events })
  }
  return undefined
}

/**
 * Each revision takes an entry of the log, so a revision above the log's index comes from a backup,
 * as after a restore with --bump-revision.
 */
async function wasRestored(ctx: CommandContext, { connection, signal }: Start): Promise<boolean> {
  const call = { deadlineMs: ctx.globals.commandTimeoutMs, signal }
  const { header, raftIndex } = await connection.maintenance.status(call)
  return BigInt(header?.revision ?? '0') > BigInt(raftIndex) + 1n
}

/** What is there, as puts, from a place in the list on. Returns the revision that it is of. */
async function* listed(
  ctx: CommandContext,
  start: Start,
  { revision: of, list }: Handled,
): AsyncGenerator<Step, number, undefined> {
  const { since = 0n, after } = list ?? {}
  const { key, range_end: end = Buffer.alloc(0) } = start.create
  const source = sourceAt(ctx, start, after === undefined ? undefined : Number(of))
  const rest = after === undefined ? key : Buffer.concat([after, Buffer.of(0)])
  try {
    // Settles the revision by keys that the user may read.
    await source.counts([{ key, range_end: end }])
    const revision = await source.revision()
    const stepFor = (events: readonly Event[], isLast: boolean): Step => ({
      answer: WatchResponse.fromPartial({ watch_id: ownId.initial, events: [...events] }),
      // They are not in the order of their revisions: the place is that of the key.
      handled(count) {
        const all = { revision: BigInt(revision), more: 0 }
        const last = events[count - 1]?.kv?.key
        if (last === undefined) return undefined
        return isLast && count === events.length ? all : { ...all, list: { since, after: last } }
      },
    })
    let held: readonly Event[] = []
    // Behind the only key there is nothing.
    const ranges = after !== undefined && end.length === 0 ? [] : [{ key: rest, range_end: end }]
    for (const range of ranges) {
      for await (const pairs of source.pairs(range, { detail: 'values' })) {
        const events = pairs.filter((pair) => BigInt(pair.modRevision) > since).map(putOf)
        if (events.length === 0) continue
        if (held.length > 0) yield stepFor(held, false)
        held = events
      }
    }
    if (held.length > 0) yield stepFor(held, true)
    return revision
  } catch (error) {
    const { cause } = error as { cause?: unknown }
    const code = cause instanceof EtcdError ? cause.code : undefined
    // After a restore the cluster may be behind the revision.
    const isBehind = code === 'futureRevision'
    if (after === undefined || !(isBehind || code === 'compacted')) throw error
    const why = isBehind ? 'does not exist any more' : 'was compacted'
    ctx.warn(`revision ${of} ${why}: starts again with all existing keys\n`)
    const list = { since: isBehind ? 0n : since, after: undefined }
    return yield* listed(ctx, start, { revision: 0n, more: 0, list })
  }
}

async function now(ctx: CommandContext, start: Start): Promise<number> {
  const { key, range_end: end = Buffer.alloc(0) } = start.create
  const source = sourceAt(ctx, start, undefined)
  await source.counts([{ key, range_end: end }])
  return source.revision()
}

function sourceAt(ctx: CommandContext, start: Start, revision: number | undefined): Source {
  const { connection, signal } = start
  const call = { deadlineMs: ctx.globals.commandTimeoutMs, signal }
  return clusterSource({ connection, clock: ctx.clock, call }, { name: 'the cluster', revision })
}

function putOf({ key, value, createRevision, modRevision, version, lease }: Pair): Event {
  const revisions = { create_revision: String(createRevision), mod_revision: String(modRevision) }
  const kv = { key, value, ...revisions, version: String(version), lease: String(lease) }
  return { type: Event_EventType.PUT, kv, prev_kv: undefined }
}

const stepOf = (answer: WatchResponse): Step => ({
  answer,
  handled: (count, before) => handledWith(answer, count, before),
})

const filters = {
  put: WatchCreateRequest_FilterType.NODELETE,
  delete: WatchCreateRequest_FilterType.NOPUT,
} as const

/** Of answers that no server gives: what was there first, and how far everything is handled. */
const ownId = { initial: '-2', reached: '-3' } as const

const reached = (revision = '0'): WatchResponse =>
  WatchResponse.fromPartial({ watch_id: ownId.reached, header: { revision } })

const revisionOf = ({ kv }: Event): string => kv?.mod_revision ?? '0'

/** How far the watch is with the first `count` events of an answer of the server. */
function handledWith(answer: WatchResponse, count: number, before: Handled): Handled | undefined {
  const { events, created, canceled, watch_id: id, header } = answer
  if (canceled) return undefined
  const last = events[count - 1]
  if (last === undefined) {
    // The answer to a progress request (-1) may overtake events of old servers.
    const isNow = !created && id !== '-1' && events.length === 0
    return isNow && header !== undefined
      ? { revision: BigInt(header.revision), more: 0 }
      : undefined
  }
  const revision = BigInt(revisionOf(last))
  const next = events[count]
  if (next === undefined || revisionOf(next) !== revisionOf(last)) return { revision, more: 0 }
  const same = events.slice(0, count).filter((event) => revisionOf(event) === revisionOf(last))
  const earlier = before.revision === revision - 1n ? before.more : 0
  return { revision: revision - 1n, more: earlier + same.length }
}

/** How far a watch is. */
interface Handled {
  /** Everything up to this revision, unless there is a list. */
  revision: bigint
  /** Of the next revision so many events: --count may end a run between keys of a transaction. */
  more: number
  /** Of what was there at the revision, the keys up to this one. */
  list?: ListPosition | undefined
}

interface ListPosition {
  /** Only keys that were changed after this revision are in the list; 0n: all. */
  since: bigint
  /** Undefined: none yet. */
  after: Buffer | undefined
}

/**
 * `1835`; `1835+2` where two events of the next revision were handled, too; `1835/1700/a2V5` in the
 * list of keys of revision 1835 that were changed after 1700, behind this key in base64.
 */
async function readState(ctx: CommandContext, file: string): Promise<Handled | undefined> {
  if (!(await ctx.files.exists(file))) return undefined
  const text = (await ctx.files.readFile(file)).toString().trim()
  const [, revision, more = '0', since, key = ''] =
    /^(\d{1,19})(?:\+(\d{1,9})|\/(\d{1,19})\/([\w+/]+=*))?$/.exec(text) ?? []
  if (revision !== undefined) {
    const after = Buffer.from(key, 'base64')
    const list = since === undefined ? undefined : { since: BigInt(since), after }
    return { revision: BigInt(revision), more: Number(more), list }
  }
  throw new CommandError(`${file} has no revision; was it written by \`watch --state\`?`, {
    exitCode: 1,
  })
}

/** Persisted format: the contents of a `--state` file, which readState() describes. */
function stateText({ revision, more, list }: Handled): string {
  if (list?.after !== undefined) return `${revision}/${list.since}/${list.after.toString('base64')}`
  return more > 0 ? `${revision}+${more}` : String(revision)
}

/** Beside it and renamed, so that a kill leaves the old or the new one. */
async function writeState(
  { files }: Pick<CommandContext, 'files'>,
  file: string,
  handled: Handled,
): Promise<void> {
  const next = `${file}.next`
  await files.remove(next)
  const handle = await files.open(next, 'create')
  try {
    await handle.write([Buffer.from(`${stateText(handled)}\n`)], 0)
  } finally {
    await handle.close()
  }
  await files.rename(next, file)
}
