// This module builds connection options for contexts (saved cluster configurations) and for a
// second cluster, as in `--from staging` or `copy --to https://10.0.0.7:2379`. A second cluster
// that is given as a context uses the credentials of that context. One that is given as a URL uses
// the command's connection flags and environment variables, except `flagsOfFirstCluster`, and
// nothing from the current context.

import { spawn } from 'node:child_process'
import type { User } from '../../../connection/auth/login.js'
import type { ConnectOptions } from '../../../connection/connect.js'
import { convertMarkedText, findPasswordWarning } from '../../../data/documents/file-text.js'
import { noSecret, Secret } from '../../../platform/secret.js'
import type { CommandContext, Environment, SecondCluster } from '../../command.js'
import { hasContextsFile, locateContextsFile } from '../../command-line/flags/contexts-location.js'
import type { Setting, Settings } from '../../command-line/flags/global-flags.js'
import {
  parseEnvVariable,
  resolveOtherClusterSettings,
  resolveSettings,
  type SettingsInput,
} from '../../command-line/flags/settings.js'
import { UserArg } from '../../command-line/flags/user-arg.js'
import { PasswordCommandError } from '../../errors.js'
import {
  type ConnectOptionsDeps,
  resolveConnectOptions,
  resolveCredentials,
} from '../cluster/connect-options.js'
import { flagsOfFirstCluster } from '../cluster/first-cluster-flags.js'

type ContextDeps = ConnectOptionsDeps & Pick<CommandContext, 'mistake'>

/**
 * Returns the connection options for a context, without its guard. The password comes from the
 * settings, the password command or a prompt.
 */
export async function contextConnectOptions(
  settings: Settings,
  deps: ContextDeps & { env: Environment },
): Promise<ConnectOptions> {
  const { options } = settings
  const authJwtToken = options.authJwtToken.isEmpty
    ? await findIssuedToken(settings, deps.env)
    : options.authJwtToken
  const { password, completeUser } = createPasswordSource(settings, deps)
  const resolved = await resolveConnectOptions({ ...options, authJwtToken }, { ...deps, password })
  return { ...resolved, user: completeUser(resolved.user) }
}

type PasswordDeps = Pick<ConnectOptionsDeps, 'password'> &
  Partial<Pick<ContextDeps, 'mistake'>> & { env: Environment }

/** Like `resolveCredentials`, but runs the password command of the context if there is one. */
export async function resolveContextCredentials(
  settings: Settings,
  deps: PasswordDeps,
): Promise<User | undefined> {
  const { password, completeUser } = createPasswordSource(settings, deps)
  return completeUser(await resolveCredentials(settings.options, { password }))
}

/** If `password` has run the password command, `completeUser` adds what only that provides. */
function createPasswordSource({ context, passwordCommand }: Settings, deps: PasswordDeps) {
  let fromCommand: Omit<User, 'name'> | undefined
  return {
    async password(prompt: string): Promise<string> {
      if (passwordCommand === undefined) return deps.password(prompt)
      const refreshPassword = () =>
        runPasswordCommand(passwordCommand, { context: context?.name ?? '', env: deps.env })
      fromCommand = { password: await refreshPassword(), refreshPassword }
      const password = fromCommand.password.reveal()
      const warning = findPasswordWarning(password)
      if (warning !== undefined) deps.mistake?.(warning)
      return password
    },
    completeUser: (user: User | undefined) => user && { ...user, ...fromCommand },
  }
}

/** Returns ETCDCTL_AUTH_JWT_TOKEN if `auth token` issued it for these settings. */
async function findIssuedToken({ all, options }: Settings, env: Environment): Promise<Secret> {
  const token = new Secret(env.ETCDCTL_AUTH_JWT_TOKEN ?? '')
  const isCleared = all.some(({ flag, origin }) => flag.key === 'authJwtToken' && origin === 'flag')
  if (token.isEmpty || isCleared) return noSecret
  const { isTokenOnRecord } = await import('../contexts/issued-tokens.js')
  return isTokenOnRecord({ token, options }, env) ? token : noSecret
}

/** Implements `CommandContext.settingsOf`. */
export async function secondClusterSettings(
  cluster: SecondCluster,
  input: SettingsInput,
): Promise<Settings> {
  if ('context' in cluster) {
    const { readContexts } = await import('../contexts/file.js')
    const contexts = await readContexts(locateContextsFile(input.env))
    return resolveOtherClusterSettings(input, contexts.getContext(cluster.context, true))
  }
  const settings = resolveSettings(input)
  const access = 'access' in cluster ? accessOptions(cluster.access) : {}
  const clearedKeys = flagsOfFirstCluster(settings.options, cluster.endpoints)
  const options = {
    ...settings.options,
    ...Object.fromEntries(clearedKeys.map((key) => [key, key === 'authJwtToken' ? noSecret : ''])),
    ...access,
    endpoints: cluster.endpoints,
    discoverySrv: '',
  }
  const all = settings.all.map((setting): Setting => {
    const { flag } = setting
    const value = options[flag.key]
    // A suggested command must override the variable, which is still set when it is pasted.
    if (clearedKeys.includes(flag.key))
      return { flag, value, origin: parseEnvVariable(flag, input.env) ? 'flag' : 'default' }
    if (!(flag.key in access)) return setting
    return { flag, value, origin: `${value}` === `${flag.default}` ? 'default' : 'flag' }
  })
  return { ...settings, all, options }
}

/** Returns the global options that correspond to the --dest- flags. */
const accessOptions = ({ tls, user }: Pick<ConnectOptions, 'tls' | 'user'>) => ({
  user: new UserArg(user?.name ?? ''),
  password: user?.password ?? noSecret,
  authJwtToken: noSecret,
  cert: tls.cert,
  key: tls.key,
  cacert: tls.cacert,
  insecureTransport: tls.insecureTransport,
  insecureSkipTlsVerify: tls.insecureSkipVerify,
  tlsServerName: '',
})

/**
 * Returns whether a context has this name. The code that parses the contexts file is loaded only if
 * that file exists.
 */
export async function hasContext(name: string, env: Environment): Promise<boolean> {
  if (/[/\\]/.test(name) || !hasContextsFile(env)) return false
  const { readContexts } = await import('../contexts/file.js')
  return (await readContexts(locateContextsFile(env))).names.includes(name)
}

/**
 * The environment variable that is set while a password command runs. A password command may itself
 * run tsctl. If that nested tsctl needs a password command too, it detects this variable and fails,
 * which prevents endless recursion.
 */
const passwordCommandVariable = 'TSCTL_ASKS_PASSWORD'

/**
 * Runs a password command, such as `pass show etcd/prod`, in the shell and returns its first line
 * of output. Errors never quote the command, because it may be `echo secret`.
 */
async function runPasswordCommand(
  command: string,
  { context, env }: { context: string; env: Environment },
): Promise<Secret> {
  const failure = (reason: string): Error =>
    new PasswordCommandError(`the passwordCommand of the context ${context} ${reason}`)
  if (env[passwordCommandVariable] !== undefined)
    throw failure('runs tsctl with a context, which would run the passwordCommand again, endlessly')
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
    throw failure(`failed with ${typeof code === 'number' ? `exit code ${code}` : code}`)
  const [password = ''] = convertMarkedText(Buffer.concat(chunks))
    .toString()
    .split(/\r?\n|\r$/, 1)
  if (password === '') throw failure('printed nothing')
  return new Secret(password)
}
