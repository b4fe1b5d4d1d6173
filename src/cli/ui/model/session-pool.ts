// desks.ts: a desk for each source that a screen has gone to: the one that it was started for, the
// clusters of the user's contexts, and their backups.

import { contextForCluster } from './cluster-context.js'
import { ScreenError } from './screen-error.js'
import { createSourceSession, type SessionDeps, type SourceSession } from './source-session.js'
import { listSources } from './sources.js'

export interface SessionPool {
  /**
   * The name of a context, or the folder of a backup; undefined: what the screen was started for.
   * @throws ScreenError for everything else: a screen opens no files that nobody has named
   */
  get(source: string | undefined): Promise<SourceSession>
  close(): Promise<void>
}

/** Each looks after its cluster. */
const maxOpenSessions = 8

export function createSessionPool(deps: Omit<SessionDeps, 'sources'>): SessionPool {
  const { ctx, file } = deps
  const initialContextName = file === undefined ? ctx.settings.context?.name : undefined
  const initialDeps: SessionDeps = {
    ...deps,
    async sources() {
      const home =
        initialContextName === undefined
          ? (file?.path ?? (await ctx.endpoints()).join(', '))
          : undefined
      return { ...(await listSources(ctx)), initialSource: home }
    },
  }
  /** The one asked last stands last. */
  const sessions = new Map<string | undefined, Promise<SourceSession>>()
  return {
    get(name) {
      // The same by its name: there it may write.
      const source = name === initialContextName ? undefined : name
      const session =
        sessions.get(source) ?? depsForSource(initialDeps, source).then(createSourceSession)
      sessions.delete(source)
      sessions.set(source, session)
      session.catch(() => sessions.delete(source))
      for (const [oldestSource, oldestSession] of sessions) {
        if (sessions.size <= maxOpenSessions) break
        // What was written from the first one can be undone as long as the screen is there.
        if (oldestSource === undefined) continue
        sessions.delete(oldestSource)
        oldestSession.then((evicted) => evicted.close()).catch(() => undefined)
      }
      return session
    },
    async close() {
      const openSessions = [...sessions.values()]
      sessions.clear()
      for (const session of openSessions) await (await session.catch(() => undefined))?.close()
    },
  }
}

async function depsForSource(
  initialDeps: SessionDeps,
  source: string | undefined,
): Promise<SessionDeps> {
  if (source === undefined) return initialDeps
  const { clusters, backups } = await listSources(initialDeps.ctx)
  // --write is for the cluster that the command names, and for no other.
  const deps = { ...initialDeps, path: '', at: undefined, canWrite: false }
  if (clusters.some(({ name }) => name === source)) {
    return {
      ...deps,
      file: undefined,
      ctx: await contextForCluster(initialDeps.ctx, { context: source }),
    }
  }
  if (backups.some(({ folder }) => folder === source)) {
    return { ...deps, file: { kind: 'path', path: source } }
  }
  throw new ScreenError(`there is no context and no backup ${source}`)
}
