// desks.ts: a desk for each source that a screen has gone to: the one that it was started for, the
// clusters of the user's contexts, and their backups.

import { atCluster } from './at-cluster.js'
import { type Desk, type DeskParts, newDesk } from './desk.js'
import { ScreenError } from './screen-error.js'
import { sourcesOf } from './sources.js'

export interface Desks {
  /**
   * The name of a context, or the folder of a backup; undefined: what the screen was started for.
   * @throws ScreenError for everything else: a screen opens no files that nobody has named
   */
  at(source: string | undefined): Promise<Desk>
  close(): Promise<void>
}

/** Each looks after its cluster. */
const openMax = 8

export function newDesks(parts: Omit<DeskParts, 'sources'>): Desks {
  const { ctx, file } = parts
  const own = file === undefined ? ctx.settings.context?.name : undefined
  const first: DeskParts = {
    ...parts,
    async sources() {
      const home =
        own === undefined ? (file?.path ?? (await ctx.endpoints()).join(', ')) : undefined
      return { ...(await sourcesOf(ctx)), home }
    },
  }
  /** The one asked last stands last. */
  const desks = new Map<string | undefined, Promise<Desk>>()
  return {
    at(name) {
      // The same by its name: there it may write.
      const source = name === own ? undefined : name
      const desk = desks.get(source) ?? partsAt(first, source).then(newDesk)
      desks.delete(source)
      desks.set(source, desk)
      desk.catch(() => desks.delete(source))
      for (const [oldest, unused] of desks) {
        if (desks.size <= openMax) break
        // What was written from the first one can be undone as long as the screen is there.
        if (oldest === undefined) continue
        desks.delete(oldest)
        unused.then((one) => one.close()).catch(() => undefined)
      }
      return desk
    },
    async close() {
      const all = [...desks.values()]
      desks.clear()
      for (const desk of all) await (await desk.catch(() => undefined))?.close()
    },
  }
}

async function partsAt(first: DeskParts, source: string | undefined): Promise<DeskParts> {
  if (source === undefined) return first
  const { clusters, backups } = await sourcesOf(first.ctx)
  // --write is for the cluster that the command names, and for no other.
  const parts = { ...first, path: '', at: undefined, canWrite: false }
  if (clusters.some(({ name }) => name === source)) {
    return { ...parts, file: undefined, ctx: await atCluster(first.ctx, { context: source }) }
  }
  if (backups.some(({ folder }) => folder === source)) {
    return { ...parts, file: { kind: 'path', path: source } }
  }
  throw new ScreenError(`there is no context and no backup ${source}`)
}
