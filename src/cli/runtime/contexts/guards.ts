// This module decides which guards apply to a connection. The context that a command uses for a
// cluster always guards it. Endpoints from a flag or a variable are also guarded by the default
// context, and by the context in use, if that context lists one of them. Such a context supplies no
// other setting, and so its login is never sent.

import type { GuardRules } from '../../../connection/contracts/guard.js'
import { isRegularFile } from '../../../platform/files/small-file.js'
import type { Environment } from '../../command.js'
import { locateContextsFile } from '../../command-line/flags/contexts-location.js'
import type {
  ClusterContext,
  GuardingContext,
  Settings,
} from '../../command-line/flags/global-flags.js'

interface GuardQuery {
  readonly endpoints: readonly string[]
  /** The context of the command, which may differ from that of a second cluster. */
  readonly inUse: ClusterContext | undefined
  readonly env: Environment
  readonly isDropIn: boolean
}

/** Returns the guards of the cluster that has these settings. */
export const findGuards = async (settings: Settings, query: GuardQuery): Promise<GuardRules[]> =>
  (await findGuardingContexts(settings, query)).flatMap(({ guard }) => guard ?? [])

/** Returns the contexts whose guards and backups protect the cluster that has these settings. */
export async function findGuardingContexts(
  { context, guardContext: own, options }: Settings,
  { endpoints, inUse, env, isDropIn }: GuardQuery,
): Promise<GuardingContext[]> {
  // Naming another context for the same cluster is the way to work without a guard.
  const isChosen = context !== undefined || own?.overridesFor(options) !== undefined
  const contexts: (GuardingContext | undefined)[] = [own]
  if (!isChosen && own === undefined && inUse !== undefined) {
    const { listsAnyEndpoint } = await import('./own-endpoints.js')
    if (listsAnyEndpoint(inUse.values, endpoints)) contexts.push(inUse)
  }
  if (!isChosen && !isDropIn) contexts.push(await findDefaultContext(endpoints, env))
  return contexts.filter((it) => it !== undefined)
}

/** Returns the default context if it lists one of `endpoints`. */
export async function findDefaultContext(
  endpoints: readonly string[],
  env: Environment,
): Promise<GuardingContext | undefined> {
  const location = locateContextsFile(env)
  // A pipe may have been read already, and opening it again would block.
  if (location.file === undefined || !isRegularFile(location.file)) return undefined
  return (await import('./file.js')).loadDefaultContext(location, endpoints)
}
