// `tsctl run [flags] -- command args...` starts a temporary in-memory server on a free port, runs a
// command, and exits with that command's status. `tsctl run -- npm test` is all that a CI job
// needs. The command finds the server through ETCDCTL_ENDPOINTS and TSCTL_SERVER_URL.

import type { LogLevel } from '../../platform/log.js'
import { startCluster, startServer } from '../../sdk/test-server/library.js'
import type { KeysInput, LoadOptions } from '../../sdk/test-server/running-server.js'
import type { ServerConfig } from '../../server/config.js'
import { portTlsSettings } from '../../server/settings.js'
import {
  type CommandContext,
  type CommandLine,
  defineCommand,
  type Environment,
  UsageError,
} from '../command.js'
import {
  anyText,
  parseSafeInt,
  textOf,
  ValueError,
  withKind,
} from '../command-line/arguments/flag-values.js'
import { parseListRule } from '../command-line/flags/input-flags.js'
import { throwIfFailed } from '../runtime/process/child-process.js'
import { supervise } from '../runtime/process/supervisor.js'
import { declareServerFlags, parseServerSettings } from './server/flags.js'
import { createFlagLookup, type SettingDescription, unsupportedSettings } from './server/setting.js'

export interface RunOptions {
  port: number
  /** The number of members. More than one starts a cluster. */
  members: number
  config: Partial<ServerConfig>
  logLevel: LogLevel
  command: readonly string[]
  /** The files to load before the command starts, if there are any. */
  load?: LoadOptions
}

interface LoadFlags {
  loadKeys?: readonly KeysInput[] | undefined
  loadFolder?: readonly KeysInput[] | undefined
  loadLists?: KeysInput['lists']
  loadAccess?: string | undefined
  loadPasswordEnv?: string | undefined
}

/** Adds one `[PREFIX=]PATH` to the earlier values of its flag. */
function appendKeysInput(text: string, earlier: readonly KeysInput[] = []): readonly KeysInput[] {
  const index = text.indexOf('=')
  const path = text.slice(index + 1)
  if (path === '') throw new ValueError('expected PATH or PREFIX=PATH')
  return [...earlier, index > 0 ? { path, toPrefix: text.slice(0, index) } : { path }]
}

function parseLoadFlags(flags: LoadFlags, env: Environment): Pick<RunOptions, 'load'> {
  const { loadKeys = [], loadFolder = [], loadAccess: access, loadPasswordEnv: variable } = flags
  const { loadLists: lists } = flags
  if (lists !== undefined && loadKeys.length === 0)
    throw new UsageError('--load-lists needs --load-keys')
  const keyFiles = loadKeys.map((input) => (lists === undefined ? input : { ...input, lists }))
  const keys = [...keyFiles, ...loadFolder.map((input) => ({ ...input, files: true }))]
  if (access === undefined) {
    if (variable !== undefined) throw new UsageError('--load-password-env needs --load-access')
    return keys.length === 0 ? {} : { load: { keys } }
  }
  if (variable === undefined) return { load: { keys, access } }
  const password = env[variable]
  if (!password) throw new UsageError('the variable given to --load-password-env is not set')
  return { load: { keys, access, password } }
}

const flagName = ({ flag }: SettingDescription): string => flag

/**
 * The server flags that `run` does not accept. It chooses the temporary server's name, addresses,
 * storage and log output itself, and offers no TLS, feature gates or corruption checks.
 */
const excludedFlags = [
  'name',
  'data-dir',
  'wal-dir',
  'listen-client-urls',
  'listen-client-http-urls',
  'advertise-client-urls',
  'listen-peer-urls',
  'initial-advertise-peer-urls',
  'initial-cluster',
  'initial-cluster-state',
  'initial-cluster-token',
  'force-new-cluster',
  'experimental-initial-corrupt-check',
  'experimental-enable-lease-checkpoint',
  'experimental-enable-lease-checkpoint-persist',
  'feature-gates',
  'corrupt-check-time',
  'experimental-compact-hash-check-enabled',
  'compact-hash-check-time',
  'unsafe-no-fsync',
  ...Object.values(portTlsSettings).map(flagName),
  'log-outputs',
  'log-format',
  'enable-log-rotation',
  'log-rotation-config-json',
  // Also exclude the etcd settings that tsctl's server does not support, so that their ETCD_*
  // variables are ignored. Such a variable was set for some other server, and the temporary server
  // might reject it.
  ...unsupportedSettings.map(flagName),
]

/** Disables slow-request warnings, which would clutter the test output on a busy machine. */
const noSlowRequestWarnings = {
  warningApplyDurationMs: Number.POSITIVE_INFINITY,
  warningUnaryRequestDurationMs: Number.POSITIVE_INFINITY,
} as const satisfies Partial<ServerConfig>

export function parseRunOptions(
  flags: { port: number; members?: number } & LoadFlags & Readonly<Record<string, unknown>>,
  args: readonly string[],
  { env }: Pick<CommandLine, 'env'>,
): RunOptions {
  if (args.length === 0) {
    throw new UsageError('run needs a command: tsctl run [flags] -- command args...')
  }
  const { port, members = 1 } = flags
  if (members < 1) throw new UsageError('run needs at least one member')
  if (members > 1 && port !== 0)
    throw new UsageError('--port cannot be used with more than one member')
  const { overrides, log } = parseServerSettings(createFlagLookup(flags, env), {
    logLevel: 'warn',
    except: excludedFlags,
  })
  return {
    port,
    members,
    config: { ...noSlowRequestWarnings, ...overrides },
    logLevel: log.level,
    command: args,
    ...parseLoadFlags(flags, env),
  }
}

function startTemporaryServer(
  ctx: CommandContext,
  { port, members, config, logLevel }: RunOptions,
) {
  const log = { level: logLevel, write: (line: string): void => ctx.writeStderr(line) }
  return members > 1
    ? startCluster({ size: members, config, log })
    : startServer({ port, config, log })
}

/**
 * The environment variables that would direct a client to another cluster or a proxy, or make it
 * expect TLS or authentication.
 */
const conflictingVariables = [
  'ETCDCTL_CACERT',
  'ETCDCTL_CERT',
  'ETCDCTL_KEY',
  'ETCDCTL_TLS_SERVER_NAME',
  'ETCDCTL_PROXY_URL',
  'ETCDCTL_USER',
  'ETCDCTL_PASSWORD',
  'ETCDCTL_AUTH_JWT_TOKEN',
  'ETCDCTL_DISCOVERY_SRV',
  'ETCDCTL_INSECURE_TRANSPORT',
  'TSCTL_CONTEXT',
]

const withoutConflictingVariables = (env: Environment): Environment =>
  Object.fromEntries(Object.entries(env).filter(([name]) => !conflictingVariables.includes(name)))

export const runCommand = defineCommand({
  declareArgs: (command) =>
    declareServerFlags(
      command
        .argument('<command>', 'childCommand')
        .argument('[args...]', anyText)
        .option('--port <int>', 'port of the server; 0 picks a free port', parseSafeInt, 0)
        .option(
          '--members <int>',
          'number of cluster members to start on this machine',
          parseSafeInt,
          1,
        )
        .option(
          '--load-keys <source>',
          'import [PREFIX=]FILE before the command starts; repeatable',
          withKind('path', appendKeysInput),
        )
        .option(
          '--load-folder <source>',
          'import [PREFIX=]FOLDER, with one key for each file; repeatable',
          withKind('path', appendKeysInput),
        )
        .option(
          '--load-lists <rule>',
          'how to store arrays in --load-keys files: json (one key) or index (one key per item)',
          parseListRule,
        )
        .option(
          '--load-access <file>',
          'import users and roles before the command starts',
          textOf('path'),
        )
        .option(
          '--load-password-env <name>',
          'give every loaded user the password in this environment variable',
        ),
      { except: excludedFlags },
    ),
  options: parseRunOptions,
  isLongRunning: true,
  async run(ctx, options) {
    const { load } = options
    const reader = load && (await import('../../sdk/test-server/load-files.js'))
    const warn = (line: string): void => ctx.mistake(line.trimEnd())
    const loader = load && (await reader?.readFiles(load, { env: ctx.env, files: ctx.files, warn }))
    await using server = await startTemporaryServer(ctx, options)
    await loader?.loadAll({
      endpoints: 'endpoints' in server ? server.endpoints : [server.endpoint],
    })
    const env = { ...withoutConflictingVariables(ctx.env), ...server.env() }
    throwIfFailed(await supervise(ctx, options.command, env, { stdin: 'inherit' }))
  },
})
