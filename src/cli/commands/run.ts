// run [flags] -- command args...: runs a command beside a server of its own, on a free port and
// with nothing on disk, and ends as the command ends. `tsctl run -- npm test` is all that a CI job
// needs. The command finds the server by ETCDCTL_ENDPOINTS and TSCTL_SERVER_URL.

import type { LogLevel } from '../../platform/log.js'
import { startCluster, startServer } from '../../sdk/test-server/library.js'
import type { ServerConfig } from '../../server/config.js'
import { portTlsSettings } from '../../server/settings.js'
import { runInForeground } from '../framework/child-process.js'
import {
  type CommandContext,
  type CommandLine,
  defineCommand,
  type Environment,
  UsageError,
} from '../framework/command.js'
import { parseSafeInt } from '../framework/flag-values.js'
import { declareServerFlags, parseServerSettings } from './server/flags.js'
import { createFlagLookup, type SettingDescription, unsupportedSettings } from './server/setting.js'

export interface RunOptions {
  port: number
  /** More than one: a cluster. */
  members: number
  config: Partial<ServerConfig>
  logLevel: LogLevel
  command: readonly string[]
}

const flagName = ({ flag }: SettingDescription): string => flag

/** Where the server is and what it keeps is decided here. */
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
  // A variable of theirs is for another server, and may be one that this server refuses.
  ...unsupportedSettings.map(flagName),
]

/** On a busy machine warnings of slow requests would stand between the lines of the tests. */
const noSlowRequestWarnings = {
  warningApplyDurationMs: Number.POSITIVE_INFINITY,
  warningUnaryRequestDurationMs: Number.POSITIVE_INFINITY,
} as const satisfies Partial<ServerConfig>

export function runOptions(
  flags: { port: number; members?: number } & Readonly<Record<string, unknown>>,
  args: readonly string[],
  { env }: Pick<CommandLine, 'env'>,
): RunOptions {
  if (args.length === 0) {
    throw new UsageError('run needs a command: tsctl run [flags] -- command args...')
  }
  const { port, members = 1 } = flags
  if (members < 1) throw new UsageError('run needs at least one member')
  if (members > 1 && port !== 0) throw new UsageError('--port is for a single member')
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
  }
}

function startTemporaryServer(
  ctx: CommandContext,
  { port, members, config, logLevel }: RunOptions,
) {
  const log = { level: logLevel, write: (line: string): void => ctx.warn(line) }
  return members > 1
    ? startCluster({ size: members, config, log })
    : startServer({ port, config, log })
}

/** What would lead a client elsewhere, or make it expect more than this server has. */
const conflictingVariables = [
  'ETCDCTL_CACERT',
  'ETCDCTL_CERT',
  'ETCDCTL_KEY',
  'ETCDCTL_USER',
  'ETCDCTL_PASSWORD',
  'ETCDCTL_TOKEN',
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
        .argument('<command>')
        .argument('[args...]')
        .option('--port <int>', 'port of the server; 0: a free one', parseSafeInt, 0)
        .option('--members <int>', 'members of a cluster on this machine', parseSafeInt, 1),
      { except: excludedFlags },
    ),
  options: runOptions,
  async run(ctx, options) {
    await using server = await startTemporaryServer(ctx, options)
    await runInForeground(ctx, options.command, {
      ...withoutConflictingVariables(ctx.env),
      ...server.env(),
    })
  },
})
