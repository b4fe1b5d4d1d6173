// This module decides which context (saved cluster configuration) applies to a command. It avoids
// opening the contexts file where it can, so for a user without contexts it only checks once
// whether the file exists. The first matching row applies:
//
//     condition                                      context
//     invoked as etcdutl                             none
//     --endpoints or --discovery-srv                 only the guards of a named context
//     --context prod or TSCTL_CONTEXT=prod           prod
//     ETCDCTL_ENDPOINTS or ETCDCTL_DISCOVERY_SRV     none
//     invoked as etcdctl                             none
//     otherwise                                      the one that `context use` selected

import type { ParsedArgs } from '../arguments/parse.js'
import type { Environment } from '../command.js'
import type { ClusterContext } from '../flags/global-flags.js'
import type { ProgramName } from '../process/program.js'
import { envSelectsCluster, hasContextsFile, locateContextsFile } from './location.js'

/**
 * Returns the context in effect. An error from loading it is deferred until this function is
 * called.
 */
export type ContextGetter = () => ClusterContext | undefined

const noContext: ContextGetter = () => undefined

export interface ContextSelectionInput {
  readonly parsed: Pick<ParsedArgs, 'explicitFlags' | 'values'>
  readonly env: Environment
  readonly program: ProgramName
}

export async function loadCurrentContext({
  parsed,
  env,
  program,
}: ContextSelectionInput): Promise<ContextGetter> {
  const { explicitFlags, values } = parsed
  const isGuardOnly = explicitFlags.has('endpoints') || explicitFlags.has('discovery-srv')
  const name = explicitFlags.has('context')
    ? String(values.context)
    : env.TSCTL_CONTEXT || undefined
  if (program === 'etcdutl' || (isGuardOnly && !name)) return noContext
  if (name === undefined && (program === 'etcdctl' || envSelectsCluster(env))) return noContext
  if (name === undefined && !hasContextsFile(env)) return noContext
  try {
    const { loadContext } = await import('./file.js')
    const context = await loadContext(locateContextsFile(env), name)
    return () => (isGuardOnly && context ? { ...context, isGuardOnly } : context)
  } catch (error) {
    // Defer the error, so that commands that need no connection still work.
    return () => {
      throw error
    }
  }
}
