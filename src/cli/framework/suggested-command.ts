// printed-command.ts: a command that tsctl prints for a person to run: an undo, a remedy, the next
// step. It names the cluster that it is about, because by the time it is pasted another context may
// count, or other variables:
//
//     tsctl --context prod rollback --changes 26    the guards of prod stay on
//     tsctl --endpoints https://10.0.0.7:2379 --user root rollback --changes 26
//
// It never holds a password. A text that needs only the beginning, as `tsctl --context prod`, asks
// for a command without words.
import path from 'node:path'
import type { OtherCluster } from '../../data/keyspace/source-spec.js'
import type { CommandContext } from './command.js'
import type { GlobalFlag, GlobalFlagKey } from './global-flags.js'
import { parseEnvVariable } from './settings.js'
import { shellQuote } from './shell-quote.js'

/**
 * For the cluster that the flags of `ctx` name, or for another one that it works with (see
 * other-cluster.ts). Without `ctx` for commands that talk to no cluster.
 */
export function formatSuggestedCommand(
  args: readonly string[],
  ctx?: Pick<CommandContext, 'settings' | 'env'>,
  otherCluster?: OtherCluster,
): string {
  const cluster = ctx === undefined ? [] : clusterArgs(ctx, otherCluster)
  const bucket = ctx && args.some((arg) => /^s3:/i.test(arg)) ? bucketArgs(ctx) : []
  return ['tsctl', ...cluster, ...bucket, ...args].map(quoteForLocalShell).join(' ')
}

const fileKeys: readonly GlobalFlagKey[] = ['cacert', 'cert', 'key']
const identityKeys: readonly GlobalFlagKey[] = [
  ...(['insecureTransport', 'insecureSkipTlsVerify', 'user'] as const),
  ...fileKeys,
]
const discoveryKeys: readonly GlobalFlagKey[] = [
  'discoverySrv',
  'discoverySrvName',
  'insecureDiscovery',
]

function clusterArgs(
  { settings, env }: Pick<CommandContext, 'settings' | 'env'>,
  otherCluster: OtherCluster | undefined,
): readonly string[] {
  // The other cluster has nothing from the flags of this one.
  if (otherCluster !== undefined && 'context' in otherCluster)
    return ['--context', otherCluster.context]
  const { all, options, context } = settings
  const usesDiscovery = otherCluster === undefined && options.discoverySrv !== ''
  const keys = usesDiscovery ? [...discoveryKeys, ...identityKeys] : identityKeys
  const connectionArgs = all.flatMap(({ flag, value, origin }) => {
    if (!keys.includes(flag.key)) return []
    const isExplicit = origin === 'flag' || origin === 'variable'
    const effectiveValue = isExplicit ? value : otherCluster && parseEnvVariable(flag, env)
    return effectiveValue === undefined ? [] : flagArgs(flag, effectiveValue)
  })
  if (otherCluster === undefined && context !== undefined)
    return ['--context', context.name, ...connectionArgs]
  if (usesDiscovery) return connectionArgs
  return [
    '--endpoints',
    (otherCluster?.endpoints ?? options.endpoints).join(','),
    ...connectionArgs,
  ]
}

/** A context has its own. */
function bucketArgs({ settings }: Pick<CommandContext, 'settings'>): readonly string[] {
  const { flag, value, origin } =
    settings.all.find((setting) => setting.flag.key === 's3Endpoint') ?? {}
  return flag && (origin === 'flag' || origin === 'variable') ? flagArgs(flag, value) : []
}

function flagArgs({ name, key, isBoolean }: GlobalFlag, value: unknown): readonly string[] {
  if (isBoolean) return [value === true ? `--${name}` : `--${name}=${value}`]
  const text = String(value)
  if (key === 'user') return text === '' ? [] : [`--${name}`, text.replace(/:.*/s, '')]
  // It may be pasted in another folder.
  return [`--${name}`, fileKeys.includes(key) && text !== '' ? path.resolve(text) : text]
}

/** Quotes an argument for the shell of this machine. */
export const quoteForLocalShell = (text: string): string =>
  shellQuote(text, process.platform === 'win32' ? 'windows' : 'posix')
