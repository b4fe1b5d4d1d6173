// This module turns the keys below a prefix into environment variables. For the prefix `app`:
//
//     key               variable
//     app/db/host       DB_HOST
//     app/2fa.secret    _2FA_SECRET
//
// It fails unless every key can be converted, because a program might misbehave if it were started
// with a setting missing, or with the value of another key.
import { isUtf8 } from 'node:buffer'
import { quoteGoString } from '../../../protocol/etcd/quote.js'
import { childPrefix, directoryRanges, type KeyDirectory } from '../key-directory.js'
import { type Source, SourceError } from '../sources/source.js'

/**
 * The maximum number of variables. It is more than any program needs, and more than operating
 * systems allow.
 */
const variablesMax = 10_000

/**
 * Keys that map to these names are rejected. The variables control which code runs, so permission
 * to write a key must not be enough to set them.
 */
const reservedNames = /^(PATH|NODE_OPTIONS|BASH_ENV|LD_.*|DYLD_.*)$/

/**
 * These variables control which code some programs run, or where they send their requests.
 * `EnvOptions.allowed` accepts them. No such list is complete; `EnvOptions.only` is.
 */
const riskyNames = new RegExp(
  `^(${[
    'NPM_CONFIG_.*|NODE_PATH|NODE_REPL_EXTERNAL_MODULE|BUN_OPTIONS|YARN_(RC_FILENAME|YARN_PATH)',
    'PYTHON(PATH|HOME|STARTUP|USERBASE|WARNINGS|BREAKPOINT|INSPECT)',
    'PERL5(OPT|LIB|DB)|PERLLIB|RUBY(OPT|LIB)|GEM_(HOME|PATH)|BUNDLE_GEMFILE',
    'JAVA_(TOOL_OPTIONS|OPTIONS|OPTS|HOME)|JDK_JAVA_OPTIONS|CLASSPATH',
    'PHPRC|PHP_INI_SCAN_DIR|LUA_(INIT|PATH|CPATH).*|DOTNET_STARTUP_HOOKS|GOFLAGS',
    'SHELL|SHELLOPTS|BASHOPTS|PROMPT_COMMAND|PS4|ZDOTDIR|HOME|EDITOR|VISUAL|PAGER',
    'GIT_(SSH|SSH_COMMAND|ASKPASS|EXEC_PATH|CONFIG.*)|GCONV_PATH|OPENSSL_(CONF|ENGINES|MODULES)',
    'COMSPEC|PATHEXT|PSMODULEPATH',
    '(HTTPS?|FTP|GRPC|SOCKS|ALL|NO)_PROXY|GOPROXY',
  ].join('|')})$`,
)

const risk = 'can inject code into some programs, or redirect their requests'

export interface EnvVariable {
  readonly name: string
  readonly key: Buffer
  readonly value: string
}

export interface EnvOptions {
  /** The names to set. Keys that map to other names are ignored. By default, all are set. */
  readonly only?: readonly string[] | undefined
  /** The names of `riskyNames` that keys may set. By default, all are set with a warning. */
  readonly allowed?: readonly string[] | undefined
  /** Receives each warning as a line. */
  warn(line: string): void
}

/**
 * Returns the variables for the keys of `directory`. Throws SourceError if a key cannot be a
 * variable, if two keys map to the same name, or if a risky name is not allowed.
 */
export async function readEnvVariables(
  source: Source,
  directory: KeyDirectory,
  { only, allowed, warn }: EnvOptions,
): Promise<EnvVariable[]> {
  const variables = new Map<string, EnvVariable>()
  for (const range of directoryRanges(directory)) {
    for await (const kvs of source.keyValues(range, { detail: 'values' })) {
      for (const { key, value } of kvs) {
        if (isFolderMarker({ key, value }, directory)) continue
        const segments = relativeSegments(key, directory)
        const name = variableName(segments.join(`${directory.separator}`))
        if (only !== undefined && !only.includes(name)) continue
        const problem = findProblem(name, value, variables.get(name))
        if (problem !== undefined) throw new SourceError(`${quoteGoString(key)} ${problem}`)
        if (variables.size === variablesMax) {
          throw new SourceError(`more than ${variablesMax} keys; use a longer prefix`)
        }
        const warning = only === undefined ? describeLostSegment(name, segments) : undefined
        if (warning !== undefined) warn(`Warning: ${quoteGoString(key)} ${warning}\n`)
        variables.set(name, { name, key: Buffer.from(key), value: `${value}` })
      }
    }
  }
  const risky = [...variables.values()].filter(
    ({ name }) => riskyNames.test(name) && !allowed?.includes(name),
  )
  if (allowed !== undefined && risky.length > 0) throw riskyVariablesError(risky)
  for (const { key, name } of risky)
    warn(`Warning: ${quoteGoString(key)} sets ${name}, a variable that ${risk}\n`)
  return [...variables.values()]
}

/** Consul stores a folder as an empty key, such as `shop/`. */
const isFolderMarker = (
  { key, value }: { key: Buffer; value: Buffer },
  { separator }: KeyDirectory,
): boolean => value.length === 0 && key.subarray(-separator.length).equals(separator)

function riskyVariablesError(risky: readonly EnvVariable[]): SourceError {
  const settings = risky.map(({ key, name }) => `${quoteGoString(key)} would set ${name}`)
  const names = risky.map(({ name }) => name)
  return new SourceError(
    `${settings.join(', and ')}; such a variable ${risk}. If that is intended, ` +
      `add --allow ${names.join(',')}; otherwise list the variables to set in --only`,
  )
}

/** Returns why a key cannot be the variable `name`. `other` already has that name. */
function findProblem(name: string, value: Buffer, other?: EnvVariable): string | undefined {
  if (other !== undefined)
    return `and ${quoteGoString(other.key)} would both become the variable ${name}`
  if (name === '') return 'has no letter or digit, so it cannot become a variable'
  if (reservedNames.test(name))
    return (
      `would set the variable ${name}; that is refused, ` +
      'because it controls which code programs run'
    )
  if (!isUtf8(value) || value.includes(0)) return 'has a binary value, which a variable cannot hold'
  return undefined
}

function describeLostSegment(name: string, segments: readonly string[]): string | undefined {
  const lost = segments.find((segment) => /\p{L}/u.test(segment) && variableName(segment) === '')
  if (lost === undefined) return undefined
  return (
    `sets ${name}: ${quoteGoString(Buffer.from(lost))} is left out of the name, ` +
    'because it has no ASCII letter or digit'
  )
}

/**
 * Returns the path segments of `key` below the prefix. For the key that equals the prefix itself,
 * it returns the last segment.
 */
function relativeSegments(key: Buffer, directory: KeyDirectory): string[] {
  const prefix = childPrefix(directory)
  const separator = `${directory.separator}`
  return key.length >= prefix.length
    ? `${key.subarray(prefix.length)}`.split(separator)
    : `${key}`.split(separator).slice(-1)
}

function variableName(path: string): string {
  const name = path
    .toUpperCase()
    .replace(/^[^A-Z0-9]+/, '')
    .replace(/[^A-Z0-9]/g, '_')
  return /^\d/.test(name) ? `_${name}` : name
}

/** Formats a variable as a `NAME=value` line for a shell, a .env file or `import`. */
export function formatAssignment({ name, value }: Omit<EnvVariable, 'key'>): string {
  // In an assignment, zsh expands `=command` at the start and after a colon.
  if (/^[\w%+,./:=@-]*$/.test(value) && !/(^|:)=/.test(value)) return `${name}=${value}\n`
  if (!value.includes("'")) return `${name}='${value}'\n`
  return `${name}="${value.replace(/["$\\`]/g, '\\$&')}"\n`
}
