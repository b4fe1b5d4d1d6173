// current.ts: whether a context counts for a command, decided without opening its file: a `get`
// without contexts pays for one look whether there is such a file.
//
//     --endpoints a:1                      none: what a context says is about another cluster
//     --context prod, TSCTL_CONTEXT=prod   that one
//     ETCDCTL_ENDPOINTS=a:1                none
//     nothing of these                     the one that `context use` chose; none for `etcdctl`
import type { Environment } from '../command.js'
import type { ClusterContext } from '../global-flags.js'
import type { ParsedArgs } from '../parse.js'
import type { ProgramName } from '../program.js'
import { envSelectsCluster, hasContextsFile, locateContextsFile } from './location.js'

/** Throws what was wrong with the contexts, once somebody wants to know. */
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
  if (program === 'etcdutl' || explicitFlags.has('endpoints') || explicitFlags.has('discovery-srv'))
    return noContext
  const name = explicitFlags.has('context')
    ? String(values.context)
    : env.TSCTL_CONTEXT || undefined
  if (name === undefined && (program === 'etcdctl' || envSelectsCluster(env))) return noContext
  if (name === undefined && !hasContextsFile(env)) return noContext
  try {
    const { loadContext } = await import('./file.js')
    const context = await loadContext(locateContextsFile(env), name)
    return () => context
  } catch (error) {
    // Commands that ask for no connection are none the worse for it.
    return () => {
      throw error
    }
  }
}
