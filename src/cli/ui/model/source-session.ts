// desk.ts: everything that a screen can ask about one source, in one place: the page of `tsctl ui`
// draws the answers, and so does a screen in the terminal. Nothing here knows how they look.

import { prefixRange } from '../../../connection/key-range.js'
import type { Source } from '../../../data/keyspace/source.js'
import type { SourceSpec } from '../../../data/keyspace/source-spec.js'
import type { KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import { EtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { argToBytes } from '../../framework/argument.js'
import type { CommandContext } from '../../framework/command.js'
import { formatSuggestedCommand } from '../../framework/suggested-command.js'
import { loadAccessOverview } from './access.js'
import { countChangesBelow } from './change-counts.js'
import { listEntries, listSubdirectories } from './directory-entries.js'
import { HealthMonitor, type HealthPoll } from './health-monitor.js'
import { LiveFeed } from './live-feed.js'
import { OldRevisionReader } from './old-revision-reader.js'
import type { Planner } from './planner.js'
import type {
  Finding,
  Methods,
  Moment,
  SessionInfo,
  SourceList,
  StreamMethods,
} from './protocol.js'
import { recentChanges } from './recent-changes.js'
import { listRows, searchRows, streamChangedRows, toRow } from './rows.js'
import { ScreenError } from './screen-error.js'
import { SourceCache } from './source-cache.js'
import { loadSpaceUsage } from './space.js'
import { TimelineLoader } from './timeline-loader.js'
import { compareVersions, loadKeyHistory, loadValueDetails } from './value.js'

export interface SessionDeps {
  /** About the cluster that is looked at, if it is one. */
  readonly ctx: CommandContext
  /** A file or a folder, without a moment; undefined: the cluster. */
  readonly file: (SourceSpec & { kind: 'path' }) | undefined
  /** A key or a prefix to begin with. */
  readonly path: string
  /** A moment to begin with. */
  readonly at: Moment
  readonly version: string
  readonly canWrite: boolean
  /** Says how the members are, each time it is called. */
  createHealthPoller(ctx: CommandContext): () => Promise<HealthPoll>
  findings(ctx: CommandContext): Promise<readonly Finding[]>
  /** Where else a screen can go. */
  sources(): Promise<SourceList>
}

export type MethodHandlers = {
  /** Aborted when nobody waits for the answer any more. */
  readonly [Q in keyof Methods]: (
    params: Methods[Q]['params'],
    signal?: AbortSignal,
  ) => Promise<Methods[Q]['result']>
}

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

/** More than most windows show; the others come after the first picture. */
const initialRowCount = 100

/** Asks nobody anything by itself: a cluster that does not answer now may do so later. */
export function createSourceSession(deps: SessionDeps): SourceSession {
  const { ctx, file } = deps
  const isCluster = file === undefined
  const live = new LiveFeed(ctx.clock)
  const health = isCluster ? new HealthMonitor(deps.createHealthPoller(ctx), ctx.clock) : undefined
  const hasNoQuorum = (): boolean => health?.hasNoQuorum ?? false
  const cache = new SourceCache({ ctx, spec: file, live, path: deps.path, hasNoQuorum })
  const folder = isCluster ? ctx.settings.context?.backup : file.path
  const timeline = new TimelineLoader(ctx, { isCluster, folder, live, path: deps.path })
  const oldRevisionReader =
    health && new OldRevisionReader(ctx, async () => (await health.cluster()).members)
  let planner: Promise<Planner> | undefined
  let initialInfo: Promise<InitialInfo> | undefined
  const start = async (): Promise<SessionInfo> => {
    const isFirst = initialInfo === undefined
    await cache.refreshIfBackupChanged()
    initialInfo ??= loadInitialInfo(deps, cache).then((info) => {
      if (isCluster) startWatching(live, ctx, info)
      return info
    })
    const info = await initialInfo.catch((error) => {
      initialInfo = undefined
      throw error
    })
    // Everybody waits for this answer, and the first look is a moment old.
    const revision = isFirst ? info.revision : await (await cache.at(undefined)).revision()
    return { ...info, revision, writes: (await planner)?.undoableWrites() ?? [] }
  }
  const keyMethods = withReopenRetry(cache, keyHandlers(cache, timeline))
  return {
    methods: withDiagnosis(ctx, {
      async start({ includeRows = false }) {
        const info = await start()
        const { prefix, key: near, at } = info
        const params = { prefix, near, after: undefined, at, max: initialRowCount }
        // What is wrong with them is said to whoever asks for them.
        const rows = includeRows && keyMethods.rows(params).catch(() => undefined)
        return { ...info, rows: (await rows) || undefined }
      },
      sources: () => deps.sources(),
      ...keyMethods,
      async space({ prefix, at }) {
        // A copy of the database knows more than the cluster tells.
        const copy = at === undefined ? await oldRevisionReader?.source : undefined
        return loadSpaceUsage(copy ?? (await cache.at(at)), prefix)
      },
      ...(health && oldRevisionReader
        ? clusterHandlers(deps, { health, oldRevisionReader })
        : fileHandlers),
      ...(deps.canWrite && isCluster
        ? writeHandlers(() => (planner ??= loadPlanner(deps, cache)), { start, cache })
        : readOnlyHandlers),
    }),
    streams: {
      ...keyStreamHandlers(ctx, cache, keyMethods),
      live: (_, signal) => live.subscribe(signal),
    },
    async close() {
      health?.close()
      live.close()
      await oldRevisionReader?.close()
      await cache.close()
    },
  }
}

/** What takes long is answered little by little. */
function keyStreamHandlers(
  ctx: CommandContext,
  cache: SourceCache,
  keyMethods: Pick<MethodHandlers, 'rows'>,
): Omit<StreamHandlers, 'live'> {
  return {
    find: ({ prefix, text, at }) =>
      streamWithDiagnosis(ctx, async function* () {
        yield* searchRows(await cache.at(at), { prefix, text }, ctx.clock)
      }),
    changes: (params) =>
      streamWithDiagnosis(ctx, async function* () {
        // Finds the moment in the backup if the cluster has forgotten it.
        const { prefix, after, at } = params
        await keyMethods.rows({ prefix, after, at, max: 1 })
        const sources = { older: await cache.at(params.at), now: await cache.at(undefined) }
        yield* streamChangedRows(sources, params, ctx.clock)
      }),
  }
}

type HandlersFor<Q extends keyof Methods> = Pick<MethodHandlers, Q>

function keyHandlers(
  cache: SourceCache,
  timeline: TimelineLoader,
): Omit<
  MethodHandlers,
  'start' | 'sources' | 'space' | keyof typeof fileHandlers | keyof typeof readOnlyHandlers
> {
  const now = (): Promise<Source> => cache.at(undefined)
  return {
    timeline: async () => timeline.load(await now()),
    async moment({ at }) {
      const revision = await (await cache.at(at)).revision()
      return { revision, time: await timeline.timeOfRevision(revision) }
    },
    async levels({ prefix, at }) {
      // Names that came after the moment, or have gone since, are there with what became of them.
      const sources = at === undefined ? [await now()] : [await cache.at(at), await now()]
      return listSubdirectories(sources, prefix)
    },
    names: async (params) => listEntries(await cache.at(params.at), params),
    async counts({ prefixes, at }) {
      const ranges = prefixes.map((prefix) => prefixRange(argToBytes(prefix)))
      return { counts: await (await cache.at(at)).counts(ranges) }
    },
    async rows(params) {
      const older = params.at === undefined ? undefined : await cache.at(params.at)
      return listRows({ older, now: await now() }, params)
    },
    async previews({ keys, at }) {
      const kvs = await (await cache.at(at)).get(keys.map(argToBytes))
      return { rows: kvs.map((kv) => (kv === undefined ? null : toRow(kv))) }
    },
    async recent({ prefix }) {
      const source = await now()
      return recentChanges(source, prefix, (await timeline.load(source)).oldest)
    },
    async marks({ prefixes, at }, signal) {
      const sides = { older: await cache.at(at), now: await now() }
      return { marks: await countChangesBelow(sides, prefixes, signal) }
    },
    async value({ key, at, isRevealed = false }) {
      const source = await cache.at(at)
      const [kv] = await source.get([argToBytes(key)])
      return kv && loadValueDetails(kv, { source, isRevealed })
    },
    async history({ key }) {
      const source = await now()
      const { oldest } = await timeline.load(source)
      const timeOf = (revision: number) => timeline.timeOfRevision(revision)
      return loadKeyHistory(argToBytes(key), source, { oldest, timeOf })
    },
    async difference({ key, from, to }) {
      const lookupKeys = [argToBytes(key)]
      const [[older], [newer]] = (await Promise.all(
        [from, to].map(async (at) => (await cache.at(at)).get(lookupKeys)),
      )) as [(KeyValueView | undefined)[], (KeyValueView | undefined)[]]
      return compareVersions(argToBytes(key), older, newer)
    },
  }
}

/** Reads once more where a cluster or a backup has just forgotten what it was asked for. */
function withReopenRetry<A extends Partial<MethodHandlers>>(cache: SourceCache, handlers: A): A {
  return wrapHandlers(handlers, async (invoke) => {
    try {
      return await invoke()
    } catch (error) {
      const codes = [error, (error as Error).cause].map(
        (failure) => (failure as { code?: unknown })?.code,
      )
      if (!codes.includes('compacted') && !codes.includes('ENOENT')) throw error
      await cache.clear()
      return invoke()
    }
  })
}

/** An error comes with what is behind it, as on the command line. */
function withDiagnosis(ctx: CommandContext, handlers: MethodHandlers): MethodHandlers {
  return wrapHandlers(handlers, (invoke) =>
    invoke().catch((error) => throwWithDiagnosis(error, ctx)),
  )
}

async function* streamWithDiagnosis<T>(
  ctx: CommandContext,
  openStream: () => AsyncIterable<T>,
): AsyncGenerator<T, void, undefined> {
  try {
    yield* openStream()
  } catch (error) {
    await throwWithDiagnosis(error, ctx)
  }
}

async function throwWithDiagnosis(error: unknown, ctx: CommandContext): Promise<never> {
  if (error instanceof ScreenError) throw error
  const { explainError } = await import('../../framework/explain-error.js')
  const diagnosis = (await explainError(error, ctx).catch(() => '')).trim()
  // Its own words say enough.
  const etcdMessage = error instanceof EtcdError ? error.message : ''
  throw diagnosis + etcdMessage === ''
    ? error
    : new ScreenError(diagnosis || etcdMessage, { cause: error })
}

/** The same questions, each asked through `around`. */
function wrapHandlers<A extends Partial<MethodHandlers>>(
  handlers: A,
  wrapper: (invoke: () => Promise<unknown>) => Promise<unknown>,
): A {
  const entries = Object.entries(handlers).map(([name, handler]) => {
    const invoke = handler as (...args: unknown[]) => Promise<unknown>
    return [name, (...args: unknown[]) => wrapper(() => invoke(...args))]
  })
  // Each answer stays what it was.
  return Object.fromEntries(entries) as A
}

function clusterHandlers(
  { ctx, findings }: SessionDeps,
  { health, oldRevisionReader }: { health: HealthMonitor; oldRevisionReader: OldRevisionReader },
): HandlersFor<keyof typeof fileHandlers> {
  const callOptions = { deadlineMs: ctx.globals.commandTimeoutMs }
  return {
    cluster: () => health.cluster(),
    findings: async () => ({ findings: [...(await findings(ctx))] }),
    access: async () => loadAccessOverview(await ctx.connect(), callOptions),
    async file() {
      const { maintenance } = await ctx.connect()
      const { dbSize, dbSizeInUse, dbSizeQuota } = await maintenance.status(callOptions)
      const quota = Number(dbSizeQuota)
      return {
        size: Number(dbSize),
        inUse: Number(dbSizeInUse),
        quota: quota > 0 ? quota : undefined,
        copy: await oldRevisionReader.describeCopy(),
      }
    },
    async oldRevisions() {
      await oldRevisionReader.download()
      return { revision: (await oldRevisionReader.describeCopy())?.revision ?? 0 }
    },
  }
}

const fileHandlers = {
  cluster: async () => rejectRequest('a file has no members'),
  findings: async () => ({ findings: [] }),
  access: async () => rejectRequest('only a cluster has users and permissions'),
  file: async () => undefined,
  oldRevisions: async () => rejectRequest('a file always shows its old revisions'),
}

/** What may not change anything has no way to do it. */
const readOnlyHandlers = {
  plan: async () => rejectRequest('this screen is read-only'),
  write: async () => rejectRequest('this screen is read-only'),
}

/** Loaded for the first change: the first keys do not wait for it. */
async function loadPlanner({ ctx }: SessionDeps, cache: SourceCache): Promise<Planner> {
  const [{ Planner: Plans }, { createUndoRecorder }] = await Promise.all([
    import('./planner.js'),
    import('../../framework/undo.js'),
  ])
  return new Plans({
    connect: () => ctx.connect(),
    openLatest: () => cache.reopenLatest(),
    openAt: (at) => cache.at(at),
    newUndo: () => createUndoRecorder(ctx),
    formatCommand: (args) => formatSuggestedCommand(args, ctx),
    deadlineMs: ctx.globals.commandTimeoutMs,
  })
}

function writeHandlers(
  planner: () => Promise<Planner>,
  { start, cache }: { start(): Promise<SessionInfo>; cache: SourceCache },
): HandlersFor<'plan' | 'write'> {
  return {
    async plan(intent) {
      const { canWrite, refusal } = await start()
      return canWrite
        ? (await planner()).plan(intent)
        : rejectRequest(refusal ?? 'this screen is read-only')
    },
    async write({ plan }) {
      const writeResult = await (await planner()).write(plan)
      await cache.reopenLatest()
      return writeResult
    },
  }
}

function rejectRequest(problem: string): never {
  throw new ScreenError(problem)
}

type InitialInfo = Omit<SessionInfo, 'writes' | 'rows'>

async function loadInitialInfo(
  { ctx, file, path, ...deps }: SessionDeps,
  cache: SourceCache,
): Promise<InitialInfo> {
  const source = await cache.at(undefined)
  const isCluster = file === undefined
  const isDirectory = path === '' || path.endsWith('/') || !(await isKey(source, path))
  const prefix = isDirectory ? withTrailingSlash(path) : path.slice(0, path.lastIndexOf('/') + 1)
  const connection = isCluster ? await ctx.connect() : undefined
  const refusal = connection?.guard?.refusal()
  const protectedKeys = isCluster ? (ctx.settings.context?.guard?.protected ?? []) : []
  const revision = await source.revision()
  const initialRevision =
    deps.at === undefined ? revision : await (await cache.at(deps.at)).revision()
  return {
    version: deps.version,
    name: source.name.replace(/https?:\/\//g, ''),
    kind: isCluster ? 'cluster' : 'file',
    command: isCluster ? formatSuggestedCommand([], ctx) : 'tsctl',
    from: file?.path,
    prefix,
    key: isDirectory ? undefined : path,
    at: initialRevision < revision ? String(initialRevision) : undefined,
    canWrite: deps.canWrite && isCluster && refusal === undefined,
    refusal: refusal?.message,
    protected: protectedKeys.map(({ prefix }) => prefix),
    revision,
  }
}

const isKey = async (source: Source, path: string): Promise<boolean> =>
  (await source.get([argToBytes(path)]))[0] !== undefined

const withTrailingSlash = (path: string): string =>
  path === '' || path.endsWith('/') ? path : `${path}/`

/** Of everything, or of what this user may read. */
function startWatching(
  live: LiveFeed,
  ctx: CommandContext,
  initialInfo: Pick<SessionInfo, 'revision' | 'prefix'>,
): void {
  const watch = async (): Promise<void> => {
    const connection = await ctx.connect()
    await live.watch(connection, prefixRange(Buffer.alloc(0)), initialInfo.revision)
    await live.watch(connection, prefixRange(argToBytes(initialInfo.prefix)), initialInfo.revision)
  }
  // Without news a page is older than it could be, and still right.
  watch().catch(() => undefined)
}
