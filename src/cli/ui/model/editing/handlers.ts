// This module implements the methods of the UI protocol that preview and make changes.
import type { CommandContext } from '../../../command.js'
import type { ValueDecoder } from '../../../output/text/decode.js'
import { openDestination } from '../../../runtime/sources/destination.js'
import { formatSuggestedCommand } from '../../../runtime/suggested/suggested-command.js'
import type { EditingMethods, SessionInfo } from '../protocol.js'
import { rejectRequest } from '../screen-error.js'
import type { Handlers } from '../session/handler-types.js'
import type { SourceCache } from '../session/source-cache.js'
import type { Planner } from './planner.js'
import type { UndoableWrite } from './undo-summary.js'

export interface EditingDeps {
  readonly ctx: CommandContext
  /** Returns the decoder for values, which is loaded when the first value is shown. */
  loadDecoder(): Promise<ValueDecoder>
  /** Receives each write, with the command that undoes it. */
  onUndoableWrite(write: UndoableWrite): void
}

interface EditedSession {
  readonly canWrite: boolean
  readonly cache: SourceCache
  start(): Promise<SessionInfo>
}

export function createEditingHandlers(
  deps: EditingDeps,
  session: EditedSession,
): Handlers<EditingMethods> {
  const { cache, start } = session
  let planner: Promise<Planner> | undefined
  const openPlanner = (): Promise<Planner> =>
    (planner ??= loadPlanner(deps, cache).catch((error) => {
      // Loading contacts the cluster, so it may succeed after an outage.
      planner = undefined
      throw error
    }))
  const writeHandlers: Handlers<EditingMethods> = {
    async plan(intent) {
      const { canWrite, refusal } = await start()
      return canWrite
        ? (await openPlanner()).plan(intent)
        : rejectRequest(refusal ?? 'this session is read-only')
    },
    async write({ plan }) {
      const writeResult = await (await openPlanner()).write(plan)
      // The write has succeeded even if an outage begins now. The next read reports that outage.
      await cache.reopenLatest().catch(() => undefined)
      return writeResult
    },
    writes: async () => (await planner)?.undoableWrites() ?? [],
  }
  return session.canWrite ? writeHandlers : readOnlyHandlers
}

/** A read-only session gets these handlers, so it has no code path that writes. */
const readOnlyHandlers: Handlers<EditingMethods> = {
  plan: async () => rejectRequest('this session is read-only'),
  write: async () => rejectRequest('this session is read-only'),
  writes: async () => [],
}

/**
 * Loads the planner, which previews and executes writes. It is loaded only when the user makes the
 * first change, so that it does not delay showing the first keys.
 */
async function loadPlanner(
  { ctx, onUndoableWrite, loadDecoder }: EditingDeps,
  cache: SourceCache,
): Promise<Planner> {
  const [{ Planner: PlannerClass }, { createUndoRecorder }] = await Promise.all([
    import('./planner.js'),
    import('../../../runtime/plans/undo.js'),
  ])
  return new PlannerClass({
    decoder: await loadDecoder(),
    destination: await openDestination(ctx),
    openLatest: () => cache.reopenLatest(),
    openAt: (at) => cache.at(at),
    withLatest: (read) => cache.withLatest(read),
    createUndoRecorder: (report) => createUndoRecorder(ctx, { report }),
    onUndoableWrite,
    formatCommand: (args) => formatSuggestedCommand(args, ctx),
  })
}
