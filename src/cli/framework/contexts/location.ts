// location.ts: what variables say about clusters: where the file of contexts is, and whether they
// mean a cluster of their own.
import path from 'node:path'
import type { Environment } from '../context.js'
import { isThere } from './existing.js'

export const namesCluster = (env: Environment): boolean =>
  !!env.ETCDCTL_ENDPOINTS || !!env.ETCDCTL_DISCOVERY_SRV

export interface ContextsFile {
  /** Undefined where there is no home directory, nor another place. */
  readonly file: string | undefined
  readonly home: string | undefined
}

export function contextsFile(env: Environment): ContextsFile {
  const { XDG_CONFIG_HOME: own } = env
  const home = env.HOME || env.USERPROFILE || undefined
  // A relative one is no place: it would be another in every folder.
  const isOwn = own !== undefined && (own.startsWith('/') || path.isAbsolute(own))
  const folder = isOwn ? own : home && below(home, '.config')
  return { home, file: folder && below(folder, 'tsctl', 'config.yaml') }
}

/** Mostly without node:path, which a short command would have to load for this alone. */
const below = (folder: string, ...names: readonly string[]): string =>
  folder.startsWith('/') && !folder.endsWith('/')
    ? [folder, ...names].join('/')
    : path.join(folder, ...names)

/** Whether there may be any. */
export function hasContexts(env: Environment): boolean {
  const { file } = contextsFile(env)
  return file !== undefined && isThere(file)
}
