// This module locates the contexts file and the state directory, and decides which context (saved
// cluster configuration) applies to a command. For a user without contexts, it only checks once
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
// Whichever row applies, `contexts/guards.ts` may add the guard of the default context.

import path from 'node:path'
import { isMissingOrEmpty } from '../../../platform/files/small-file.js'
import type { ParsedArgs } from '../arguments/parse.js'
import type { Environment, ProgramName } from '../arguments/program.js'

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
