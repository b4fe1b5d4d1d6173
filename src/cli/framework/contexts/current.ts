// current.ts: whether a context counts for a command, decided without opening its file: a `get`
// without contexts pays for one look whether there is such a file.
//
//     --endpoints a:1                      none: what a context says is about another cluster
//     --context prod, TSCTL_CONTEXT=prod   that one
//     ETCDCTL_ENDPOINTS=a:1                none
//     nothing of these                     the one that `context use` chose; none for `etcdctl`
import type { Environment } from '../context.js'
import type { ClusterContext } from '../global-flags.js'
import type { Parsed } from '../parse.js'
import type { ProgramName } from '../program.js'
import { contextsFile, hasContexts, namesCluster } from './location.js'

/** Throws what was wrong with the contexts, once somebody wants to know. */
export type CurrentContext = () => ClusterContext | undefined

const none: CurrentContext = () => undefined

export interface Asked {
  readonly parsed: Pick<Parsed, 'given' | 'values'>
  readonly env: Environment
  readonly program: ProgramName
}

export async function currentContext({ parsed, env, program }: Asked): Promise<CurrentContext> {
  const { given, values } = parsed
  if (program === 'etcdutl' || given.has('endpoints') || given.has('discovery-srv')) return none
  const name = given.has('context') ? String(values.context) : env.TSCTL_CONTEXT || undefined
  if (name === undefined && (program === 'etcdctl' || namesCluster(env))) return none
  if (name === undefined && !hasContexts(env)) return none
  try {
    const { contextOf } = await import('./file.js')
    const found = await contextOf(contextsFile(env), name)
    return () => found
  } catch (error) {
    // Commands that ask for no connection are none the worse for it.
    return () => {
      throw error
    }
  }
}
