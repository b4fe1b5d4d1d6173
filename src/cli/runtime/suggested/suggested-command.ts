// This module formats commands that tsctl suggests to the user, such as an undo, a remedy or a next
// step. A command that needs a cluster names it explicitly, because the current context or the
// environment may have changed by the time it is pasted:
//
//     tsctl --context prod rollback --changes 26
//     tsctl --endpoints https://10.0.0.7:2379 --user root rollback --changes 26
//
// If a context is in use, the command names it instead of its endpoints, so that the context's
// write restrictions still apply. A suggested command never contains a password.

import { isBucketPath } from '../../../platform/files/url-scheme.js'
import { noSecret } from '../../../platform/secret.js'
import type { CommandContext } from '../../command.js'
import { bytesToArg } from '../../command-line/arguments/argument.js'
import { type Shell, shellQuote } from '../../command-line/arguments/shell-quote.js'
import type { Setting } from '../../command-line/flags/global-flags.js'
import { parseEnvVariable } from '../../command-line/flags/settings.js'
import { UserArg } from '../../command-line/flags/user-arg.js'
import {
  type ClusterSettings,
  clusterArgs,
  discoveryKeys,
  flagArgs,
  identityKeys,
  secretKeys,
  type Target,
} from './cluster-args.js'

/**
 * An argument, or a shell variable that the user sets. The command fails if it is not set. With
 * `between`, the argument consists of those texts, with the variable between each two of them.
 */
export type SuggestedArg =
  | string
  | { readonly variable: string; readonly between?: readonly string[] }

/**
 * Formats a tsctl command line for the cluster of `ctx`, or for its members at `target`. Omit `ctx`
 * for commands that need no cluster. With empty `args`, the result is only the start, such as
 * `tsctl --context prod`.
 */
export function formatSuggestedCommand(
  args: readonly SuggestedArg[],
  ctx?: ClusterSettings,
  target?: Target,
): string {
  const cluster = ctx === undefined ? [] : clusterArgs(ctx, { target, command: args[0] })
  const hasBucket = args.some((arg) => typeof arg === 'string' && isBucketPath(arg))
  const bucket = ctx && hasBucket ? bucketArgs(ctx) : []
  return formatCommandLine(['tsctl', ...cluster, ...bucket, ...args])
}

/** Formats the command of any program for the user's shell. */
export const formatCommandLine = (args: readonly SuggestedArg[]): string =>
  args.map(formatArg).join(' ')

/** Returns `argv` without its secrets and the other flags that `formatSuggestedCommand` adds. */
export function withoutClusterFlags(
  argv: readonly string[],
  { settings }: ClusterSettings,
): string[] {
  const keys = ['endpoints', 'context', ...identityKeys, ...discoveryKeys, ...secretKeys]
  const flags = settings.all
    .map(({ flag }) => flag)
    .filter(({ key, name }) => keys.includes(key) || name.startsWith('s3-'))
  const findFlag = (arg = '') => flags.find(({ name }) => arg === `--${name}`)
  const end = argv.includes('--') ? argv.indexOf('--') : argv.length
  return argv.filter(
    (arg, index) =>
      index >= end ||
      !(findFlag(arg.split('=')[0]) || findFlag(argv[index - 1])?.isBoolean === false),
  )
}

function formatArg(arg: SuggestedArg): string {
  if (typeof arg === 'string') return quoteForLocalShell(arg)
  const { variable, between } = arg
  if (localShell() === 'posix')
    return (between ?? ['', '']).map((it) => it && shellQuote(it)).join(`"\${${variable}:?}"`)
  const value = `(Get-Variable ${variable} -ValueOnly -ErrorAction Stop)`
  const literals = between?.map((text) => `'${text.replace(/['\u2018-\u201b]/g, '$&$&')}'`)
  return literals === undefined ? value : `(${literals.join(', ')} -join ${value})`
}

/**
 * Returns the settings of the same cluster with a different user. The password and the token in the
 * environment belong to the current user, so they are overridden with empty values. The same
 * applies if the user has a new password.
 */
export function settingsAsUser(
  user: string,
  { settings, env }: ClusterSettings,
  { hasNewPassword = false } = {},
): ClusterSettings {
  const isOtherLogin = hasNewPassword || (user !== '' && user !== settings.options.user.name)
  const all = settings.all.map((setting): Setting => {
    const { flag } = setting
    if (flag.key === 'user') return { flag, value: new UserArg(user), origin: 'flag' }
    const isForeign = isOtherLogin && secretKeys.includes(flag.key) && parseEnvVariable(flag, env)
    return isForeign ? { flag, value: noSecret, origin: 'flag' } : setting
  })
  return { settings: { ...settings, all }, env }
}

/** Formats the start of a command line whose endpoints include `endpoint`. */
export function formatCommandAtEndpoint(endpoint: string, ctx: ClusterSettings): string {
  const { settings, env } = ctx
  if (settings.context !== undefined && settings.options.endpoints.includes(endpoint)) {
    return formatSuggestedCommand([], ctx)
  }
  const options = { ...settings.options, endpoints: [endpoint], discoverySrv: '' }
  return formatSuggestedCommand([], { settings: { ...settings, options, context: undefined }, env })
}

/**
 * Returns the settings for a command of `ctx` that also names the cluster `other`. A URL is reached
 * with the flags of the command, but these also override a context. The result is undefined if the
 * context of `ctx` has other values for them.
 */
export function settingsForBoth(
  ctx: ClusterSettings,
  other: ClusterSettings,
): ClusterSettings | undefined {
  if (ctx.settings.context === undefined || other.settings.context !== undefined) return ctx
  const all: Setting[] = []
  for (const own of ctx.settings.all) {
    const { flag } = own
    const isShared = identityKeys.includes(flag.key) && flag.key !== 'tlsServerName'
    const given = other.settings.all.find((setting) => isShared && setting.flag === flag)
    const isNeeded = given !== undefined && (given.origin === 'flag' || own.origin === 'default')
    const isOverride = isNeeded && own.origin === 'context'
    if (isOverride && `${flagArgs(flag, own.value)}` !== `${flagArgs(flag, given.value)}`) return
    all.push(isNeeded ? given : own)
  }
  return { settings: { ...ctx.settings, all }, env: ctx.env }
}

/** Returns the --s3-* flags that a flag or variable set. A context's values need no repeating. */
function bucketArgs({ settings }: Pick<CommandContext, 'settings'>): readonly string[] {
  return settings.all
    .filter(({ flag }) => flag.name.startsWith('s3-'))
    .filter(({ origin }) => origin === 'flag' || origin === 'variable')
    .flatMap(({ flag, value }) => flagArgs(flag, value))
}

/** Returns the kind of shell that this machine has. */
export const localShell = (): Shell => (process.platform === 'win32' ? 'windows' : 'posix')

/** Quotes an argument for the shell of this machine. */
export const quoteForLocalShell = (text: string): string => shellQuote(text, localShell())

/** A prefix that ends with the separator selects every key that begins with it. */
export function suggestSeparator(prefix: Buffer): string {
  const flag = quoteForLocalShell(`--separator=${[...bytesToArg(prefix)].at(-1)}`)
  return `to include such keys, add ${flag} (the last character of the prefix)`
}
