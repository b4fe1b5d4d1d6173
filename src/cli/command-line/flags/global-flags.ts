// This module lists the global flags, which every command except the server accepts, with their
// types, defaults and descriptions. The parser, the environment lookup, `tsctl options` and --debug
// all use this list.
//
// Each flag has an environment variable: ETCDCTL_ followed by its name in upper case, with `_` for
// `-`. The variables of --context and --strict begin with TSCTL_ instead.

import type { GuardRules } from '../../../connection/contracts/guard.js'
import {
  noProxy,
  ProxyUrl,
  parseProxyUrl,
  proxyUrlRule,
} from '../../../connection/proxy/proxy-url.js'
import { noSecret, Secret } from '../../../platform/secret.js'
import { listWithoutUserInfo, maskUserInfo } from '../../../platform/user-info.js'
import { formatNames } from '../../output/format-traits.js'
import {
  emptyMeans,
  optionalText,
  parseBool,
  parseChoice,
  parseCsvList,
  parseGoDurationMs,
  parseLocalPath,
  parseSafeInt,
  parseSafeUint,
  textOf,
  ValueError,
  withKind,
} from '../arguments/flag-values.js'
import type { Flag } from '../arguments/parse.js'
import { UserArg } from './user-arg.js'

/**
 * The effective values of the global flags, after applying the command line, the environment, the
 * context and the defaults.
 */
export interface GlobalOptions {
  readonly endpoints: readonly string[]
  readonly writeOut: string
  readonly tableStyle: 'ascii' | 'unicode'
  readonly color: 'auto' | 'always' | 'never'
  /** The columns to print. An empty list means the default columns. */
  readonly columns: readonly string[]
  /** The width that tables must fit, or 0 for that of the terminal. */
  readonly width: number
  readonly hex: boolean
  readonly debug: boolean
  readonly dialTimeoutMs: number
  readonly commandTimeoutMs: number
  /**
   * Whether --command-timeout was set explicitly. `snapshot save` has a deadline only in that case.
   */
  readonly isCommandTimeoutSet: boolean
  readonly keepaliveTimeMs: number
  readonly keepaliveTimeoutMs: number
  readonly maxRequestBytes: number
  readonly maxRecvBytes: number
  readonly insecureTransport: boolean
  readonly insecureDiscovery: boolean
  readonly insecureSkipTlsVerify: boolean
  /**
   * The path of the client certificate, or undefined if --cert was not set. An explicitly empty
   * path is rejected when connecting.
   */
  readonly cert: string | undefined
  /**
   * The path of the client's private key, or undefined if --key was not set. An explicitly empty
   * path is rejected when connecting.
   */
  readonly key: string | undefined
  /**
   * The path of the CA bundle, or undefined if --cacert was not set. An explicitly empty path is
   * rejected when connecting.
   */
  readonly cacert: string | undefined
  /** The name for SNI and for verifying the certificate. If it is empty, the host is used. */
  readonly tlsServerName: string
  /** The proxy for connections to members. If it is empty, they are direct. */
  readonly proxyUrl: ProxyUrl
  readonly user: UserArg
  readonly password: Secret
  readonly authJwtToken: Secret
  readonly discoverySrv: string
  readonly discoverySrvName: string
  /** The URL of the S3 server. If it is empty, the AWS environment variables and defaults apply. */
  readonly s3Endpoint: string
  readonly s3VirtualHosted: boolean
  /** The server-side encryption of uploads. If it is empty, the bucket's default applies. */
  readonly s3Sse: '' | 'AES256' | 'aws:kms' | 'aws:kms:dsse'
  readonly s3KmsKey: string
  /** The value of --context. The context that is actually in effect is `Settings.context`. */
  readonly context: string
  /** The value of --strict. `all` means the same as true. What is in effect is `ctx.isStrict`. */
  readonly strict: boolean | 'all'
}

/** The fields of `GlobalOptions` that hold the value of a flag. */
export type GlobalFlagKey = Exclude<keyof GlobalOptions, 'isCommandTimeoutSet'>

export interface GlobalFlag extends Flag {
  readonly key: GlobalFlagKey
  /** The name of the value's type in help, or undefined for a boolean flag. */
  readonly placeholder: string | undefined
  /** The default value as help and --debug print it. */
  readonly defaultText: string
  readonly description: string
  readonly default: GlobalOptions[GlobalFlagKey]
}

function booleanFlag(
  name: string,
  key: GlobalFlagKey,
  defaultValue: boolean,
  description: string,
): GlobalFlag {
  const kind = { isBoolean: true, parse: parseBool, placeholder: undefined }
  const texts = { defaultText: String(defaultValue), description }
  return { name, key, short: undefined, ...kind, ...texts, default: defaultValue }
}

function valueFlag(
  name: string,
  key: GlobalFlagKey,
  kind: { placeholder: string; parse: Flag['parse']; defaultText: string; default: unknown },
  description: string,
  { short }: { short?: string } = {},
): GlobalFlag {
  // The cast assumes that the default has the type of the flag's key; a test checks this for every
  // flag.
  const value = kind.default as GlobalOptions[GlobalFlagKey]
  return { name, key, short, isBoolean: false, ...kind, description, default: value }
}

const stringKind = (defaultText = '') => ({
  placeholder: 'string',
  parse: (arg: string): string => arg,
  defaultText,
  default: defaultText,
})

/** The empty string overrides a variable and a context, and so switches the setting off. */
const switchableKind = { ...stringKind(), parse: emptyMeans('off', stringKind().parse) }

/** As in etcdctl, the empty string means that the flag is not given, so a context still applies. */
const optionalKind = { ...stringKind(), parse: optionalText }

const fileKind = { ...stringKind(), parse: parseLocalPath, default: undefined }

const secretKind = {
  ...stringKind(),
  parse: emptyMeans('not given', (arg: string) => new Secret(arg)),
  default: noSecret,
}

const userKind = {
  ...stringKind(),
  parse: emptyMeans('not given', (arg: string) => new UserArg(arg)),
  default: new UserArg(''),
}

const proxyKind = {
  ...stringKind(),
  parse: emptyMeans('off', (arg: string): ProxyUrl => {
    const url = new ProxyUrl(arg)
    if (url.isEmpty || parseProxyUrl(url) !== undefined) return url
    throw Object.assign(new ValueError(proxyUrlRule), { shownValue: `${url}` })
  }),
  default: noProxy,
}

const durationKind = (defaultSeconds: number) => ({
  placeholder: 'duration',
  parse: parseGoDurationMs,
  defaultText: `${defaultSeconds}s`,
  default: defaultSeconds * 1000,
})

const sizeKind = { placeholder: 'int', parse: parseSafeInt, defaultText: '0', default: 0 }

/**
 * Returns the parser and default of a list flag. The flag's first occurrence replaces the default,
 * and later ones append.
 */
const listKind = (defaultText = '') => ({
  placeholder: 'strings',
  parse: (arg: string, previous: unknown): readonly string[] =>
    Array.isArray(previous) ? [...previous, ...parseCsvList(arg)] : parseCsvList(arg),
  defaultText,
  default: defaultText === '' ? [] : [defaultText],
})

const endpointsKind = {
  ...listKind('127.0.0.1:2379'),
  parse: (arg: string, previous: unknown) => listKind().parse(listWithoutUserInfo(arg), previous),
}

/** A list of --columns whose quotes are not valid in CSV. The error report explains them. */
export class ColumnListError extends ValueError {
  readonly list: string

  constructor(list: string, cause: ValueError) {
    super(cause.message, { cause })
    this.list = list
  }
}

export function parseColumns(arg: string, previous: unknown): readonly string[] {
  try {
    return listKind().parse(arg, previous)
  } catch (cause) {
    if (!(cause instanceof ValueError)) throw cause
    throw new ColumnListError(arg, cause)
  }
}

const columnsKind = {
  ...listKind(),
  parse: emptyMeans('off', withKind('columns', parseColumns)),
}

const contextKind = { ...stringKind(), parse: emptyMeans('off', textOf('context')) }

const enumKind = (choices: readonly string[]) => ({
  placeholder: 'string',
  parse: parseChoice(choices),
  defaultText: choices[0] ?? '',
  default: choices[0] ?? '',
})

/** Like `enumKind`, but the default is the empty string, which also overrides a context's value. */
const optionalEnumKind = (choices: readonly string[]) => ({
  ...stringKind(),
  parse: emptyMeans(
    'off',
    withKind(choices, (arg: string) => arg && parseChoice(choices)(arg)),
  ),
})

export const strictFlag: GlobalFlag = {
  ...booleanFlag(
    'strict',
    'strict',
    false,
    'exit with 1 at a likely mistake, which is otherwise at most a warning',
  ),
  parse(text) {
    try {
      return text.toLowerCase() === 'all' ? 'all' : parseBool(text)
    } catch {
      throw new ValueError('must be true, false or all')
    }
  },
}

export const etcdctlGlobalFlags: readonly GlobalFlag[] = [
  valueFlag('endpoints', 'endpoints', endpointsKind, 'comma-separated list of cluster endpoints'),
  valueFlag(
    'write-out',
    'writeOut',
    { ...stringKind('simple'), parse: textOf(formatNames.toSorted()) },
    `output format (${formatNames.toSorted().join(', ')})`,
    { short: 'w' },
  ),
  booleanFlag('hex', 'hex', false, 'print keys and values as hexadecimal bytes'),
  booleanFlag('debug', 'debug', false, 'print settings and connection details to standard error'),
  valueFlag(
    'dial-timeout',
    'dialTimeoutMs',
    durationKind(2),
    'timeout for logging in, not for connecting (0 means no limit)',
  ),
  valueFlag(
    'command-timeout',
    'commandTimeoutMs',
    durationKind(5),
    'timeout for short-running commands',
  ),
  valueFlag(
    'keepalive-time',
    'keepaliveTimeMs',
    durationKind(2),
    'keepalive ping interval during a request (at least 10s is used; 0 disables)',
  ),
  valueFlag(
    'keepalive-timeout',
    'keepaliveTimeoutMs',
    durationKind(6),
    'time to wait for the response to a keepalive ping',
  ),
  valueFlag(
    'max-request-bytes',
    'maxRequestBytes',
    sizeKind,
    'maximum request size (0 or less means 2 MiB)',
  ),
  valueFlag(
    'max-recv-bytes',
    'maxRecvBytes',
    sizeKind,
    'maximum response size (0 or less means 2 GiB)',
  ),
  booleanFlag(
    'insecure-transport',
    'insecureTransport',
    true,
    'disable TLS for endpoints without a scheme, unless a TLS flag is set',
  ),
  booleanFlag(
    'insecure-discovery',
    'insecureDiscovery',
    true,
    'accept discovered endpoints that do not use TLS',
  ),
  booleanFlag(
    'insecure-skip-tls-verify',
    'insecureSkipTlsVerify',
    false,
    "skip verification of the server's certificate (for testing only)",
  ),
  valueFlag('cert', 'cert', fileKind, 'client certificate file (PEM)'),
  valueFlag('key', 'key', fileKind, 'client private key file (PEM)'),
  valueFlag('cacert', 'cacert', fileKind, "CA bundle for verifying the server's certificate (PEM)"),
  valueFlag(
    'user',
    'user',
    userKind,
    'name or name:password; prompts for the password if it is omitted',
  ),
  valueFlag('password', 'password', secretKind, 'password; if set, --user is only the user name'),
  valueFlag(
    'auth-jwt-token',
    'authJwtToken',
    secretKind,
    'token to use instead of user and password',
  ),
  valueFlag(
    'discovery-srv',
    'discoverySrv',
    optionalKind,
    'domain to query for SRV records of the endpoints',
    {
      short: 'd',
    },
  ),
  valueFlag(
    'discovery-srv-name',
    'discoverySrvName',
    optionalKind,
    'service name suffix for SRV discovery',
  ),
]

export const globalFlags: readonly GlobalFlag[] = [
  ...etcdctlGlobalFlags,
  valueFlag(
    'table-style',
    'tableStyle',
    enumKind(['ascii', 'unicode']),
    'table border style: ascii, unicode',
  ),
  valueFlag('columns', 'columns', columnsKind, 'fields to print, in order: FIELD,TITLE:FIELD,...'),
  valueFlag(
    'width',
    'width',
    { ...sizeKind, parse: parseSafeUint },
    "width that tables must fit, also in a pipe (0 means the terminal's)",
  ),
  valueFlag(
    'color',
    'color',
    enumKind(['auto', 'always', 'never']),
    'when to use color: auto, always, never',
  ),
  valueFlag(
    'tls-server-name',
    'tlsServerName',
    switchableKind,
    "name to expect in the server's certificate, instead of the endpoint's host",
  ),
  valueFlag(
    'proxy-url',
    'proxyUrl',
    proxyKind,
    'proxy for all connections to members: socks5://HOST:PORT or http://HOST:PORT',
  ),
  valueFlag(
    's3-endpoint',
    's3Endpoint',
    { ...stringKind(), parse: emptyMeans('off', maskUserInfo) },
    'S3-compatible server for s3:// URLs, if not AWS',
  ),
  booleanFlag(
    's3-virtual-hosted',
    's3VirtualHosted',
    false,
    'put the bucket in the host name of --s3-endpoint, not in the path',
  ),
  valueFlag(
    's3-sse',
    's3Sse',
    optionalEnumKind(['AES256', 'aws:kms', 'aws:kms:dsse']),
    'server-side encryption of uploads to S3: AES256, aws:kms, aws:kms:dsse',
  ),
  valueFlag('s3-kms-key', 's3KmsKey', switchableKind, 'KMS key that encrypts uploads to S3'),
  valueFlag('context', 'context', contextKind, 'name of the context to use (see "help context")'),
  strictFlag,
]

/** The flags whose value is a path, or else the PEM text itself. */
export const fileKeys = globalFlags.filter((it) => it.parse.kind === 'path').map(({ key }) => key)

/** Returns the name of the environment variable for a global flag. */
export function envVariableName(name: string): string {
  const prefix = name === 'context' || name === 'strict' ? 'TSCTL' : 'ETCDCTL'
  return `${prefix}_${name.toUpperCase().replaceAll('-', '_')}`
}

/**
 * A context: a named cluster configuration with values for the global flags and a few settings that
 * have no flag.
 */
export interface ClusterContext {
  readonly name: string
  /**
   * Whether the context was named by --context or TSCTL_CONTEXT, rather than selected by `context
   * use`.
   */
  readonly isExplicit: boolean
  /**
   * Set if a flag names the endpoints. They may be another cluster's, so only `guard` applies,
   * unless `overridesFor()` finds that they are the context's own.
   */
  readonly isGuardOnly?: true
  /** The parsed values of the global flags, by key. */
  readonly values: Readonly<Partial<Record<GlobalFlagKey, unknown>>>
  /**
   * Returns what to add to `values` for the selected endpoints, or undefined unless the context
   * lists all of them.
   */
  overridesFor(selected: SelectedEndpoints): ClusterContext['values'] | undefined
  /** A shell command that prints the user's password. */
  readonly passwordCommand: string | undefined
  /** The directory or S3 URL in which `backup follow` keeps the backup of this cluster. */
  readonly backupLocation: string | undefined
  /** The restrictions on writes and deletions, or undefined if there are none. */
  readonly guard: GuardRules | undefined
}

/** The part of a context that protects its cluster, however a command names that cluster. */
export type GuardingContext = Pick<ClusterContext, 'guard' | 'backupLocation'>

export type SelectedEndpoints = Pick<GlobalOptions, 'endpoints' | 'discoverySrv'>

/** Where the value of a global flag came from. */
export type SettingOrigin = 'flag' | 'context' | 'variable' | 'default'

/** The effective value of one global flag. */
export interface Setting {
  readonly flag: GlobalFlag
  readonly value: unknown
  readonly origin: SettingOrigin
}

/** The resolved global flags, with the origin of each value and the context in effect. */
export interface Settings {
  /** One entry for each global flag. */
  readonly all: readonly Setting[]
  readonly options: GlobalOptions
  readonly context: ClusterContext | undefined
  /** The context whose guards apply: `context`, or a named one with `isGuardOnly`. */
  readonly guardContext: ClusterContext | undefined
  /** A shell command that prints the password. It is used if there is a user but no password. */
  readonly passwordCommand: string | undefined
}
