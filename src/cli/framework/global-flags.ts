// global-flags.ts: the flags that every command takes, as data: what they are called, what they
// hold, what they mean. Parser, environment, `options` and --debug all read this one list.
//
// Each has a variable: ETCDCTL_ and its name in capitals, `_` for `-`. Those of the last group are
// ours; etcdctl does not know them. --context has one of a name of its own, TSCTL_CONTEXT.
import type { GuardRules } from '../../connection/guard.js'
import type { Flag } from './parse.js'
import { boolean, count, durationMs, list, ValueError } from './values.js'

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
  readonly commandTimeoutGiven: boolean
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

export type Key = Exclude<keyof GlobalOptions, 'commandTimeoutGiven'>

export interface GlobalFlag extends Flag {
  readonly key: Key
  /** As help names the kind of value; undefined for a boolean. */
  readonly placeholder: string | undefined
  /** As help and --debug write it. */
  readonly defaultText: string
  readonly description: string
  readonly default: GlobalOptions[Key]
  /** Its value is nobody's business: --debug does not show it. */
  readonly isSecret: boolean
}

function bool(name: string, key: Key, initial: boolean, description: string): GlobalFlag {
  const kind = { isBoolean: true, read: boolean, placeholder: undefined }
  const texts = { defaultText: String(initial), description }
  return { name, key, short: undefined, ...kind, ...texts, default: initial, isSecret: false }
}

function flag(
  name: string,
  key: Key,
  kind: { placeholder: string; read: Flag['read']; defaultText: string; default: unknown },
  description: string,
  { short, isSecret = false }: { short?: string; isSecret?: boolean } = {},
): GlobalFlag {
  // The reader of a flag gives the type of its key, and its default is what it would read:
  // test/commands/global-flags.test.ts goes through all of them.
  const value = kind.default as GlobalOptions[Key]
  return { name, key, short, isBoolean: false, ...kind, description, default: value, isSecret }
}

const text = (defaultText = '') => ({
  placeholder: 'string',
  read: (word: string): string => word,
  defaultText,
  default: defaultText,
})

const file = { ...text(), default: undefined }

const seconds = (initial: number) => ({
  placeholder: 'duration',
  read: durationMs,
  defaultText: `${initial}s`,
  default: initial * 1000,
})

const size = { placeholder: 'int', read: count, defaultText: '0', default: 0 }

/** Repeating the flag adds to the list; its first word replaces the default. */
const strings = (defaultText = '') => ({
  placeholder: 'strings',
  read: (word: string, before: unknown): readonly string[] =>
    Array.isArray(before) ? [...before, ...list(word)] : list(word),
  defaultText,
  default: defaultText === '' ? [] : [defaultText],
})

const oneOf = (choices: readonly string[]) => ({
  placeholder: 'string',
  read: (word: string): string => {
    if (choices.includes(word)) return word
    throw new ValueError(`must be one of ${choices.join(', ')}`)
  },
  defaultText: choices[0] ?? '',
  default: choices[0] ?? '',
})

export const globalFlags: readonly GlobalFlag[] = [
  flag(
    'endpoints',
    'endpoints',
    strings('127.0.0.1:2379'),
    'addresses of the cluster, separated by commas',
  ),
  flag(
    'write-out',
    'writeOut',
    text('simple'),
    'output format (csv, fields, json, jsonl, markdown, protobuf, simple, table, yaml)',
    { short: 'w' },
  ),
  bool('hex', 'hex', false, 'print keys and values as hexadecimal bytes'),
  bool('debug', 'debug', false, 'print settings and connection details to standard error'),
  flag('dial-timeout', 'dialTimeoutMs', seconds(2), 'time limit of authentication'),
  flag('command-timeout', 'commandTimeoutMs', seconds(5), 'time limit of a short command'),
  flag(
    'keepalive-time',
    'keepaliveTimeMs',
    seconds(2),
    'time between pings of the server during a call; at least 10s',
  ),
  flag('keepalive-timeout', 'keepaliveTimeoutMs', seconds(6), 'time limit of the answer to a ping'),
  flag('max-request-bytes', 'maxRequestBytes', size, 'largest request to send; 0: 2 MiB'),
  flag('max-recv-bytes', 'maxRecvBytes', size, 'largest answer to accept; 0: 2 GiB'),
  bool('insecure-transport', 'insecureTransport', true, 'no TLS to endpoints without a scheme'),
  bool(
    'insecure-discovery',
    'insecureDiscovery',
    true,
    'accept discovered endpoints that do not use TLS',
  ),
  bool(
    'insecure-skip-tls-verify',
    'insecureSkipTlsVerify',
    false,
    "do not check the server's certificate (for tests only)",
  ),
  flag('cert', 'cert', file, 'file with the client certificate, PEM'),
  flag('key', 'key', file, 'file with the key of the client certificate, PEM'),
  flag('cacert', 'cacert', file, "file with the authorities of the server's certificate, PEM"),
  flag('user', 'user', text(), 'name or name:password; asks for a password that is not given'),
  flag('password', 'password', text(), 'password; --user is then only the name', {
    isSecret: true,
  }),
  flag('auth-jwt-token', 'authJwtToken', text(), 'token to use instead of user and password', {
    isSecret: true,
  }),
  flag('discovery-srv', 'discoverySrv', text(), 'domain whose SRV records name the endpoints', {
    short: 'd',
  }),
  flag('discovery-srv-name', 'discoverySrvName', text(), 'suffix of the service in SRV records'),

  flag('table-style', 'tableStyle', oneOf(['ascii', 'unicode']), 'lines of tables: ascii, unicode'),
  flag('columns', 'columns', strings(), 'columns to print, in this order: key,modRevision'),
  flag('color', 'color', oneOf(['auto', 'always', 'never']), 'colour: auto, always, never'),
  flag('s3-endpoint', 's3Endpoint', text(), 'server of s3://BUCKET/NAME, unless it is at AWS'),
  flag('context', 'context', text(), 'name of the cluster to use: see help context'),
]

export function variableOf(name: string): string {
  if (name === 'context') return 'TSCTL_CONTEXT'
  return `ETCDCTL_${name.toUpperCase().replaceAll('-', '_')}`
}

/** What is known of one cluster by its name: settings of these flags, and what has no flag. */
export interface ClusterContext {
  readonly name: string
  /** Named for this command, by --context or TSCTL_CONTEXT; else the one that `use` chose. */
  readonly isNamed: boolean
  /** As the flags would read them, by their keys. */
  readonly values: Readonly<Partial<Record<Key, unknown>>>
  /** Prints the password of the user. */
  readonly passwordCommand: string | undefined
  /** Folder of the backup that follows the cluster. */
  readonly backup: string | undefined
  /** Undefined: everything is allowed. */
  readonly guard: GuardRules | undefined
}

export type Origin = 'flag' | 'context' | 'variable' | 'default'

export interface Setting {
  readonly flag: GlobalFlag
  readonly value: unknown
  readonly origin: Origin
}

/** What the flags came to. */
export interface Settings {
  readonly all: readonly Setting[]
  readonly options: GlobalOptions
  readonly context: ClusterContext | undefined
  /** Prints the password, where there is a user and no password. */
  readonly passwordCommand: string | undefined
}
