// A `SessionPool` keeps one `SourceSession` for each source that the UI has opened. A source is the
// one that the UI was started with, the cluster of one of the user's contexts, or the backup of
// such a cluster.

import { contextForCluster } from '../../../runtime/cluster/cluster-context.js'
import { ScreenError } from '../screen-error.js'
import { createSourceSession, type SessionDeps, type SourceSession } from './source-session.js'
import { listSources } from './sources.js'

export interface SessionPool {
  /**
   * Returns the session for a context name or a backup directory, or for the initial source if
   * `source` is undefined. Any other value throws a `ScreenError`, so that the UI cannot open files
   * that the user has not configured.
   */
  get(source: string | undefined): Promise<SourceSession>
  close(): Promise<void>
}

/**
 * The maximum number of open sessions. It is small because each session of a cluster keeps polling
 * that cluster.
 */
const maxOpenSessions = 8

export function createSessionPool(deps: Omit<SessionDeps, 'listSources'>): SessionPool {
  const { ctx, file } = deps
  const initialContextName = file === undefined ? ctx.settings.context?.name : undefined
  const initialDeps: SessionDeps = {
    ...deps,
    async listSources() {
      const initialSource =
        initialContextName === undefined
          ? (file?.path ?? (await ctx.endpoints()).join(', '))
          : undefined
      return { ...(await listSources(ctx)), initialSource }
    },
  }
  /** The open sessions, with the most recently used one last. */
  const sessions = new Map<string | undefined, Promise<SourceSession>>()
  return {
    get(name) {
      // The name of the initial context maps to the initial session, which is the only one that may
      // write.
      const source = name === initialContextName ? undefined : name
      const session =
        sessions.get(source) ?? depsForSource(initialDeps, source).then(createSourceSession)
      sessions.delete(source)
      sessions.set(source, session)
      session.catch(() => sessions.delete(source))
      for (const [oldestSource, oldestSession] of sessions) {
        if (sessions.size <= maxOpenSessions) break
        // The initial session is never evicted, so that its writes can be undone for as long as the
        // UI runs.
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
  // `--write` applies only to the cluster that was named on the command line.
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
  throw new ScreenError(`there is no context or backup named ${source}`)
}
