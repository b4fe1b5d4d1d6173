// location.ts: what variables say about clusters: where the file of contexts is, and whether they
// mean a cluster of their own.
import path from 'node:path'
import type { Environment } from '../command.js'
import { fileExists } from './existing.js'

export const envSelectsCluster = (env: Environment): boolean =>
  !!env.ETCDCTL_ENDPOINTS || !!env.ETCDCTL_DISCOVERY_SRV

export interface ContextsLocation {
  /** Undefined where there is no home directory, nor another place. */
  readonly file: string | undefined
  readonly home: string | undefined
}

export function locateContextsFile(env: Environment): ContextsLocation {
  const { XDG_CONFIG_HOME: configHome } = env
  const home = env.HOME || env.USERPROFILE || undefined
  // A relative one is no place: it would be another in every folder.
  const hasConfigHome =
    configHome !== undefined && (configHome.startsWith('/') || path.isAbsolute(configHome))
  const folder = hasConfigHome ? configHome : home && joinPath(home, '.config')
  return { home, file: folder && joinPath(folder, 'tsctl', 'config.yaml') }
}

/** Mostly without node:path, which a short command would have to load for this alone. */
const joinPath = (folder: string, ...names: readonly string[]): string =>
  folder.startsWith('/') && !folder.endsWith('/')
    ? [folder, ...names].join('/')
    : path.join(folder, ...names)

/** Whether there may be any. */
export function hasContextsFile(env: Environment): boolean {
  const { file } = locateContextsFile(env)
  return file !== undefined && fileExists(file)
}
