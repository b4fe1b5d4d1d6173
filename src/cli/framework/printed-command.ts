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
import type { OtherCluster } from '../../data/keyspace/source-word.js'
import type { CommandContext } from './context.js'
import type { GlobalFlag, Key } from './global-flags.js'
import { fromVariable } from './settings.js'
import { shellQuoted } from './shell-quote.js'

/**
 * For the cluster that the flags of `ctx` name, or for another one that it works with (see
 * other-cluster.ts). Without `ctx` for commands that talk to no cluster.
 */
export function printedCommand(
  words: readonly string[],
  ctx?: Pick<CommandContext, 'settings' | 'env'>,
  place?: OtherCluster,
): string {
  const cluster = ctx === undefined ? [] : clusterWords(ctx, place)
  const bucket = ctx && words.some((word) => /^s3:/i.test(word)) ? bucketWords(ctx) : []
  return ['tsctl', ...cluster, ...bucket, ...words].map(shellWord).join(' ')
}

const files: readonly Key[] = ['cacert', 'cert', 'key']
const identityKeys: readonly Key[] = [
  ...(['insecureTransport', 'insecureSkipTlsVerify', 'user'] as const),
  ...files,
]
const discoveryKeys: readonly Key[] = ['discoverySrv', 'discoverySrvName', 'insecureDiscovery']

function clusterWords(
  { settings, env }: Pick<CommandContext, 'settings' | 'env'>,
  place: OtherCluster | undefined,
): readonly string[] {
  // The other cluster has nothing from the flags of this one.
  if (place !== undefined && 'context' in place) return ['--context', place.context]
  const { all, options, context } = settings
  const isDiscovered = place === undefined && options.discoverySrv !== ''
  const keys = isDiscovered ? [...discoveryKeys, ...identityKeys] : identityKeys
  const given = all.flatMap(({ flag, value, origin }) => {
    if (!keys.includes(flag.key)) return []
    const isOwn = origin === 'flag' || origin === 'variable'
    const said = isOwn ? value : place && fromVariable(flag, env)
    return said === undefined ? [] : flagWords(flag, said)
  })
  if (place === undefined && context !== undefined) return ['--context', context.name, ...given]
  if (isDiscovered) return given
  return ['--endpoints', (place?.endpoints ?? options.endpoints).join(','), ...given]
}

/** A context has its own. */
function bucketWords({ settings }: Pick<CommandContext, 'settings'>): readonly string[] {
  const { flag, value, origin } = settings.all.find((one) => one.flag.key === 's3Endpoint') ?? {}
  return flag && (origin === 'flag' || origin === 'variable') ? flagWords(flag, value) : []
}

function flagWords({ name, key, isBoolean }: GlobalFlag, value: unknown): readonly string[] {
  if (isBoolean) return [value === true ? `--${name}` : `--${name}=${value}`]
  const text = String(value)
  if (key === 'user') return text === '' ? [] : [`--${name}`, text.replace(/:.*/s, '')]
  // It may be pasted in another folder.
  return [`--${name}`, files.includes(key) && text !== '' ? path.resolve(text) : text]
}

/** Quotes an argument for the shell of this machine. */
export const shellWord = (text: string): string =>
  shellQuoted(text, process.platform === 'win32' ? 'windows' : 'posix')
