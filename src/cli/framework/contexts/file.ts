// file.ts: the file of contexts, as people write it:
//
//     current: prod
//     contexts:
//       prod:
//         endpoints: [https://10.0.0.1:2379, https://10.0.0.2:2379]
//         cacert: ca.crt                     # beside this file; ~/ is the home directory
//         user: root
//         passwordCommand: pass show etcd/prod
//         readOnly: true
//         protect: [/registry/]
//         backup: /backup/prod               # what `backup follow` writes to; or s3://BUCKET/prod
//
// The other fields are the global flags by their names. Case, `-` and `_` make no difference, so
// that no guard is lost on a `read-only`. Fields that nobody knows are those of a newer version.
import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { rangesOf } from '../../../data/keyspace/level.js'
import { bucketPlace } from '../../../data/s3/place.js'
import { reasonOf } from '../../../platform/system-error.js'
import { bytes, UsageError } from '../context.js'
import { fileText } from '../file-text.js'
import { type ClusterContext, type GlobalFlag, globalFlags } from '../global-flags.js'
import { printedCommand } from '../printed-command.js'
import { boolean, ValueError } from '../values.js'
import type { ContextsDocument } from './document.js'
import type { ContextsFile } from './location.js'

export interface Contexts {
  readonly file: string
  /** The one that `use` chose. */
  readonly current: string | undefined
  readonly names: readonly string[]
  /** @throws UsageError for one that is not there, or has a mistake */
  context(name: string, isNamed: boolean): ClusterContext
  /** Fields of a context that this version does not know, with their lines. */
  unknown(name: string): readonly string[]
}

/** Of a field, whichever way it is spelled. */
export const plainName = (name: string): string => name.replaceAll(/[-_]/g, '').toLowerCase()

/** Flags that a context has no say in. */
const otherFlags: readonly string[] = ['context', 'debug']

export const contextFlags: readonly GlobalFlag[] = globalFlags.filter(
  ({ name }) => !otherFlags.includes(name),
)

export const ownFields = ['passwordCommand', 'readOnly', 'protect', 'backup'] as const

const known = new Set([...contextFlags.map(({ name }) => name), ...ownFields].map(plainName))

/** The context named, else the one that was chosen; undefined when none was. */
export async function contextOf(
  place: ContextsFile,
  name: string | undefined,
): Promise<ClusterContext | undefined> {
  if (name === '') throw new UsageError('--context needs the name of a context', 1)
  const text = await textOf(place.file)
  // Without reading YAML, which takes its time.
  if (name === undefined && !text?.includes('current')) return undefined
  const contexts = await contextsIn(text, place)
  const found = name ?? contexts.current
  return found === undefined ? undefined : contexts.context(found, name !== undefined)
}

export const readContexts = async (place: ContextsFile): Promise<Contexts> =>
  contextsIn(await textOf(place.file), place)

/** Undefined: there is no such file yet. */
export async function textOf(file: string | undefined): Promise<string | undefined> {
  if (file === undefined) return undefined
  try {
    return fileText(await readFile(file), file)
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code === 'ENOENT' || code === 'ENOTDIR') return undefined
    if (error instanceof UsageError) throw error
    throw new UsageError(`${file} cannot be read: ${reasonOf(error) ?? error}`, 1)
  }
}

async function contextsIn(
  text: string | undefined,
  { file, home }: ContextsFile,
): Promise<Contexts> {
  if (file === undefined) return noContexts('home directory (HOME or XDG_CONFIG_HOME)')
  if (text === undefined) return noContexts(file)
  const { mistake, parsedDocument } = await import('./document.js')
  const document = parsedDocument(text, file)
  const mappingAt = (value: unknown, keys: readonly string[]): Record<string, unknown> => {
    if (isNothing(value)) return {}
    if (typeof value === 'object' && !Array.isArray(value)) return { ...value }
    const what = keys.at(-1) ?? 'the file'
    throw mistake(
      file,
      document.lineOf(keys),
      `${what} is not a mapping (lines of \`name: value\`)`,
    )
  }
  const { current, contexts } = mappingAt(document.content, [])
  const all = mappingAt(contexts, ['contexts'])
  const names = Object.keys(all)
  if (!isNothing(current) && typeof current !== 'string') {
    throw mistake(file, document.lineOf(['current']), 'current is not the name of a context')
  }
  return {
    file,
    current: isNothing(current) ? undefined : current,
    names,
    context(name, isNamed) {
      if (!Object.hasOwn(all, name)) {
        if (!isNamed) {
          const what = `the current context ${name} does not exist; the file has ${listed(names)}`
          throw mistake(file, document.lineOf(['current']), what)
        }
        throw new UsageError(`no context ${name} in ${file}; it has ${listed(names)}`, 1)
      }
      const fields = mappingAt(all[name], ['contexts', name])
      return { name, isNamed, ...new Reading({ document, name, home }).context(fields) }
    },
    unknown: (name) =>
      Object.keys(mappingAt(all[name], ['contexts', name]))
        .filter((field) => !known.has(plainName(field)))
        .map((field) => `${field} (line ${document.lineOf(['contexts', name, field])})`),
  }
}

const listed = (names: readonly string[]): string => names.join(', ') || 'none'

const isNothing = (value: unknown): value is undefined | null | '' =>
  value === undefined || value === null || value === ''

const noContexts = (missing: string): Contexts => ({
  file: missing,
  current: undefined,
  names: [],
  context(name) {
    throw new UsageError(`no context ${name}: there is no ${missing}`, 1)
  },
  unknown: () => [],
})

class Reading {
  readonly #document: ContextsDocument
  readonly #name: string
  readonly #home: string | undefined

  constructor(parts: { document: ContextsDocument; name: string; home: string | undefined }) {
    this.#document = parts.document
    this.#name = parts.name
    this.#home = parts.home
  }

  context(fields: Readonly<Record<string, unknown>>): Omit<ClusterContext, 'name' | 'isNamed'> {
    const byName = new Map<string, { field: string; value: unknown }>()
    for (const [field, value] of Object.entries(fields)) {
      const plain = plainName(field)
      if (known.has(plain) && byName.has(plain)) throw this.#mistake(field, 'this appears twice')
      byName.set(plain, { field, value })
    }
    const read = <T>(name: string, reader: (value: unknown) => T): T | undefined => {
      const { field, value } = byName.get(plainName(name)) ?? {}
      return field === undefined || isNothing(value) ? undefined : this.#read(field, value, reader)
    }
    const values = Object.fromEntries(
      contextFlags.flatMap((flag) => {
        const value = read(flag.name, (one) => this.#value(flag, one))
        return value === undefined ? [] : [[flag.key, value]]
      }),
    )
    if (values.endpoints === undefined && values.discoverySrv === undefined) {
      throw this.#mistake('', `the context ${this.#name} has no endpoints`)
    }
    const isReadOnly = read('readOnly', truth) ?? false
    const prefixes = read('protect', texts) ?? []
    return {
      values: withSplitUser(values),
      passwordCommand: read('passwordCommand', textValue),
      backup: read('backup', (value) => {
        const place = this.#path(textValue(value))
        // Another cluster's backup may be elsewhere.
        const isElsewhere = values.s3Endpoint && bucketPlace(place) !== undefined
        return isElsewhere ? `${place}?endpoint=${values.s3Endpoint}` : place
      }),
      guard:
        isReadOnly || prefixes.length > 0
          ? {
              context: this.#name,
              change: printedCommand(['context', 'set', this.#name]),
              isReadOnly,
              protected: prefixes.map(protectedKeys),
            }
          : undefined,
    }
  }

  #read<T>(field: string, value: unknown, reader: (value: unknown) => T): T {
    try {
      return reader(value)
    } catch (error) {
      if (!(error instanceof ValueError)) throw error
      throw this.#mistake(field, `${field}: ${error.message}`)
    }
  }

  #value(flag: GlobalFlag, value: unknown): unknown {
    if (flag.isBoolean) return truth(value)
    if (flag.placeholder === 'strings') return texts(value)
    const text = textValue(value)
    const isFile = flag.key === 'cert' || flag.key === 'key' || flag.key === 'cacert'
    return isFile ? this.#path(text) : flag.read(text, undefined)
  }

  #path(text: string): string {
    if (bucketPlace(text) !== undefined) return text
    const isAtHome = this.#home !== undefined && /^~[/\\]/.test(text)
    return isAtHome
      ? path.join(this.#home ?? '', text.slice(2))
      : path.resolve(path.dirname(this.#document.file), text)
  }

  #mistake(field: string, what: string): UsageError {
    const line = this.#document.lineOf(['contexts', this.#name, field])
    return new UsageError(`${this.#document.file}:${line}: ${what}`, 1)
  }
}

function textValue(value: unknown): string {
  if (typeof value === 'string') return value
  throw new ValueError('it must be a single text')
}

function texts(value: unknown): readonly string[] {
  if (Array.isArray(value)) return value.map(textValue)
  return textValue(value)
    .split(',')
    .map((text) => text.trim())
}

function truth(value: unknown): boolean {
  try {
    return boolean(textValue(value))
  } catch {
    throw new ValueError('it must be true or false')
  }
}

/** `user: root:secret`, as --user takes it. */
function withSplitUser(values: Readonly<Record<string, unknown>>): Record<string, unknown> {
  const { user, password } = values
  const colon = typeof user === 'string' && password === undefined ? user.indexOf(':') : -1
  if (typeof user !== 'string' || colon < 0) return values
  return { ...values, user: user.slice(0, colon), password: user.slice(colon + 1) }
}

const protectedKeys = (prefix: string) => ({
  prefix,
  ranges: rangesOf({ prefix: bytes(prefix), separator: bytes('/') }),
})
