// other-cluster.ts: how a command reaches a cluster beside the one that it is about: `--from
// staging`, `copy --to https://10.0.0.7:2379`. A context brings its own credentials. A URL gets the
// connection flags of the command, and nothing of the context that counts.
import { spawn } from 'node:child_process'
import type { ConnectOptions } from '../../connection/connect.js'
import type { OtherCluster } from '../../data/keyspace/source-word.js'
import { type Asking, connectOptions } from './connecting.js'
import { type CommandContext, CommandError, type Environment } from './context.js'
import { contextsFile, hasContexts } from './contexts/location.js'
import type { Settings } from './global-flags.js'
import { type Given, settingsElsewhere, settingsOf } from './settings.js'

/** With the password of the context, from whichever place, and what the context forbids. */
export async function contextOptions(
  { options, context, passwordCommand }: Settings,
  { env, ...asking }: Asking & { env: Environment },
): Promise<ConnectOptions> {
  const password = async (prompt: string): Promise<string> => {
    if (passwordCommand === undefined) return asking.password(prompt)
    return passwordFrom(passwordCommand, { context: context?.name ?? '', env })
  }
  const connecting = await connectOptions(options, { ...asking, password })
  return context?.guard === undefined ? connecting : { ...connecting, guard: context.guard }
}

export async function optionsElsewhere(
  place: OtherCluster,
  given: Given,
  asking: Asking,
): Promise<ConnectOptions> {
  const { env } = given
  if ('endpoints' in place) {
    const options = await connectOptions(settingsOf(given).options, asking)
    return { ...options, endpoints: place.endpoints }
  }
  const { readContexts } = await import('./contexts/file.js')
  const context = (await readContexts(contextsFile(env))).context(place.context, true)
  const password = (): Promise<string> => asking.password(`Password for ${context.name}: `)
  return contextOptions(settingsElsewhere(given, context), { ...asking, password, env })
}

/** Without a place, of the cluster that the flags name. */
export async function endpointsAt(
  ctx: Pick<CommandContext, 'endpoints' | 'env'>,
  place: OtherCluster | undefined,
): Promise<readonly string[]> {
  if (place === undefined) return ctx.endpoints()
  if ('endpoints' in place) return place.endpoints
  const { readContexts } = await import('./contexts/file.js')
  const { values } = (await readContexts(contextsFile(ctx.env))).context(place.context, true)
  const { endpoints, discoverySrv } = values
  return Array.isArray(endpoints) ? endpoints : [String(discoverySrv)]
}

/** Where there is no file of contexts, there is nothing to read. */
export async function hasContext(name: string, env: Environment): Promise<boolean> {
  if (/[/\\]/.test(name) || !hasContexts(env)) return false
  const { readContexts } = await import('./contexts/file.js')
  return (await readContexts(contextsFile(env))).names.includes(name)
}

/** Set for a password command, which may be tsctl itself and must not ask for its own password. */
const asking = 'TSCTL_ASKS_PASSWORD'

/**
 * The first line that the command prints. The shell runs it, as people write it for a shell: `pass
 * show etcd/prod`. No error tells the command, for some are `echo secret`.
 */
async function passwordFrom(
  command: string,
  { context, env }: { context: string; env: Environment },
): Promise<string> {
  const failure = (why: string): CommandError =>
    new CommandError(`the passwordCommand of the context ${context} ${why}`, { exitCode: 1 })
  if (env[asking] !== undefined) throw failure('needs its own password')
  const child = spawn(command, {
    shell: true,
    env: { ...env, [asking]: context },
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  const ended = new Promise<number | string>((resolve, reject) => {
    child.on('error', () => reject(failure('cannot be run')))
    child.on('close', (code, signal) => resolve(code ?? signal ?? 1))
  })
  const pieces: Buffer[] = []
  child.stdout.on('data', (piece: Buffer) => pieces.push(piece))
  const code = await ended
  if (code !== 0)
    throw failure(`ended with ${typeof code === 'number' ? `exit code ${code}` : code}`)
  const [password = ''] = Buffer.concat(pieces).toString().split(/\r?\n/, 1)
  if (password === '') throw failure('printed nothing')
  return password
}
