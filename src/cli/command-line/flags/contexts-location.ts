// This module locates the contexts file, in which users save cluster configurations by name, and
// the state directory. It also determines whether environment variables select a cluster, in which
// case the current context is not used.
import path from 'node:path'
import { isMissingOrEmpty } from '../../../platform/files/small-file.js'
import type { Environment } from '../arguments/program.js'

export const envSelectsCluster = (env: Environment): boolean =>
  !!env.ETCDCTL_ENDPOINTS || !!env.ETCDCTL_DISCOVERY_SRV

export interface ContextsLocation {
  /** The path of the file, or undefined if neither XDG_CONFIG_HOME nor a home directory is set. */
  readonly file: string | undefined
  readonly home: string | undefined
}

export function locateContextsFile(env: Environment): ContextsLocation {
  const { XDG_CONFIG_HOME: configHome } = env
  const home = env.HOME || env.USERPROFILE || undefined
  // Ignore a relative XDG_CONFIG_HOME, which would depend on the working directory.
  const hasConfigHome =
    configHome !== undefined && (configHome.startsWith('/') || path.isAbsolute(configHome))
  const folder = hasConfigHome ? configHome : home && joinPath(home, '.config')
  return { home, file: folder && joinPath(folder, 'tsctl', 'config.yaml') }
}

/**
 * Returns tsctl's state directory, or undefined if neither XDG_STATE_HOME nor a home directory is
 * set.
 */
export function stateDirectory(env: Environment): string | undefined {
  const { XDG_STATE_HOME: stateHome } = env
  const home = env.HOME || env.USERPROFILE || undefined
  // Ignore a relative XDG_STATE_HOME, which would depend on the working directory.
  if (stateHome !== undefined && path.isAbsolute(stateHome)) return path.join(stateHome, 'tsctl')
  return home && path.join(home, '.local', 'state', 'tsctl')
}

/**
 * Joins path segments. The common case avoids node:path, because a simple command would otherwise
 * load that module just for this call.
 */
const joinPath = (folder: string, ...names: readonly string[]): string =>
  folder.startsWith('/') && !folder.endsWith('/')
    ? [folder, ...names].join('/')
    : path.join(folder, ...names)

/** Returns whether the contexts file exists and is not empty. */
export function hasContextsFile(env: Environment): boolean {
  const { file } = locateContextsFile(env)
  return file !== undefined && !isMissingOrEmpty(file)
}
