// A `SourceSession` implements the UI protocol (`Methods` and `StreamMethods`) for one source,
// which is a cluster, a snapshot file, a data directory or a backup. The web UI (`tsctl ui`) and
// the terminal UI (`tsctl browse`) both render its results; this module knows nothing about their
// presentation.

import assert from 'node:assert'
import { isPermissionDenied } from '../../../../connection/auth/login.js'
import type { Source } from '../../../../data/keyspace/sources/source.js'
import type { SourceSpec } from '../../../../data/keyspace/sources/source-spec.js'
import { causeChain, hasErrorCode } from '../../../../platform/operating-error.js'
import type { Clock } from '../../../../platform/time/clock.js'
import { prefixRange } from '../../../../protocol/etcd/key-range.js'
import type { KeyValueView } from '../../../../protocol/etcd/key-value-view.js'
import { EtcdError } from '../../../../protocol/etcd/rpc-errors.js'
import type { CommandContext } from '../../../command.js'
import { argToBytes } from '../../../command-line/arguments/argument.js'
import { currentClusterOf } from '../../../runtime/sources/sources.js'
import { formatSuggestedCommand, localShell } from '../../../runtime/suggested/suggested-command.js'
import { type ClusterDeps, createClusterHandlers } from '../cluster/handlers.js'
import { createEditingHandlers, type EditingDeps } from '../editing/handlers.js'
import { findAdjacentChange } from '../history/adjacent-change.js'
import { countChangesBelow } from '../history/change-counts.js'
import { listDeletedKeys } from '../history/deleted-rows.js'
import { hasDeletedKeys } from '../history/deleted-view.js'
import { findRecentChanges } from '../history/recent-changes.js'
import { TimelineLoader } from '../history/timeline-loader.js'
import { listEntries, listSubdirectories } from '../keys/directory-entries.js'
import { ignoreDenial, locatePath } from '../keys/locate.js'
import { listRows, streamChangedRows, toRow } from '../keys/rows.js'
import { searchKeys } from '../keys/search.js'
import {
  compareVersions,
  loadKeyHistory,
  loadRemainingTtl,
  loadValueDetails,
} from '../keys/value.js'
import type {
  ClusterMethods,
  DirectoryEntry,
  EditingMethods,
  Methods,
  Moment,
  PathLocation,
  RowPage,
  SessionInfo,
  SourceList,
  StreamMethods,
} from '../protocol.js'
import { ScreenError } from '../screen-error.js'
import type { Handlers } from './handler-types.js'
import { LiveFeed } from './live-feed.js'
import { findReadablePaths, findReadableRanges, singleKeyRange } from './readable-paths.js'
import { SourceCache } from './source-cache.js'

export interface SessionDeps extends ClusterDeps, EditingDeps {
  /** The command context. If the source is a cluster, the context targets that cluster. */
  readonly ctx: CommandContext
  /**
   * The file or directory to read, without a revision or time. If it is undefined, the source is
   * the cluster.
   */
  readonly file: (SourceSpec & { kind: 'path' }) | undefined
  /** The key or prefix to show first. */
  readonly path: string
  /** The moment (a revision or a time) to show first. */
  readonly at: Moment
  readonly version: string
  readonly canWrite: boolean
  /** Lists the other sources that the UI can switch to. */
  listSources(): Promise<SourceList>
}

export type MethodHandlers = Handlers<Methods>

/** One handler for each streaming method of the UI protocol. */
export type StreamHandlers = {
  readonly [S in keyof StreamMethods]: (
    params: StreamMethods[S]['params'],
    signal: AbortSignal,
  ) => AsyncIterable<StreamMethods[S]['result']>
}

export interface SourceSession {
  readonly methods: MethodHandlers
  readonly streams: StreamHandlers
  close(): Promise<void>
}

/**
 * The number of rows that `start` returns, which is more than most windows show. The rest is loaded
 * after the first render.
 */
const initialRowCount = 100

/**
 * Creates a session without waiting for the source, because a cluster that is unreachable now may
 * respond later.
 */
export function createSourceSession(deps: SessionDeps): SourceSession {
  const { ctx, file } = deps
  const isCluster = file === undefined
  const live = new LiveFeed(ctx.clock)
  const cluster = createClusterHandlers(withHealthRecorded(deps, live), {
    isCluster,
    openAt: (at) => cache.at(at),
  })
  const { hasNoQuorum } = cluster
  let readablePaths: DirectoryEntry[] | undefined
  const readablePath = (): string => readablePaths?.[0]?.path ?? deps.path
  const locate: Locator = (source, path) => locatePath(source, path, readablePaths)
  const refreshReadablePaths = async () => {
    // Roles cannot be read without a quorum.
    if (isCluster && !hasNoQuorum()) readablePaths = await findReadablePaths(ctx)
    return readablePaths
  }
  const reopen = async (): Promise<number> => {
    await refreshReadablePaths()
    await cache.clear()
    return (await cache.at(undefined)).revision()
  }
  const cache: SourceCache = new SourceCache({ ctx, spec: file, live, readablePath, hasNoQuorum })
  const folder = isCluster ? ctx.settings.context?.backupLocation : file.path
  const timeline = new TimelineLoader(ctx, { isCluster, folder, live, readablePath })
  let initialInfo: Promise<InitialInfo> | undefined
  const start = async (): Promise<SessionInfo> => {
    ctx.forgetFailedLogin()
    await cache.refreshIfChanged()
    const paths = await refreshReadablePaths()
    const isFirst = initialInfo === undefined
    const path = deps.path || readablePath()
    initialInfo ??= loadInitialInfo({ ...deps, path }, cache, locate).then(async (info) => {
      if (!isCluster) return info
      // The feed reports its failures to the UIs, so this promise never rejects.
      void live.watch({
        connection: await ctx.connect(),
        range: prefixRange(Buffer.alloc(0)),
        revision: info.revision,
        findReadableRanges: () => findReadableRanges(ctx),
        reopen,
      })
      return info
    })
    const info = await initialInfo.catch((error) => {
      initialInfo = undefined
      if (deps.path !== '' || !isPermissionDenied(error)) throw error
      const advice = 'start the command again with a readable prefix, such as /app/'
      throw new ScreenError(`this user may not read all keys; ${advice}`)
    })
    // The first call to `start` reuses the revision that `loadInitialInfo` has just read, because
    // the UI shows nothing until that call returns.
    const revision = isFirst ? info.revision : await (await cache.at(undefined)).revision()
    return { ...info, readablePaths: paths, revision, writes: await editing.writes({}) }
  }
  const editing: Handlers<EditingMethods> = createEditingHandlers(deps, {
    canWrite: deps.canWrite && isCluster,
    cache,
    start,
  })
  const keyMethods = withReopenRetry(cache, keyHandlers({ cache, timeline, live, locate }, deps))
  const fail = (error: unknown): Promise<never> => {
    live.recordFailure(error)
    return throwWithDiagnosis(error, ctx)
  }
  const keyStreams = keyStreamHandlers({ cache, clock: ctx.clock, fail }, keyMethods)
  return {
    methods: withFailureHandler(fail, {
      async start({ includeRows = false }) {
        const info = await start()
        const { prefix, key: near, at } = info
        const params = { prefix, near, after: undefined, at, max: initialRowCount }
        // A failure to read the rows is ignored. The UI then requests the rows separately, and that
        // request reports the error.
        const rows = includeRows && keyMethods.rows(params).catch(() => undefined)
        return { ...info, rows: (await rows) || undefined }
      },
      sources: () => deps.listSources(),
      ...keyMethods,
      async changedRows(params, signal = new AbortController().signal) {
        let page: RowPage | undefined
        for await (page of keyStreams.changes({ ...params, after: undefined }, signal)) {
          signal.throwIfAborted()
        }
        assert(page !== undefined, 'the stream of changes ends with a complete page')
        return page
      },
      ...cluster.methods,
      ...editing,
    }),
    streams: {
      ...keyStreams,
      async *live(_, signal) {
        // A page that has outlived its session in the pool reconnects without calling `start`.
        if (initialInfo === undefined) await start()
        yield* live.subscribe(signal)
      },
    },
    async close() {
      live.close()
      await cluster.close()
      await cache.clear()
    },
  }
}

/** Returns `deps` with a health poller that also passes each result to the live feed. */
const withHealthRecorded = (deps: SessionDeps, live: LiveFeed): SessionDeps => ({
  ...deps,
  createHealthPoller(ctx) {
    const poll = deps.createHealthPoller(ctx)
    return async () => {
      const health = await poll()
      live.recordHealth(health)
      return health
    }
  },
})

/** Returns the handlers of slow queries, which stream their results incrementally. */
function keyStreamHandlers(
  { cache, clock, fail }: { cache: SourceCache; clock: Clock; fail: FailureHandler },
  keyMethods: Pick<MethodHandlers, 'rows'>,
): Omit<StreamHandlers, 'live'> {
  return {
    async *find(params, signal) {
      try {
        yield* searchKeys(cache, params, { clock, signal })
      } catch (error) {
        await fail(error)
      }
    },
    async *changes(params) {
      try {
        // Reading one row first makes the cache switch to the backup if the cluster has compacted
        // this moment.
        const { prefix, after, at } = params
        await keyMethods.rows({ prefix, after, at, max: 1 })
        const sources = { older: await cache.at(at), now: await cache.at(undefined) }
        yield* streamChangedRows(sources, params, clock)
      } catch (error) {
        await fail(error)
      }
    },
  }
}

type Locator = (source: Source, path: string) => Promise<PathLocation>

interface KeyReaders {
  readonly cache: SourceCache
  readonly timeline: TimelineLoader
  readonly live: LiveFeed
  readonly locate: Locator
}

function keyHandlers(
  { cache, timeline, live, locate }: KeyReaders,
  { file, loadDecoder }: SessionDeps,
): Omit<
  MethodHandlers,
  'start' | 'sources' | 'changedRows' | keyof ClusterMethods | keyof EditingMethods
> {
  const openLatest = (): Promise<Source> => cache.at(undefined)
  return {
    timeline: async () => timeline.load(await openLatest()),
    async moment({ at }) {
      const revision = await cache.resolve(at)
      const timeOf = await timeline.loadTimes()
      return { revision, time: timeOf(revision) }
    },
    async adjacentChange({ prefix, at, step }) {
      const revision = /^\d+$/.test(at ?? '') ? Number(at) : await cache.resolve(at)
      return cache.withLatest((source) => findAdjacentChange(source, { prefix, revision, step }))
    },
    async locate({ path, at }) {
      const source = await cache.at(at)
      const location = await locate(source, path)
      if (location.key !== undefined) return location
      const range = prefixRange(argToBytes(location.prefix))
      if ((await source.countKeys([range]).catch(ignoreDenial))?.[0]) return location
      if (location.prefix !== path) return undefined
      // A directory whose keys were all deleted is opened too, so that they can be restored.
      const query = { prefix: path, isRecent: false, timeOf: () => undefined }
      const deleted = await cache.withLatest((it) => listDeletedKeys(it, query)).catch(ignoreDenial)
      return deleted && hasDeletedKeys(deleted) ? location : undefined
    },
    async levels({ prefix, at }) {
      // List both states, so that directories created or deleted since the moment appear with their
      // changes.
      const sources =
        at === undefined ? [await openLatest()] : [await cache.at(at), await openLatest()]
      return listSubdirectories(sources, prefix)
    },
    async names(params) {
      const page = await listEntries(await cache.at(params.at), params)
      live.include(prefixRange(argToBytes(params.prefix)))
      return page
    },
    async counts({ prefixes, at }) {
      const ranges = prefixes.map((prefix) => prefixRange(argToBytes(prefix)))
      return { counts: await (await cache.at(at)).countKeys(ranges) }
    },
    async rows(params) {
      const older = params.at === undefined ? undefined : await cache.at(params.at)
      const page = await listRows({ older, now: await openLatest() }, params)
      live.include(prefixRange(argToBytes(params.prefix)))
      return page
    },
    async previews({ keys, at }) {
      const kvs = await (await cache.at(at)).get(keys.map(argToBytes))
      return { rows: kvs.map((kv) => (kv === undefined ? null : toRow(kv))) }
    },
    async recent({ prefix }) {
      const source = await openLatest()
      return findRecentChanges(source, prefix, (await timeline.load(source)).oldest)
    },
    async deleted(params) {
      const timeOf = await timeline.loadTimes()
      return cache.withLatest((source) => listDeletedKeys(source, { ...params, timeOf }))
    },
    async marks({ prefixes, at }, signal) {
      const sides = { older: await cache.at(at), now: await openLatest() }
      return { marks: await countChangesBelow(sides, prefixes, signal) }
    },
    async value({ key, at, isRevealed = false }) {
      const source = await cache.at(at)
      const [kv] = await source.get([argToBytes(key)])
      if (kv !== undefined) live.include(singleKeyRange(argToBytes(key)))
      return kv && loadValueDetails(kv, { decoder: await loadDecoder(), isRevealed })
    },
    async ttl({ lease }) {
      const cluster = currentClusterOf(await cache.at(undefined), file)
      return { seconds: cluster && (await loadRemainingTtl(cluster, lease)) }
    },
    async history({ key }) {
      const source = await openLatest()
      const { oldest } = await timeline.load(source)
      const timeOf = await timeline.loadTimes()
      return loadKeyHistory(argToBytes(key), source, {
        oldest,
        decoder: await loadDecoder(),
        timeOf,
      })
    },
    async difference({ key, from, to }) {
      const lookupKeys = [argToBytes(key)]
      const [[older], [newer]] = (await Promise.all(
        [from, to].map(async (at) => (await cache.at(at)).get(lookupKeys)),
      )) as [(KeyValueView | undefined)[], (KeyValueView | undefined)[]]
      return compareVersions(argToBytes(key), { before: older, after: newer }, await loadDecoder())
    },
  }
}

/**
 * Wraps handlers so that each retries once with reopened sources if the cluster has just compacted
 * the revision or the backup has just removed a file.
 */
function withReopenRetry<A extends Partial<MethodHandlers>>(cache: SourceCache, handlers: A): A {
  return wrapHandlers(handlers, async (invoke) => {
    try {
      return await invoke()
    } catch (error) {
      if (!causeChain(error).some((each) => hasErrorCode(each, 'compacted', 'ENOENT'))) throw error
      await cache.clear()
      return invoke()
    }
  })
}

type FailureHandler = (error: unknown) => Promise<never>

const withFailureHandler = (fail: FailureHandler, handlers: MethodHandlers): MethodHandlers =>
  wrapHandlers(handlers, (invoke) => invoke().catch(fail))

/** Throws an error with the same diagnosis as on the command line. */
async function throwWithDiagnosis(error: unknown, ctx: CommandContext): Promise<never> {
  if (error instanceof ScreenError) throw error
  const { explainError } = await import('../../../advice/explain-error.js')
  const diagnosis = (await explainError(error, ctx).catch(() => '')).trim()
  // The message of an `EtcdError` is clear enough when there is no diagnosis.
  const etcdMessage = error instanceof EtcdError ? error.message : ''
  throw diagnosis + etcdMessage === ''
    ? error
    : new ScreenError(diagnosis || etcdMessage, { cause: error })
}

/** Returns the same handlers, with each call passed through `wrapper`. */
function wrapHandlers<A extends Partial<MethodHandlers>>(
  handlers: A,
  wrapper: (invoke: () => Promise<unknown>) => Promise<unknown>,
): A {
  const entries = Object.entries(handlers).map(([name, handler]) => {
    const invoke = handler as (...args: unknown[]) => Promise<unknown>
    return [name, (...args: unknown[]) => wrapper(() => invoke(...args))]
  })
  // The cast is safe because wrapping does not change the signature of a handler.
  return Object.fromEntries(entries) as A
}

type InitialInfo = Omit<SessionInfo, 'writes' | 'rows'>

async function loadInitialInfo(
  { ctx, file, path, ...deps }: SessionDeps,
  cache: SourceCache,
  locate: Locator,
): Promise<InitialInfo> {
  const source = await cache.at(undefined)
  const isCluster = file === undefined
  const connection = isCluster ? await ctx.connect() : undefined
  const refusal = connection?.guard?.refusal()
  const revision = await source.revision()
  const initialRevision =
    deps.at === undefined ? revision : await (await cache.at(deps.at)).revision()
  return {
    version: deps.version,
    name: source.name.replace(/https?:\/\//g, ''),
    kind: isCluster ? 'cluster' : 'file',
    command: isCluster ? formatSuggestedCommand([], ctx) : 'tsctl',
    shell: localShell(),
    from: file?.path,
    ...(await locate(source, path)),
    at: initialRevision < revision ? String(initialRevision) : undefined,
    canWrite: deps.canWrite && isCluster && refusal === undefined,
    refusal: refusal?.message,
    protected: [...(connection?.guard?.protectedPrefixes ?? [])],
    revision,
  }
}
