// other-cluster.ts: how a command reaches a cluster beside the one that it is about: `--from
// staging`, `copy --to https://10.0.0.7:2379`. A context brings its own credentials. A URL gets the
// connection flags of the command, and nothing of the context that counts.
import { spawn } from 'node:child_process'
import type { ConnectOptions } from '../../connection/connect.js'
import type { OtherCluster } from '../../data/keyspace/source-spec.js'
import { type CommandContext, CommandError, type Environment } from './command.js'
import { type ConnectOptionsDeps, resolveConnectOptions } from './connect-options.js'
import { hasContextsFile, locateContextsFile } from './contexts/location.js'
import type { Settings } from './global-flags.js'
import { resolveOtherClusterSettings, resolveSettings, type SettingsInput } from './settings.js'

/** With the password of the context, from whichever place, and what the context forbids. */
export async function contextConnectOptions(
  { options, context, passwordCommand }: Settings,
  { env, ...deps }: ConnectOptionsDeps & { env: Environment },
): Promise<ConnectOptions> {
  const password = async (prompt: string): Promise<string> => {
    if (passwordCommand === undefined) return deps.password(prompt)
    return runPasswordCommand(passwordCommand, { context: context?.name ?? '', env })
  }
  const baseOptions = await resolveConnectOptions(options, { ...deps, password })
  return context?.guard === undefined ? baseOptions : { ...baseOptions, guard: context.guard }
}

export async function otherClusterConnectOptions(
  cluster: OtherCluster,
  input: SettingsInput,
  deps: ConnectOptionsDeps,
): Promise<ConnectOptions> {
  const { env } = input
  if ('endpoints' in cluster) {
    const options = await resolveConnectOptions(resolveSettings(input).options, deps)
    return { ...options, endpoints: cluster.endpoints }
  }
  const { readContexts } = await import('./contexts/file.js')
  const context = (await readContexts(locateContextsFile(env))).context(cluster.context, true)
  const password = (): Promise<string> => deps.password(`Password for ${context.name}: `)
  return contextConnectOptions(resolveOtherClusterSettings(input, context), {
    ...deps,
    password,
    env,
  })
}

/** Without a place, of the cluster that the flags name. */
export async function clusterEndpoints(
  ctx: Pick<CommandContext, 'endpoints' | 'env'>,
  cluster: OtherCluster | undefined,
): Promise<readonly string[]> {
  if (cluster === undefined) return ctx.endpoints()
  if ('endpoints' in cluster) return cluster.endpoints
  const { readContexts } = await import('./contexts/file.js')
  const { values } = (await readContexts(locateContextsFile(ctx.env))).context(
    cluster.context,
    true,
  )
  const { endpoints, discoverySrv } = values
  return Array.isArray(endpoints) ? endpoints : [String(discoverySrv)]
}

/** Where there is no file of contexts, there is nothing to read. */
export async function hasContext(name: string, env: Environment): Promise<boolean> {
  if (/[/\\]/.test(name) || !hasContextsFile(env)) return false
  const { readContexts } = await import('./contexts/file.js')
  return (await readContexts(locateContextsFile(env))).names.includes(name)
}

/** Set for a password command, which may be tsctl itself and must not ask for its own password. */
const passwordCommandVariable = 'TSCTL_ASKS_PASSWORD'

/**
 * The first line that the command prints. The shell runs it, as people write it for a shell: `pass
 * show etcd/prod`. No error tells the command, for some are `echo secret`.
 */
async function runPasswordCommand(
  command: string,
  { context, env }: { context: string; env: Environment },
): Promise<string> {
  const failure = (reason: string): CommandError =>
    new CommandError(`the passwordCommand of the context ${context} ${reason}`, { exitCode: 1 })
  if (env[passwordCommandVariable] !== undefined) throw failure('needs its own password')
  const child = spawn(command, {
    shell: true,
    env: { ...env, [passwordCommandVariable]: context },
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  const exited = new Promise<number | string>((resolve, reject) => {
    child.on('error', () => reject(failure('cannot be run')))
    child.on('close', (code, signal) => resolve(code ?? signal ?? 1))
  })
  const chunks: Buffer[] = []
  child.stdout.on('data', (chunk: Buffer) => chunks.push(chunk))
  const code = await exited
  if (code !== 0)
    throw failure(`ended with ${typeof code === 'number' ? `exit code ${code}` : code}`)
  const [password = ''] = Buffer.concat(chunks).toString().split(/\r?\n/, 1)
  if (password === '') throw failure('printed nothing')
  return password
}
