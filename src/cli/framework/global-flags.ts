// global-flags.ts: the flags that every command takes, as data: what they are called, what they
// hold, what they mean. Parser, environment, `options` and --debug all read this one list.
//
// Each has a variable: ETCDCTL_ and its name in capitals, `_` for `-`. Those of the last group are
// ours; etcdctl does not know them. --context has one of a name of its own, TSCTL_CONTEXT.
import type { GuardRules } from '../../connection/guard.js'
import {
  parseBool,
  parseCsvList,
  parseGoDurationMs,
  parseSafeInt,
  ValueError,
} from './flag-values.js'
import type { Flag } from './parse.js'

/** The flags with their values, after command line, environment and defaults. */
export interface GlobalOptions {
  readonly endpoints: readonly string[]
  readonly writeOut: string
  readonly tableStyle: 'ascii' | 'unicode'
  readonly color: 'auto' | 'always' | 'never'
  /** Empty: all of them. */
  readonly columns: readonly string[]
  readonly hex: boolean
  readonly debug: boolean
  readonly dialTimeoutMs: number
  readonly commandTimeoutMs: number
  /** snapshot save has a deadline only when --command-timeout or its variable was given. */
  readonly isCommandTimeoutSet: boolean
  readonly keepaliveTimeMs: number
  readonly keepaliveTimeoutMs: number
  readonly maxRequestBytes: number
  readonly maxRecvBytes: number
  readonly insecureTransport: boolean
  readonly insecureDiscovery: boolean
  readonly insecureSkipTlsVerify: boolean
  /** Undefined: not given. An empty name, given, is refused when the connection is made. */
  readonly cert: string | undefined
  readonly key: string | undefined
  readonly cacert: string | undefined
  readonly user: string
  readonly password: string
  readonly authJwtToken: string
  readonly discoverySrv: string
  readonly discoverySrvName: string
  /** Empty: see bucketSettings(). */
  readonly s3Endpoint: string
  /** The name that was given; for the context that counts see contexts/. */
  readonly context: string
}

export type GlobalFlagKey = Exclude<keyof GlobalOptions, 'commandTimeoutGiven'>

export interface GlobalFlag extends Flag {
  readonly key: GlobalFlagKey
  /** As help names the kind of value; undefined for a boolean. */
  readonly placeholder: string | undefined
  /** As help and --debug write it. */
  readonly defaultText: string
  readonly description: string
  readonly default: GlobalOptions[GlobalFlagKey]
  /** Its value is nobody's business: --debug does not show it. */
  readonly isSecret: boolean
}

function booleanFlag(
  name: string,
  key: GlobalFlagKey,
  defaultValue: boolean,
  description: string,
): GlobalFlag {
  const kind = { isBoolean: true, parse: parseBool, placeholder: undefined }
  const texts = { defaultText: String(defaultValue), description }
  return { name, key, short: undefined, ...kind, ...texts, default: defaultValue, isSecret: false }
}

function valueFlag(
  name: string,
  key: GlobalFlagKey,
  kind: { placeholder: string; parse: Flag['parse']; defaultText: string; default: unknown },
  description: string,
  { short, isSecret = false }: { short?: string; isSecret?: boolean } = {},
): GlobalFlag {
  // The reader of a flag gives the type of its key, and its default is what it would read:
  // test/commands/global-flags.test.ts goes through all of them.
  const value = kind.default as GlobalOptions[GlobalFlagKey]
  return { name, key, short, isBoolean: false, ...kind, description, default: value, isSecret }
}

const stringKind = (defaultText = '') => ({
  placeholder: 'string',
  parse: (arg: string): string => arg,
  defaultText,
  default: defaultText,
})

const fileKind = { ...stringKind(), default: undefined }

const durationKind = (defaultSeconds: number) => ({
  placeholder: 'duration',
  parse: parseGoDurationMs,
  defaultText: `${defaultSeconds}s`,
  default: defaultSeconds * 1000,
})

const sizeKind = { placeholder: 'int', parse: parseSafeInt, defaultText: '0', default: 0 }

/** Repeating the flag adds to the list; its first word replaces the default. */
const listKind = (defaultText = '') => ({
  placeholder: 'strings',
  parse: (arg: string, previous: unknown): readonly string[] =>
    Array.isArray(previous) ? [...previous, ...parseCsvList(arg)] : parseCsvList(arg),
  defaultText,
  default: defaultText === '' ? [] : [defaultText],
})

const enumKind = (choices: readonly string[]) => ({
  placeholder: 'string',
  parse: (arg: string): string => {
    if (choices.includes(arg)) return arg
    throw new ValueError(`must be one of ${choices.join(', ')}`)
  },
  defaultText: choices[0] ?? '',
  default: choices[0] ?? '',
})

export const globalFlags: readonly GlobalFlag[] = [
  valueFlag(
    'endpoints',
    'endpoints',
    listKind('127.0.0.1:2379'),
    'addresses of the cluster, separated by commas',
  ),
  valueFlag(
    'write-out',
    'writeOut',
    stringKind('simple'),
    'output format (csv, fields, json, jsonl, markdown, protobuf, simple, table, yaml)',
    { short: 'w' },
  ),
  booleanFlag('hex', 'hex', false, 'print keys and values as hexadecimal bytes'),
  booleanFlag('debug', 'debug', false, 'print settings and connection details to standard error'),
  valueFlag('dial-timeout', 'dialTimeoutMs', durationKind(2), 'time limit of authentication'),
  valueFlag(
    'command-timeout',
    'commandTimeoutMs',
    durationKind(5),
    'time limit of a short command',
  ),
  valueFlag(
    'keepalive-time',
    'keepaliveTimeMs',
    durationKind(2),
    'time between pings of the server during a call; at least 10s',
  ),
  valueFlag(
    'keepalive-timeout',
    'keepaliveTimeoutMs',
    durationKind(6),
    'time limit of the answer to a ping',
  ),
  valueFlag('max-request-bytes', 'maxRequestBytes', sizeKind, 'largest request to send; 0: 2 MiB'),
  valueFlag('max-recv-bytes', 'maxRecvBytes', sizeKind, 'largest answer to accept; 0: 2 GiB'),
  booleanFlag(
    'insecure-transport',
    'insecureTransport',
    true,
    'no TLS to endpoints without a scheme',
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
    "do not check the server's certificate (for tests only)",
  ),
  valueFlag('cert', 'cert', fileKind, 'file with the client certificate, PEM'),
  valueFlag('key', 'key', fileKind, 'file with the key of the client certificate, PEM'),
  valueFlag(
    'cacert',
    'cacert',
    fileKind,
    "file with the authorities of the server's certificate, PEM",
  ),
  valueFlag(
    'user',
    'user',
    stringKind(),
    'name or name:password; asks for a password that is not given',
  ),
  valueFlag('password', 'password', stringKind(), 'password; --user is then only the name', {
    isSecret: true,
  }),
  valueFlag(
    'auth-jwt-token',
    'authJwtToken',
    stringKind(),
    'token to use instead of user and password',
    {
      isSecret: true,
    },
  ),
  valueFlag(
    'discovery-srv',
    'discoverySrv',
    stringKind(),
    'domain whose SRV records name the endpoints',
    {
      short: 'd',
    },
  ),
  valueFlag(
    'discovery-srv-name',
    'discoverySrvName',
    stringKind(),
    'suffix of the service in SRV records',
  ),

  valueFlag(
    'table-style',
    'tableStyle',
    enumKind(['ascii', 'unicode']),
    'lines of tables: ascii, unicode',
  ),
  valueFlag('columns', 'columns', listKind(), 'columns to print, in this order: key,modRevision'),
  valueFlag('color', 'color', enumKind(['auto', 'always', 'never']), 'colour: auto, always, never'),
  valueFlag(
    's3-endpoint',
    's3Endpoint',
    stringKind(),
    'server of s3://BUCKET/NAME, unless it is at AWS',
  ),
  valueFlag('context', 'context', stringKind(), 'name of the cluster to use: see help context'),
]

export function envVariableName(name: string): string {
  if (name === 'context') return 'TSCTL_CONTEXT'
  return `ETCDCTL_${name.toUpperCase().replaceAll('-', '_')}`
}

/** What is known of one cluster by its name: settings of these flags, and what has no flag. */
export interface ClusterContext {
  readonly name: string
  /** Named for this command, by --context or TSCTL_CONTEXT; else the one that `use` chose. */
  readonly isExplicit: boolean
  /** As the flags would read them, by their keys. */
  readonly values: Readonly<Partial<Record<GlobalFlagKey, unknown>>>
  /** Prints the password of the user. */
  readonly passwordCommand: string | undefined
  /** Folder of the backup that follows the cluster. */
  readonly backup: string | undefined
  /** Undefined: everything is allowed. */
  readonly guard: GuardRules | undefined
}

export type SettingOrigin = 'flag' | 'context' | 'variable' | 'default'

export interface Setting {
  readonly flag: GlobalFlag
  readonly value: unknown
  readonly origin: SettingOrigin
}

/** What the flags came to. */
export interface Settings {
  readonly all: readonly Setting[]
  readonly options: GlobalOptions
  readonly context: ClusterContext | undefined
  /** Prints the password, where there is a user and no password. */
  readonly passwordCommand: string | undefined
}
