// This module decides which guards apply to a connection. The context that a command uses for a
// cluster always guards it. Endpoints from a flag or a variable are also guarded by the default
// context, and by the context in use, if that context lists one of them. Such a context supplies no
// other setting, and so its login is never sent.

import type { GuardRules } from '../../../connection/contracts/guard.js'
import { isRegularFile } from '../../../platform/files/small-file.js'
import type { Environment } from '../command.js'
import { locateContextsFile } from '../flags/contexts-location.js'
import type { ClusterContext, Settings } from '../flags/global-flags.js'

interface GuardQuery {
  readonly endpoints: readonly string[]
  /** The context of the command, which may differ from that of a second cluster. */
  readonly inUse: ClusterContext | undefined
  readonly env: Environment
  readonly isDropIn: boolean
}

/** Returns the guards of the cluster that has these settings. */
export async function findGuards(
  { context, guardContext: own, options }: Settings,
  { endpoints, inUse, env, isDropIn }: GuardQuery,
): Promise<GuardRules[]> {
  // Naming another context for the same cluster is the way to work without a guard.
  const isChosen = context !== undefined || own?.overridesFor(options) !== undefined
  const guards = [own?.guard]
  if (!isChosen && own === undefined && inUse?.guard !== undefined) {
    const { listsAnyEndpoint } = await import('./own-endpoints.js')
    if (listsAnyEndpoint(inUse.values, endpoints)) guards.push(inUse.guard)
  }
  if (!isChosen && !isDropIn) guards.push(await findDefaultGuard(endpoints, env))
  return guards.filter((guard) => guard !== undefined)
}

/** Returns the guard of the default context if that context lists one of `endpoints`. */
export async function findDefaultGuard(
  endpoints: readonly string[],
  env: Environment,
): Promise<GuardRules | undefined> {
  const location = locateContextsFile(env)
  // A pipe may have been read already, and opening it again would block.
  if (location.file === undefined || !isRegularFile(location.file)) return undefined
  return (await import('./file.js')).loadDefaultGuard(location, endpoints)
}
