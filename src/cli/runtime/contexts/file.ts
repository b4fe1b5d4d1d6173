// This module reads the contexts file, in which users save cluster configurations by name:
//
//     current: prod
//     contexts:
//       prod:
//         endpoints: [https://10.0.0.1:2379, https://10.0.0.2:2379]
//         cacert: ca.crt                     # relative to this file; ~/ is the home directory
//         user: root
//         passwordCommand: pass show etcd/prod
//         readOnly: true                     # reject all writes
//         protect: [/registry/]              # reject deletions under these prefixes
//         backup: /backup/prod               # where `backup follow` writes; or s3://BUCKET/prod
//
// The other fields are named after the global flags. Case, `-` and `_` are ignored in field names,
// so that writing `read-only` for `readOnly` does not silently allow writes. A context with an
// unknown field only reads, because that field may be a misspelled guard or one of a newer version.

import path from 'node:path'
import type { GuardRules } from '../../../connection/contracts/guard.js'
import { decodeTextFile, InputError, normalizeLineEnds } from '../../../data/documents/file-text.js'
import { escapeInvisible } from '../../../data/documents/invisible-characters.js'
import { directoryRanges } from '../../../data/keyspace/key-directory.js'
import { formatServerQuery, parseS3Location } from '../../../data/s3/location.js'
import { absolutePath } from '../../../platform/files/absolute-path.js'
import { readSmallFile } from '../../../platform/files/small-file.js'
import { isBucketPath, urlSchemeOf } from '../../../platform/files/url-scheme.js'
import { isPemText } from '../../../platform/pem-text.js'
import { systemErrorText } from '../../../platform/system-error.js'
import { listWithoutUserInfo } from '../../../platform/user-info.js'
import { argToBytes } from '../../command-line/arguments/argument.js'
import { parseBool, ValueError } from '../../command-line/arguments/flag-values.js'
import type { ContextsLocation } from '../../command-line/flags/contexts-location.js'
import {
  type ClusterContext,
  fileKeys,
  type GlobalFlag,
  type GuardingContext,
  globalFlags,
} from '../../command-line/flags/global-flags.js'
import { UserArg } from '../../command-line/flags/user-arg.js'
import { UsageError } from '../../errors.js'
import { formatSuggestedCommand } from '../suggested/suggested-command.js'
import { type ContextsContent, createConfigError, normalizeFieldName } from './content.js'
import { listsAnyEndpoint, mentionsAnyEndpoint, overridesForEndpoints } from './own-endpoints.js'
import { parsePlainYaml } from './plain-yaml.js'
import { describeBadPrefix } from './protected-prefix.js'

/** The parsed contexts file. Each context is validated only when it is requested. */
export interface Contexts {
  readonly file: string
  /** The name of the context that `context use` selected. */
  readonly currentName: string | undefined
  readonly names: readonly string[]
  /**
   * Returns the context with this name. `isExplicit` is false if the name is that of the current
   * context rather than one that the user gave.
   * @throws UsageError if the context does not exist or is invalid
   */
  getContext(name: string, isExplicit: boolean): ClusterContext
  /**
   * Returns the protected prefixes, even of a context that is otherwise invalid or does not exist.
   * @throws UsageError if they may have been misread
   */
  prefixesOf(name: string): readonly string[]
}

/** The global flags that a context cannot set. */
const excludedFlags: readonly string[] = ['context', 'debug', 'strict']

/** The global flags that a context can set. */
export const contextFlags: readonly GlobalFlag[] = globalFlags.filter(
  ({ name }) => !excludedFlags.includes(name),
)

/** The fields of a context that do not correspond to a global flag. */
export const contextOnlyFields = ['passwordCommand', 'readOnly', 'protect', 'backup'] as const

const knownFields = new Set(
  [...contextFlags.map(({ name }) => name), ...contextOnlyFields].map(normalizeFieldName),
)

/** Loads the context `name`, or else the current context. Returns undefined if there is neither. */
export async function loadContext(
  location: ContextsLocation,
  name: string | undefined,
): Promise<ClusterContext | undefined> {
  const text = await readContextsText(location.file)
  // Skip the YAML parser, which is slow to load, if the file cannot have a current context.
  if (name === undefined && !text?.includes('current')) return undefined
  const contexts = await parseContexts(text, location)
  const selectedName = name ?? contexts.currentName
  return selectedName === undefined
    ? undefined
    : contexts.getContext(selectedName, name !== undefined)
}

/**
 * Returns the current context if it lists one of `endpoints`. If the file is invalid and mentions
 * one of them, the context's guard is unknown, and the result has one that refuses every write.
 */
export async function loadDefaultContext(
  location: ContextsLocation,
  endpoints: readonly string[],
): Promise<GuardingContext | undefined> {
  let name = 'in the configuration file'
  let text: string | undefined
  try {
    text = await readContextsText(location.file)
    if (!text?.includes('current')) return undefined
    const { currentName, getContext } = await parseContexts(text, location)
    if (currentName === undefined) return undefined
    name = currentName
    const context = getContext(name, false)
    return listsAnyEndpoint(context.values, endpoints) ? context : undefined
  } catch (error) {
    if (!(error instanceof UsageError)) throw error
    // Such a file belongs to another user, as after `sudo` with the caller's HOME.
    if (error instanceof UnreadableFileError) return undefined
    if (text !== undefined && !mentionsAnyEndpoint(text, endpoints)) return undefined
    const guard = createGuardRules(name, { isReadOnly: false, prefixes: [], damage: error.message })
    return { guard, backupLocation: undefined }
  }
}

class UnreadableFileError extends UsageError {}

export const readContexts = async (location: ContextsLocation): Promise<Contexts> =>
  parseContexts(await readContextsText(location.file), location)

/** Reads the contexts file as text. Returns undefined if it does not exist. */
export async function readContextsText(file: string | undefined): Promise<string | undefined> {
  if (file === undefined) return undefined
  try {
    return normalizeLineEnds(decodeTextFile(await readSmallFile(file), file))
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code === 'ENOENT' || code === 'ENOTDIR') return undefined
    if (error instanceof InputError) throw new UsageError(error.message, 'failure')
    const reason = systemErrorText(error) ?? error
    throw new UnreadableFileError(`${file} cannot be read: ${reason}`, 'failure')
  }
}

async function parseContexts(
  text: string | undefined,
  { file, home }: ContextsLocation,
): Promise<Contexts> {
  if (file === undefined) {
    const missing = 'home directory (HOME or XDG_CONFIG_HOME)'
    return emptyContexts({ file: missing, reason: `there is no ${missing}` })
  }
  if (text === undefined) {
    return emptyContexts({ file, reason: `the configuration file ${file} does not exist` })
  }
  return toContexts(await parseContent(text, file), { file, home })
}

/** Parses the text of the contexts file with the fastest parser that can read it. */
async function parseContent(text: string, file: string): Promise<ContextsContent> {
  return parsePlainYaml(text) ?? (await import('./document.js')).parseContextsDocument(text, file)
}

function toContexts(
  document: ContextsContent,
  { file, home }: { file: string; home: string | undefined },
): Contexts {
  const mappingAt = (value: unknown, keys: readonly string[]): Record<string, unknown> => {
    if (isBlank(value)) return {}
    if (typeof value === 'object' && !Array.isArray(value)) return { ...value }
    const label = keys.at(-1) ?? 'the file'
    throw createConfigError(
      file,
      document.lineOf(keys),
      `${label} is not a mapping (lines of \`name: value\`)`,
    )
  }
  const topLevel = mappingAt(document.content, [])
  const { current, contexts } = topLevel
  const contextsByName = mappingAt(contexts, ['contexts'])
  for (const [keys, mapping] of [
    [[], topLevel],
    [['contexts'], contextsByName],
  ] as const) {
    const [field] = Object.entries(mapping).find(isGuardField) ?? []
    if (field === undefined) continue
    const message = `${field} is outside every context; indent it like "endpoints"`
    throw createConfigError(file, document.lineOf([...keys, field]), message)
  }
  const names = Object.keys(contextsByName)
  if (!isBlank(current) && typeof current !== 'string') {
    throw createConfigError(
      file,
      document.lineOf(['current']),
      '"current" must be the name of a context',
    )
  }
  return {
    file,
    currentName: isBlank(current) ? undefined : current,
    names,
    prefixesOf(name) {
      const spaceError = document.spaceErrors?.get(name)
      if (spaceError !== undefined) throw spaceError
      if (!names.includes(name)) return []
      const fields = mappingAt(contextsByName[name], ['contexts', name])
      return new ContextParser({ document, file, name, home }).parsePrefixes(fields).prefixes
    },
    getContext(name, isExplicit) {
      if (!Object.hasOwn(contextsByName, name)) {
        if (!isExplicit) {
          const available = `the file has ${formatNames(names)}`
          const message = `the current context ${name} does not exist; ${available}`
          throw createConfigError(file, document.lineOf(['current']), message)
        }
        throw new UsageError(
          `no context ${name} in ${file}; available contexts: ${formatNames(names)}`,
          'failure',
        )
      }
      const fields = mappingAt(contextsByName[name], ['contexts', name])
      return {
        name,
        isExplicit,
        ...new ContextParser({ document, file, name, home }).parse(fields),
      }
    },
  }
}

/** A context may be named `protect`, but then its value is a mapping. */
const isGuardField = ([name, value]: [string, unknown]): boolean =>
  ['readonly', 'protect'].includes(normalizeFieldName(name)) &&
  !isBlank(value) &&
  (typeof value === 'string' || Array.isArray(value))

/**
 * Formats an unknown field, whose name may be a part of a password: `{ password:secret }` and
 * `password sec: ret` lack a separator, and `{ password: sec,ret }` has a field without a value.
 */
const formatUnknownField = (name: string, value: unknown): string =>
  isBlank(value) && !/[:=]/.test(name)
    ? 'a name without a value'
    : escapeInvisible(unknownNamePattern.exec(name)?.[0] ?? '')

/** Matches a name up to its first separator, which is included only if it cannot be recognized. */
const unknownNamePattern = /^\s*(?:[^:=\s]|\ufeff)*[^\S \t\n]?/

const formatNames = (names: readonly string[]): string => names.join(', ') || 'none'

const isBlank = (value: unknown): value is undefined | null | '' =>
  value === undefined || value === null || value === ''

const emptyContexts = ({ file, reason }: { file: string; reason: string }): Contexts => ({
  file,
  currentName: undefined,
  names: [],
  prefixesOf: () => [],
  getContext(name) {
    throw new UsageError(`no context ${name}: ${reason}`, 'failure')
  },
})

/** Validates the fields of one context and converts them to a `ClusterContext`. */
class ContextParser {
  readonly #document: ContextsContent
  readonly #file: string
  readonly #name: string
  readonly #home: string | undefined
  readonly #spaceError: UsageError | undefined

  constructor(options: {
    document: ContextsContent
    file: string
    name: string
    home: string | undefined
  }) {
    this.#document = options.document
    this.#file = options.file
    this.#name = options.name
    this.#home = options.home
    this.#spaceError = options.document.spaceErrors?.get(options.name)
  }

  parse(fields: Readonly<Record<string, unknown>>): Omit<ClusterContext, 'name' | 'isExplicit'> {
    const byName = new Map<string, { field: string; value: unknown }>()
    for (const [field, value] of Object.entries(fields)) {
      const normalizedName = normalizeFieldName(field)
      if (knownFields.has(normalizedName) && byName.has(normalizedName))
        throw this.#fieldError(field, 'this field appears twice')
      byName.set(normalizedName, { field, value })
    }
    const read = <T>(name: string, parseValue: (value: unknown) => T): T | undefined => {
      const { field, value } = byName.get(normalizeFieldName(name)) ?? {}
      return field === undefined || isBlank(value)
        ? undefined
        : this.#parseField(field, value, parseValue)
    }
    const values = Object.fromEntries(
      contextFlags.flatMap((flag) => {
        const value = read(flag.name, (rawValue) => this.#parseFlagValue(flag, rawValue))
        return value === undefined ? [] : [[flag.key, value]]
      }),
    )
    const lineOf = (field: string): number => this.#document.lineOf(['contexts', this.#name, field])
    const isKnown = (field: string): boolean => knownFields.has(normalizeFieldName(field))
    const unknownFields = Object.keys(fields)
      .filter((field) => !isKnown(field))
      .map((field) => ({ name: formatUnknownField(field, fields[field]), line: lineOf(field) }))
    if (values.endpoints === undefined && values.discoverySrv === undefined) {
      const list = unknownFields.map(({ name, line }) => `${name} (line ${line})`).join(', ')
      const hint = list === '' ? '' : `; unknown fields: ${list}`
      throw this.#fieldError('', `the context ${this.#name} has no endpoints${hint}`)
    }
    const isReadOnly = read('readOnly', parseBooleanField) ?? false
    const { prefixes, problem } = this.parsePrefixes(fields)
    const [unknownField] = unknownFields.map(
      ({ name, line }) =>
        `${this.#file}:${line}: unknown field: ${name}; ` +
        'the fields that restrict writes are "readOnly" and "protect"',
    )
    const { field: readOnlyField, value: readOnly } =
      byName.get(normalizeFieldName('readOnly')) ?? {}
    const blankReadOnly =
      readOnlyField !== undefined && isBlank(readOnly)
        ? this.#fieldError(readOnlyField, `${readOnlyField} is empty; write true or false`).message
        : undefined
    const damage = this.#spaceError?.message ?? unknownField ?? problem ?? blankReadOnly
    return {
      values: withSplitUser(values),
      overridesFor: (selected) => overridesForEndpoints(values, selected),
      passwordCommand: read('passwordCommand', parseString),
      backupLocation: read('backup', (value) => {
        const location = this.#resolvePath(parseString(value))
        // Attach the S3 endpoint to the URL, because another cluster's backup may be on a different
        // server.
        const { s3Endpoint: endpoint, s3VirtualHosted } = values
        if (typeof endpoint !== 'string' || !isBucketPath(location)) return location
        return `${location}${formatServerQuery({ endpoint, isVirtualHosted: !!s3VirtualHosted })}`
      }),
      guard:
        isReadOnly || prefixes.length > 0 || damage !== undefined
          ? createGuardRules(this.#name, { isReadOnly, prefixes, damage })
          : undefined,
    }
  }

  /** `problem` names the line, and the first prefix that does not protect what it seems to. */
  parsePrefixes(fields: Readonly<Record<string, unknown>>) {
    const [field = '', value] =
      Object.entries(fields).find(([name]) => normalizeFieldName(name) === 'protect') ?? []
    const prefixes = isBlank(value) ? [] : this.#parseField(field, value, parseStringList)
    // A template with an unset variable leaves the field blank.
    const written = field !== '' && isBlank(value) ? [''] : prefixes
    const reason = written.map(describeBadPrefix).find(Boolean)
    return { prefixes, problem: reason && this.#fieldError(field, reason).message }
  }

  #parseField<T>(field: string, value: unknown, parseValue: (value: unknown) => T): T {
    try {
      return parseValue(value)
    } catch (error) {
      if (!(error instanceof ValueError)) throw error
      throw this.#spaceError ?? this.#fieldError(field, `${field}: ${error.message}`)
    }
  }

  #parseFlagValue(flag: GlobalFlag, value: unknown): unknown {
    if (flag.isBoolean) return parseBooleanField(value)
    if (flag.key === 'endpoints') return parseEndpointList(value)
    if (flag.placeholder === 'strings') return parseStringList(value)
    const text = parseString(value)
    const isFile = fileKeys.includes(flag.key)
    return isFile && !isPemText(text) ? this.#resolvePath(text) : flag.parse(text, undefined)
  }

  #resolvePath(text: string): string {
    // An unsupported URL is refused when it is used, so that the rest of the context still works.
    if (urlSchemeOf(text) !== undefined || parseS3Location(text) !== undefined) return text
    const isHomeRelative = this.#home !== undefined && /^~[/\\]/.test(text)
    return isHomeRelative
      ? path.join(this.#home ?? '', text.slice(2))
      : absolutePath(path.dirname(this.#file), text)
  }

  #fieldError(field: string, message: string): UsageError {
    const line = this.#document.lineOf(['contexts', this.#name, field])
    return createConfigError(this.#file, line, message)
  }
}

function parseString(value: unknown): string {
  if (typeof value === 'string') return value
  throw new ValueError('must be a single value')
}

function parseStringList(value: unknown): readonly string[] {
  if (Array.isArray(value)) return value.map(parseString)
  return parseString(value)
    .split(',')
    .map((text) => text.trim())
}

const parseEndpointList = (value: unknown): readonly string[] =>
  parseStringList(listWithoutUserInfo(parseStringList(value).join(',')))

function parseBooleanField(value: unknown): boolean {
  try {
    return parseBool(parseString(value))
  } catch {
    throw new ValueError('must be true or false')
  }
}

/** Splits `user: root:secret` into user and password, as for --user. */
function withSplitUser(values: Readonly<Record<string, unknown>>): Record<string, unknown> {
  const { user, password } = values
  if (!(user instanceof UserArg) || password !== undefined || !user.password) return values
  return { ...values, user: new UserArg(user.name), password: user.password }
}

const protectedPrefix = (prefix: string) => ({
  prefix,
  ranges: directoryRanges({ prefix: argToBytes(prefix), separator: argToBytes('/') }),
})

function createGuardRules(
  context: string,
  {
    prefixes,
    ...rules
  }: Pick<GuardRules, 'isReadOnly' | 'damage'> & { prefixes: readonly string[] },
): GuardRules {
  const formatChange = (flags: readonly string[]): string =>
    formatSuggestedCommand(['context', 'set', context, ...flags])
  return {
    context,
    change: formatChange([]),
    ...rules,
    protected: prefixes.map(protectedPrefix),
    formatUnprotectCommand: (lifted) => formatChange(lifted.map((it) => `--unprotect=${it}`)),
  }
}
