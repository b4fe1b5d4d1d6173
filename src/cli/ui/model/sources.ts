// sources.ts: what a screen can go to: the clusters that the user has contexts for, and the backups
// that those name.
import type { CommandContext } from '../../framework/context.js'
import { readContexts } from '../../framework/contexts/file.js'
import { contextsFile } from '../../framework/contexts/location.js'
import type { Sources } from './protocol.js'
import type { Span } from './readings.js'

type Parts = Pick<CommandContext, 'env' | 'files' | 'bucket'>

export async function sourcesOf(ctx: Parts): Promise<Omit<Sources, 'home'>> {
  const { env, files } = ctx
  const found: Omit<Sources, 'home'> = { clusters: [], backups: [], problem: undefined }
  const place = contextsFile(env)
  if (place.file === undefined || !(await files.exists(place.file))) return found
  try {
    const contexts = await readContexts(place)
    for (const name of contexts.names) {
      const { values, guard, backup: folder } = contexts.context(name, true)
      const where = Array.isArray(values.endpoints) ? values.endpoints : [values.discoverySrv]
      found.clusters.push({
        name,
        endpoints: where.map((one) => String(one).replace(/^https?:\/\//, '')),
        isReadOnly: guard?.isReadOnly ?? false,
        protected: guard?.protected.map(({ prefix }) => prefix) ?? [],
      })
      if (folder === undefined) continue
      found.backups.push({ folder, of: name, span: await spanOf(folder, ctx) })
    }
  } catch (error) {
    found.problem = error instanceof Error ? error.message : String(error)
  }
  return found
}

async function spanOf(folder: string, ctx: Parts): Promise<Span | undefined> {
  const { backupTimes } = await import('../../../data/keyspace/backup-times.js')
  const { heard } = await backupTimes(folder, ctx).catch(() => ({ heard: [] }))
  const [first, last] = [heard[0], heard.at(-1)]
  return first && last && { from: first.time, to: last.time }
}
