// desk.ts: everything that a screen can ask about one source, in one place: the page of `tsctl ui`
// draws the answers, and so does a screen in the terminal. Nothing here knows how they look.

import { prefixRange } from '../../../connection/key-range.js'
import type { Source } from '../../../data/keyspace/source.js'
import type { SourceWord } from '../../../data/keyspace/source-word.js'
import type { Pair } from '../../../protocol/etcd/pair.js'
import { EtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { bytes } from '../../framework/argument.js'
import type { CommandContext } from '../../framework/context.js'
import { printedCommand } from '../../framework/printed-command.js'
import { accessOf } from './access.js'
import { Health, type Look } from './health.js'
import { Live } from './live.js'
import { marksBelow } from './marks.js'
import { levelsBelow, namesBelow } from './names.js'
import { OldRevisions } from './old-revisions.js'
import { Places } from './places.js'
import type { Plans } from './plans.js'
import type { Finding, Moment, Questions, Sources, Start, Streams } from './protocol.js'
import { recentChanges } from './recent.js'
import { changedRows, foundRows, rowOf, rowsBelow } from './rows.js'
import { ScreenError } from './screen-error.js'
import { spaceOf } from './space.js'
import { Timeline } from './timeline.js'
import { differenceOf, historyOf, shownValue } from './value.js'

export interface DeskParts {
  /** About the cluster that is looked at, if it is one. */
  readonly ctx: CommandContext
  /** A file or a folder, without a moment; undefined: the cluster. */
  readonly file: (SourceWord & { kind: 'path' }) | undefined
  /** A key or a prefix to begin with. */
  readonly path: string
  /** A moment to begin with. */
  readonly at: Moment
  readonly version: string
  readonly canWrite: boolean
  /** Says how the members are, each time it is called. */
  looker(ctx: CommandContext): () => Promise<Look>
  findings(ctx: CommandContext): Promise<readonly Finding[]>
  /** Where else a screen can go. */
  sources(): Promise<Sources>
}

export type Answers = {
  /** Aborted when nobody waits for the answer any more. */
  readonly [Q in keyof Questions]: (
    ask: Questions[Q]['ask'],
    signal?: AbortSignal,
  ) => Promise<Questions[Q]['answer']>
}

export type Streaming = {
  readonly [S in keyof Streams]: (
    ask: Streams[S]['ask'],
    signal: AbortSignal,
  ) => AsyncIterable<Streams[S]['answer']>
}

export interface Desk {
  readonly answers: Answers
  readonly streams: Streaming
  close(): Promise<void>
}

/** More than most windows show; the others come after the first picture. */
const firstRows = 100

/** Asks nobody anything by itself: a cluster that does not answer now may do so later. */
export function newDesk(parts: DeskParts): Desk {
  const { ctx, file } = parts
  const isCluster = file === undefined
  const live = new Live(ctx.clock)
  const health = isCluster ? new Health(parts.looker(ctx), ctx.clock) : undefined
  const isUndecided = (): boolean => health?.isUndecided ?? false
  const places = new Places({ ctx, word: file, live, path: parts.path, isUndecided })
  const folder = isCluster ? ctx.settings.context?.backup : file.path
  const timeline = new Timeline(ctx, { isCluster, folder, live, path: parts.path })
  const old = health && new OldRevisions(ctx, async () => (await health.cluster()).members)
  let plans: Promise<Plans> | undefined
  let begun: Promise<Begun> | undefined
  const start = async (): Promise<Start> => {
    const isFirst = begun === undefined
    await places.follow()
    begun ??= beginning(parts, places).then((found) => {
      if (isCluster) follow(live, ctx, found)
      return found
    })
    const found = await begun.catch((error) => {
      begun = undefined
      throw error
    })
    // Everybody waits for this answer, and the first look is a moment old.
    const revision = isFirst ? found.revision : await (await places.at(undefined)).revision()
    return { ...found, revision, writes: (await plans)?.written() ?? [] }
  }
  const keys = rereading(places, keyAnswers(places, timeline))
  return {
    answers: explaining(ctx, {
      async start({ hasRows = false }) {
        const found = await start()
        const { prefix, key: near, at } = found
        const asked = { prefix, near, after: undefined, at, max: firstRows }
        // What is wrong with them is said to whoever asks for them.
        const rows = hasRows && keys.rows(asked).catch(() => undefined)
        return { ...found, rows: (await rows) || undefined }
      },
      sources: () => parts.sources(),
      ...keys,
      async space({ prefix, at }) {
        // A copy of the database knows more than the cluster tells.
        const copy = at === undefined ? await old?.source : undefined
        return spaceOf(copy ?? (await places.at(at)), prefix)
      },
      ...(health && old ? clusterAnswers(parts, { health, old }) : fileAnswers),
      ...(parts.canWrite && isCluster
        ? planAnswers(() => (plans ??= plansFor(parts, places)), { start, places })
        : readingAnswers),
    }),
    streams: {
      ...keyStreams(ctx, places, keys),
      live: (_, signal) => live.news(signal),
    },
    async close() {
      health?.close()
      live.close()
      await old?.close()
      await places.close()
    },
  }
}

/** What takes long is answered little by little. */
function keyStreams(
  ctx: CommandContext,
  places: Places,
  keys: Pick<Answers, 'rows'>,
): Omit<Streaming, 'live'> {
  return {
    find: ({ prefix, text, at }) =>
      explainingStream(ctx, async function* () {
        yield* foundRows(await places.at(at), { prefix, text }, ctx.clock)
      }),
    changes: (asked) =>
      explainingStream(ctx, async function* () {
        // Finds the moment in the backup if the cluster has forgotten it.
        const { prefix, after, at } = asked
        await keys.rows({ prefix, after, at, max: 1 })
        const sources = { older: await places.at(asked.at), now: await places.at(undefined) }
        yield* changedRows(sources, asked, ctx.clock)
      }),
  }
}

type Some<Q extends keyof Questions> = Pick<Answers, Q>

function keyAnswers(
  places: Places,
  timeline: Timeline,
): Omit<
  Answers,
  'start' | 'sources' | 'space' | keyof typeof fileAnswers | keyof typeof readingAnswers
> {
  const now = (): Promise<Source> => places.at(undefined)
  return {
    timeline: async () => timeline.answer(await now()),
    async moment({ at }) {
      const revision = await (await places.at(at)).revision()
      return { revision, time: await timeline.timeOf(revision) }
    },
    async levels({ prefix, at }) {
      // Names that came after the moment, or have gone since, are there with what became of them.
      const sources = at === undefined ? [await now()] : [await places.at(at), await now()]
      return levelsBelow(sources, prefix)
    },
    names: async (asked) => namesBelow(await places.at(asked.at), asked),
    async counts({ prefixes, at }) {
      const ranges = prefixes.map((prefix) => prefixRange(bytes(prefix)))
      return { counts: await (await places.at(at)).counts(ranges) }
    },
    async rows(asked) {
      const older = asked.at === undefined ? undefined : await places.at(asked.at)
      return rowsBelow({ older, now: await now() }, asked)
    },
    async previews({ keys, at }) {
      const pairs = await (await places.at(at)).get(keys.map(bytes))
      return { rows: pairs.map((pair) => (pair === undefined ? null : rowOf(pair))) }
    },
    async recent({ prefix }) {
      const source = await now()
      return recentChanges(source, prefix, (await timeline.answer(source)).oldest)
    },
    async marks({ prefixes, at }, signal) {
      const sides = { older: await places.at(at), now: await now() }
      return { marks: await marksBelow(sides, prefixes, signal) }
    },
    async value({ key, at, isUncovered = false }) {
      const source = await places.at(at)
      const [pair] = await source.get([bytes(key)])
      return pair && shownValue(pair, { source, isUncovered })
    },
    async history({ key }) {
      const source = await now()
      const { oldest } = await timeline.answer(source)
      const timeOf = (revision: number) => timeline.timeOf(revision)
      return historyOf(bytes(key), source, { oldest, timeOf })
    },
    async difference({ key, from, to }) {
      const name = [bytes(key)]
      const [[older], [newer]] = (await Promise.all(
        [from, to].map(async (at) => (await places.at(at)).get(name)),
      )) as [(Pair | undefined)[], (Pair | undefined)[]]
      return differenceOf(bytes(key), older, newer)
    },
  }
}

/** Reads once more where a cluster or a backup has just forgotten what it was asked for. */
function rereading<A extends Partial<Answers>>(places: Places, answers: A): A {
  return mapped(answers, async (ask) => {
    try {
      return await ask()
    } catch (error) {
      const codes = [error, (error as Error).cause].map((one) => (one as { code?: unknown })?.code)
      if (!codes.includes('compacted') && !codes.includes('ENOENT')) throw error
      await places.renew()
      return ask()
    }
  })
}

/** An error comes with what is behind it, as on the command line. */
function explaining(ctx: CommandContext, answers: Answers): Answers {
  return mapped(answers, (ask) => ask().catch((error) => explained(error, ctx)))
}

async function* explainingStream<T>(
  ctx: CommandContext,
  begin: () => AsyncIterable<T>,
): AsyncGenerator<T, void, undefined> {
  try {
    yield* begin()
  } catch (error) {
    await explained(error, ctx)
  }
}

async function explained(error: unknown, ctx: CommandContext): Promise<never> {
  if (error instanceof ScreenError) throw error
  const { explanation } = await import('../../framework/explanation.js')
  const text = (await explanation(error, ctx).catch(() => '')).trim()
  // Its own words say enough.
  const own = error instanceof EtcdError ? error.message : ''
  throw text + own === '' ? error : new ScreenError(text || own, { cause: error })
}

/** The same questions, each asked through `around`. */
function mapped<A extends Partial<Answers>>(
  answers: A,
  around: (ask: () => Promise<unknown>) => Promise<unknown>,
): A {
  const entries = Object.entries(answers).map(([name, answer]) => {
    const ask = answer as (...asked: unknown[]) => Promise<unknown>
    return [name, (...asked: unknown[]) => around(() => ask(...asked))]
  })
  // Each answer stays what it was.
  return Object.fromEntries(entries) as A
}

function clusterAnswers(
  { ctx, findings }: DeskParts,
  { health, old }: { health: Health; old: OldRevisions },
): Some<keyof typeof fileAnswers> {
  const call = { deadlineMs: ctx.globals.commandTimeoutMs }
  return {
    cluster: () => health.cluster(),
    findings: async () => ({ findings: [...(await findings(ctx))] }),
    access: async () => accessOf(await ctx.connect(), call),
    async file() {
      const { maintenance } = await ctx.connect()
      const { dbSize, dbSizeInUse, dbSizeQuota } = await maintenance.status(call)
      const quota = Number(dbSizeQuota)
      return {
        size: Number(dbSize),
        inUse: Number(dbSizeInUse),
        quota: quota > 0 ? quota : undefined,
        copy: await old.offer(),
      }
    },
    async oldRevisions() {
      await old.read()
      return { revision: (await old.offer())?.revision ?? 0 }
    },
  }
}

const fileAnswers = {
  cluster: async () => refuse('a file has no members'),
  findings: async () => ({ findings: [] }),
  access: async () => refuse('only a cluster has users and permissions'),
  file: async () => undefined,
  oldRevisions: async () => refuse('a file always shows its old revisions'),
}

/** What may not change anything has no way to do it. */
const readingAnswers = {
  plan: async () => refuse('this screen is read-only'),
  write: async () => refuse('this screen is read-only'),
}

/** Loaded for the first change: the first keys do not wait for it. */
async function plansFor({ ctx }: DeskParts, places: Places): Promise<Plans> {
  const [{ Plans }, { newUndo }] = await Promise.all([
    import('./plans.js'),
    import('../../framework/undo.js'),
  ])
  return new Plans({
    connect: () => ctx.connect(),
    now: () => places.newest(),
    past: (at) => places.at(at),
    newUndo: () => newUndo(ctx),
    command: (words) => printedCommand(words, ctx),
    deadlineMs: ctx.globals.commandTimeoutMs,
  })
}

function planAnswers(
  plans: () => Promise<Plans>,
  { start, places }: { start(): Promise<Start>; places: Places },
): Some<'plan' | 'write'> {
  return {
    async plan(intent) {
      const { canWrite, refusal } = await start()
      return canWrite ? (await plans()).plan(intent) : refuse(refusal ?? 'this screen is read-only')
    },
    async write({ plan }) {
      const written = await (await plans()).write(plan)
      await places.newest()
      return written
    },
  }
}

function refuse(problem: string): never {
  throw new ScreenError(problem)
}

type Begun = Omit<Start, 'writes' | 'rows'>

async function beginning({ ctx, file, path, ...parts }: DeskParts, places: Places): Promise<Begun> {
  const source = await places.at(undefined)
  const isCluster = file === undefined
  const isLevel = path === '' || path.endsWith('/') || !(await isKey(source, path))
  const prefix = isLevel ? withEnd(path) : path.slice(0, path.lastIndexOf('/') + 1)
  const connection = isCluster ? await ctx.connect() : undefined
  const refusal = connection?.guard?.refusal()
  const protectedKeys = isCluster ? (ctx.settings.context?.guard?.protected ?? []) : []
  const revision = await source.revision()
  const then = parts.at === undefined ? revision : await (await places.at(parts.at)).revision()
  return {
    version: parts.version,
    name: source.name.replace(/https?:\/\//g, ''),
    kind: isCluster ? 'cluster' : 'file',
    command: isCluster ? printedCommand([], ctx) : 'tsctl',
    from: file?.path,
    prefix,
    key: isLevel ? undefined : path,
    at: then < revision ? String(then) : undefined,
    canWrite: parts.canWrite && isCluster && refusal === undefined,
    refusal: refusal?.message,
    protected: protectedKeys.map(({ prefix }) => prefix),
    revision,
  }
}

const isKey = async (source: Source, path: string): Promise<boolean> =>
  (await source.get([bytes(path)]))[0] !== undefined

const withEnd = (path: string): string => (path === '' || path.endsWith('/') ? path : `${path}/`)

/** Of everything, or of what this user may read. */
function follow(live: Live, ctx: CommandContext, begun: Pick<Start, 'revision' | 'prefix'>): void {
  const listening = async (): Promise<void> => {
    const connection = await ctx.connect()
    await live.follow(connection, prefixRange(Buffer.alloc(0)), begun.revision)
    await live.follow(connection, prefixRange(bytes(begun.prefix)), begun.revision)
  }
  // Without news a page is older than it could be, and still right.
  listening().catch(() => undefined)
}
