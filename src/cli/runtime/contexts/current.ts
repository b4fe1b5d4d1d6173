// This module decides which context (saved cluster configuration) applies to a command. It avoids
// opening the contexts file where it can, so for a user without contexts it only checks once
// whether the file exists. The first matching row applies:
//
//     condition                                      context
//     invoked as etcdutl, or an empty --context      none
//     --endpoints or --discovery-srv                 of a named context, the guards; for its own
//                                                    endpoints also TLS, the login and the proxy
//     --context prod or TSCTL_CONTEXT=prod           prod
//     ETCDCTL_ENDPOINTS or ETCDCTL_DISCOVERY_SRV     none
//     invoked as etcdctl                             none
//     otherwise                                      the one that `context use` selected
//
// Whichever row applies, `guards.ts` may add the guard of the default context.

import type { Environment } from '../../command.js'
import type { ParsedArgs } from '../../command-line/arguments/parse.js'
import type { ProgramName } from '../../command-line/arguments/program.js'
import {
  envSelectsCluster,
  hasContextsFile,
  locateContextsFile,
} from '../../command-line/flags/contexts-location.js'
import type { ClusterContext } from '../../command-line/flags/global-flags.js'

/**
 * Returns the context in effect. An error from loading it is deferred until this function is
 * called.
 */
export type ContextGetter = () => ClusterContext | undefined

export interface ContextSelectionInput {
  readonly parsed: Pick<ParsedArgs, 'explicitFlags' | 'values'>
  readonly env: Environment
  readonly program: ProgramName
}

export interface ContextSelection {
  /** The name of the context, or undefined for the one that `context use` selected. */
  readonly name: string | undefined
  readonly isGuardOnly: boolean
}

/** Returns undefined if no context applies. */
export function selectContext({
  parsed,
  env,
  program,
}: ContextSelectionInput): ContextSelection | undefined {
  const { explicitFlags, values } = parsed
  const isGuardOnly = explicitFlags.has('endpoints') || Boolean(values.discoverySrv)
  const name = explicitFlags.has('context')
    ? String(values.context)
    : env.TSCTL_CONTEXT || undefined
  if (program === 'etcdutl' || name === '') return undefined
  if (name === undefined && (isGuardOnly || envSelectsCluster(env))) return undefined
  if (name === undefined && program === 'etcdctl') return undefined
  if (name === undefined && !hasContextsFile(env)) return undefined
  return { name, isGuardOnly }
}

/** Returns undefined if no name was given and the file has no current context. */
export async function loadSelectedContext(
  { name, isGuardOnly }: ContextSelection,
  env: Environment,
): Promise<ClusterContext | undefined> {
  const { loadContext } = await import('./file.js')
  const context = await loadContext(locateContextsFile(env), name)
  return isGuardOnly && context ? { ...context, isGuardOnly } : context
}

export async function loadCurrentContext(input: ContextSelectionInput): Promise<ContextGetter> {
  const selection = selectContext(input)
  try {
    const context = selection && (await loadSelectedContext(selection, input.env))
    return () => context
  } catch (error) {
    // Defer the error, so that commands that need no connection still work.
    return () => {
      throw error
    }
  }
}
