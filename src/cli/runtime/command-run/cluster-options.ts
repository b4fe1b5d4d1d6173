// This module resolves the connection options of the clusters that one run of a command uses. Each
// cluster's options are resolved once, so that the user is prompted for its password only once.

import type { ConnectOptions } from '../../../connection/connect.js'
import { usesTls } from '../../../connection/endpoints.js'
import type { SourceSpec } from '../../../data/keyspace/sources/source-spec.js'
import { once, onceForEach } from '../../../platform/once.js'
import type { CommandContext, SecondCluster } from '../../command.js'
import type { ParsedArgs } from '../../command-line/arguments/parse.js'
import { refuseEmptySelector } from '../../command-line/checks/empty-selectors.js'
import { findUnknownVariables, resolveSettings } from '../../command-line/flags/settings.js'
import {
  resolveConnectOptions,
  tlsSettingsFromFlags,
  transportFromFlags,
} from '../cluster/connect-options.js'
import { findGuards } from '../contexts/guards.js'
import type { Io, SrvRecord } from '../streams/io.js'

interface ClusterOptionsDeps extends Pick<CommandContext, 'warning' | 'mistake' | 'isDropIn'> {
  promptPassword(prompt: string): Promise<string>
  readonly parsed: ParsedArgs
  settings(): CommandContext['settings']
}

export interface ClusterOptions
  extends Pick<CommandContext, 'endpoints' | 'hasContext' | 'isPasswordMissing' | 'settingsOf'> {
  /** Returns the options of `cluster`, or those of the current cluster if it is undefined. */
  resolve(cluster: SecondCluster | undefined): Promise<ConnectOptions>
  /** Makes the next `resolve` read the password again. */
  forget(cluster: SecondCluster | undefined): void
}

export function createClusterOptions(
  { env, files, resolveSrv = (name) => resolveSrvInDns(name, files) }: Io,
  deps: ClusterOptionsDeps,
): ClusterOptions {
  const { parsed, settings, promptPassword, warning, mistake } = deps
  const connectDeps = { password: promptPassword, resolveSrv, warning, mistake }
  const loadContextSupport = () => import('./other-cluster.js')
  const loginOf = onceForEach((_cluster: SecondCluster | undefined) => ({ lacksPassword: false }))

  // Only a command that uses its cluster calls this.
  const checkEnvironment = once(async (): Promise<void> => {
    if (!deps.isDropIn) refuseEmptySelector({ parsed, env }, settings())
    if (env.ETCDCTL_API === '2')
      warning('ETCDCTL_API=2 is ignored: tsctl has only the v3 API, and cannot see v2 keys')
    const unknown = findUnknownVariables(env).filter((name) => env[name])
    if (unknown.length === 0) return
    const { checkVariables } = await import('../../command-line/checks/misspelled-variables.js')
    checkVariables(deps, unknown, settings())
  })

  const resolveCurrent = once(async (): Promise<ConnectOptions> => {
    const { guardContext, options: globals } = settings()
    await checkEnvironment()
    return guardContext === undefined
      ? resolveConnectOptions(globals, connectDeps)
      : (await loadContextSupport()).contextConnectOptions(settings(), { ...connectDeps, env })
  })

  const settingsOf = async (cluster: SecondCluster) =>
    (await loadContextSupport()).secondClusterSettings(cluster, { parsed, env })

  async function resolveOther(cluster: SecondCluster): Promise<ConnectOptions> {
    const other = await settingsOf(cluster)
    const { tls, proxy } = transportFromFlags(other.options)
    if ('access' in cluster) {
      const overrides = { endpoints: cluster.endpoints, ...cluster.access, proxy, token: undefined }
      return { ...(await resolveCurrent()), ...overrides }
    }
    // If no context is in use, both clusters have the same user, whose password is read only once.
    const { all, options: globals, passwordCommand } = settings()
    const usesContext = passwordCommand !== undefined || all.some((it) => it.origin === 'context')
    if ('endpoints' in cluster && !usesContext && globals.authJwtToken.isEmpty) {
      return { ...(await resolveCurrent()), ...cluster, tls, proxy }
    }
    const password = (prompt: string): Promise<string> =>
      promptPassword('context' in cluster ? `Password for ${cluster.context}: ` : prompt)
    const { contextConnectOptions } = await loadContextSupport()
    return contextConnectOptions(other, { ...connectDeps, password, env })
  }

  const resolve = onceForEach(async (cluster?: SecondCluster): Promise<ConnectOptions> => {
    const options = await (cluster === undefined ? resolveCurrent() : resolveOther(cluster))
    const own = cluster ? await settingsOf(cluster) : settings()
    const { user } = own.options
    const logsIn = options.token !== undefined || options.user?.password.isEmpty === false
    loginOf(cluster).lacksPassword = !user.isEmpty && !logsIn
    if (loginOf(cluster).lacksPassword && !deps.isDropIn)
      await (await import('../cluster/caller.js')).refuseOtherCaller(own.options)
    const { guardContext: inUse } = settings()
    const { endpoints } = options
    const guards = await findGuards(own, { endpoints, inUse, env, isDropIn: deps.isDropIn })
    if (!logsIn || deps.isDropIn) return { ...options, guards }
    if (cluster !== undefined && 'endpoints' in cluster && !('access' in cluster))
      return { ...options, guards, loginEndpoints: await loginEndpointsOfFlags() }
    return { ...options, guards, loginEndpoints: usesTls(options) ? endpoints : undefined }
  })

  /**
   * A second cluster that is given as a URL gets the login of the flags and variables. That login
   * is meant for TLS if any cluster of the command uses TLS.
   */
  async function loginEndpointsOfFlags(): Promise<ConnectOptions['loginEndpoints']> {
    const { options: flags } = resolveSettings({ parsed, env })
    const tls = tlsSettingsFromFlags(flags)
    const clusters = [
      { endpoints: await endpointsOf(), tls: tlsSettingsFromFlags(settings().options) },
      { endpoints: flags.endpoints, tls },
      // The cast is safe, because `parseSourceFlag` parses both flags.
      ...([parsed.values.from, parsed.values.to] as (SourceSpec | undefined)[]).flatMap((spec) =>
        spec?.kind === 'cluster' && spec.endpoints ? { endpoints: spec.endpoints, tls } : [],
      ),
    ]
    return clusters.some(usesTls) ? flags.endpoints : undefined
  }

  async function endpointsOf(cluster?: SecondCluster): Promise<readonly string[]> {
    if (cluster === undefined) await checkEnvironment()
    const { discoverySrv, endpoints } = (cluster ? await settingsOf(cluster) : settings()).options
    return discoverySrv === '' ? endpoints : (await resolve(cluster)).endpoints
  }

  return {
    resolve,
    forget(cluster) {
      resolve.forget(cluster)
      if (cluster === undefined) resolveCurrent.forget()
    },
    endpoints: endpointsOf,
    settingsOf,
    hasContext: async (name) => (await loadContextSupport()).hasContext(name, env),
    isPasswordMissing: (cluster) => loginOf(cluster).lacksPassword,
  }
}

const resolveSrvInDns = async (name: string, files: Io['files']): Promise<readonly SrvRecord[]> =>
  (await import('../cluster/search-domains.js')).searchSrv(name, files)
