// This module lists the sources that a UI can switch to: the clusters of the user's contexts, and
// the backups that those contexts refer to.

import { withoutScheme } from '../../../../connection/reach-member.js'
import { errorMessage } from '../../../../platform/error-message.js'
import type { CommandContext } from '../../../command.js'
import { locateContextsFile } from '../../../command-line/flags/contexts-location.js'
import { readContexts } from '../../../runtime/contexts/file.js'
import type { Interval } from '../history/revision-times.js'
import type { SourceList } from '../protocol.js'

type SourceListDeps = Pick<CommandContext, 'env' | 'files' | 'openBucket'>

export async function listSources(ctx: SourceListDeps): Promise<Omit<SourceList, 'initialSource'>> {
  const { env, files } = ctx
  const sources: Omit<SourceList, 'initialSource'> = {
    clusters: [],
    backups: [],
    problem: undefined,
  }
  const contextsLocation = locateContextsFile(env)
  if (contextsLocation.file === undefined || !(await files.exists(contextsLocation.file)))
    return sources
  try {
    const contexts = await readContexts(contextsLocation)
    for (const name of contexts.names) {
      const { values, guard, backupLocation: folder } = contexts.getContext(name, true)
      const addresses = Array.isArray(values.endpoints) ? values.endpoints : [values.discoverySrv]
      sources.clusters.push({
        name,
        endpoints: addresses.map((address) => withoutScheme(String(address))),
        isReadOnly: guard?.isReadOnly ?? false,
        protected: guard?.protected.map(({ prefix }) => prefix) ?? [],
      })
      if (folder === undefined) continue
      sources.backups.push({ folder, of: name, span: await backupTimeRange(folder, ctx) })
    }
  } catch (error) {
    sources.problem = errorMessage(error)
  }
  return sources
}

async function backupTimeRange(folder: string, ctx: SourceListDeps): Promise<Interval | undefined> {
  const { readBackupSpan } = await import('../../../../data/keyspace/backups/backup-times.js')
  return readBackupSpan(folder, ctx).catch(() => undefined)
}
