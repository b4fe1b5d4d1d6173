// This module fills a test server with the keys, users and roles of files. It reads them once,
// before the server starts, and writes them as a client does, with the plans of `import` and
// `auth import`. It is loaded lazily, and is a separate file in the package.

import path from 'node:path'
import type { Connection } from '../../connection/connection.js'
import { type AccessFile, parseAccessFile } from '../../data/access/access-file.js'
import { planAccess } from '../../data/access/access-plan.js'
import { root } from '../../data/access/access-state.js'
import { applyAccessChange, readClusterAccess } from '../../data/access/cluster-access.js'
import { type PasswordDeps, readPasswords } from '../../data/access/passwords.js'
import { InputError } from '../../data/documents/file-text.js'
import { createEntrySource, type KeyEntry } from '../../data/keyspace/import/entry-source.js'
import { type ImportInput, openInput } from '../../data/keyspace/import/open-input.js'
import { planImport, relocateInput } from '../../data/keyspace/import/plan-import.js'
import { directoryRanges } from '../../data/keyspace/key-directory.js'
import { applyChanges } from '../../data/keyspace/plans/apply.js'
import {
  isSkipped,
  type PlanItem,
  type PlannedChange,
  planChange,
} from '../../data/keyspace/plans/plan.js'
import { createClusterSource } from '../../data/keyspace/sources/cluster-source.js'
import type { Files } from '../../platform/files/files.js'
import { requireLocalPaths } from '../../platform/files/url-scheme.js'
import { formatCount } from '../../platform/plural.js'
import { Secret } from '../../platform/secret.js'
import type { ServerTls } from '../../protocol/grpc/server/server.js'
import { connect } from '../client/connect.js'
import type { KeysInput, LoadOptions } from './running-server.js'

/** The test server to write to. */
interface LoadTarget {
  readonly endpoints: readonly string[]
  readonly tls?: ServerTls | undefined
}

export interface FileLoader {
  readonly rootPassword: string | undefined
  /** Writes the keys, and then the users and roles. */
  loadAll(target: LoadTarget): Promise<void>
  /** Writes only the keys, for a server that was reset. */
  loadKeys(target: LoadTarget): Promise<void>
}

interface LoaderOptions extends LoadOptions {
  /** Set if the server already has the user root, with authentication enabled. */
  rootPassword?: string | undefined
}

interface LoaderDeps extends Pick<PasswordDeps, 'env'> {
  readonly files: Files
  /** Receives each warning about a file as a line. */
  warn(line: string): void
}

interface LoadedAccess {
  readonly file: AccessFile
  readonly passwords: ReadonlyMap<string, Secret>
}

/** The time limit of each request. It is long, because tests often run on a busy machine. */
const call = { deadlineMs: 60_000 }

/**
 * Reads and checks the files.
 * @throws InputError or SourceError
 */
export async function readFiles(options: LoaderOptions, deps: LoaderDeps): Promise<FileLoader> {
  const keys = await readKeys(options.keys ?? [], deps)
  const access = await readAccess(options, deps)
  const rootPassword = options.rootPassword ?? access?.passwords.get(root)?.reveal()
  const load = async (target: LoadTarget, accessToLoad?: LoadedAccess): Promise<void> => {
    const connection = await connectAsRoot(target, rootPassword)
    try {
      await writeKeys(connection, keys, deps)
      if (accessToLoad !== undefined) await writeAccess(connection, accessToLoad)
    } finally {
      await connection.close()
    }
  }
  return {
    rootPassword,
    loadAll: (target) => load(target, access),
    loadKeys: async (target) => (keys.source.keyCount === 0 ? undefined : load(target)),
  }
}

/** The rules of `import` without flags. */
const rules = { prune: false, onlyNew: false, leases: 'skip' } as const

const isChange = (item: PlanItem): item is PlannedChange => !isSkipped(item)

/** With `rules`, a lease is the only reason to skip a key. */
function reportLeased(name: string, count: number, { warn }: Pick<LoaderDeps, 'warn'>): void {
  const keys = formatCount(count, 'key has a lease and is', 'keys have a lease and are')
  if (count > 0) warn(`Warning: ${name}: ${keys} skipped\n`)
}

/**
 * Merges all inputs in memory. Each is planned separately, so that a skipped key does not hide the
 * value from an earlier input.
 */
async function readKeys(
  inputs: readonly (string | KeysInput)[],
  deps: LoaderDeps,
): Promise<ImportInput> {
  const entries = new Map<string, KeyEntry>()
  for (const item of inputs) {
    const spec: KeysInput = typeof item === 'string' ? { path: item } : item
    requireLocalPaths(spec.path)
    const toPrefix = spec.toPrefix === undefined ? undefined : Buffer.from(spec.toPrefix)
    const separator = Buffer.from(spec.separator || '/')
    const acceptsPlainFolder = spec.files === true
    const options = {
      file: spec.path,
      toPrefix,
      separator,
      format: spec.format,
      lists: spec.lists,
      acceptsPlainFolder,
      isWholeState: false,
      // A new server has no value to lose, and its options have no other way to accept a file.
      force: true,
    }
    const input = await openInput({ files: deps.files }, options)
    try {
      for (const notice of input.source.notices ?? []) deps.warn(`${notice}\n`)
      const { desired, directory } = relocateInput(input, toPrefix)
      let skippedCount = 0
      for (const range of directoryRanges(directory)) {
        for await (const kvs of desired.keyValues(range, { detail: 'values' })) {
          for (const after of kvs) {
            const { key, value } = after
            const item = planChange({ key, before: undefined, after }, rules)
            if (isSkipped(item)) skippedCount++
            else entries.set(key.toString('latin1'), { key, value, lease: item.lease, line: 0 })
          }
        }
      }
      reportLeased(input.source.name, skippedCount, deps)
    } finally {
      await input.source.close()
    }
  }
  const directory = { prefix: Buffer.alloc(0), separator: Buffer.from('/') }
  return { source: createEntrySource('load', [...entries.values()], directory), kind: 'keyList' }
}

async function readAccess(
  { access, password, rootPassword }: LoaderOptions,
  { env, files, warn }: LoaderDeps,
): Promise<LoadedAccess | undefined> {
  if (access === undefined) return undefined
  if (password === '') throw new TypeError('the password of the loaded users must not be empty')
  requireLocalPaths(access)
  const parsed = await parseAccessFile(await files.readFile(access), access, (message) =>
    warn(`Warning: ${message}\n`),
  )
  const hasRoot = rootPassword !== undefined
  // The option `auth` has enabled authentication, whatever the file says.
  const file = hasRoot ? { ...parsed, enabled: undefined } : parsed
  const users = [...(file.users ?? [])]
  const names = users.map(([name]) => name).filter((name) => !hasRoot || name !== root)
  if (password !== undefined) {
    // The plan only needs to know that each user has a password, not where it comes from.
    const login = { kind: 'env', name: '', line: 0 } as const
    const withPasswords = new Map(users.map(([name, user]) => [name, { ...user, login }]))
    const passwords = new Map(names.map((name) => [name, new Secret(password)]))
    return { file: { ...file, users: withPasswords }, passwords }
  }
  const passwords = await readPasswords(file, names, { env, files, folder: path.dirname(access) })
  if (file.enabled?.value && file.users?.has(root) && !passwords.has(root)) {
    const advice = 'add passwordFrom to root, or set one password for all users in the file'
    throw new InputError(`${access}: a test server needs a password for user root; ${advice}`)
  }
  return { file, passwords }
}

/**
 * The server runs in this process, so its certificate is not verified. It doubles as the client's
 * certificate if the server requires one.
 */
function connectAsRoot({ endpoints, tls }: LoadTarget, password: string | undefined) {
  const certificate = tls?.requireClientCert ? { cert: `${tls.cert}`, key: `${tls.key}` } : {}
  return connect({
    endpoints,
    dialTimeoutMs: call.deadlineMs,
    givesUp: true,
    tls: { ...certificate, insecureSkipVerify: tls !== undefined, insecureTransport: !tls },
    user: password === undefined ? undefined : { name: root, password },
  })
}

async function writeKeys(
  connection: Connection,
  input: ImportInput,
  deps: LoaderDeps,
): Promise<void> {
  const { clock } = connection
  const current = createClusterSource({ connection, call, clock }, { name: 'the test server' })
  const target = relocateInput(input, undefined)
  const plan = await planImport({ current, input, target }, rules)
  let skippedCount = 0
  async function* changes(): AsyncGenerator<readonly PlannedChange[]> {
    for await (const batch of plan()) {
      skippedCount += batch.filter(isSkipped).length
      yield batch.filter(isChange)
    }
  }
  const { conflictingKeys } = await applyChanges(connection, changes(), {
    call,
    leaseFor: async (lease) => String(lease),
    onProgress: () => undefined,
    onWritten: async () => undefined,
    onUnconfirmed: () => undefined,
  })
  reportLeased(current.name, skippedCount, deps)
  const [key] = conflictingKeys
  if (key !== undefined) throw new Error(`another client wrote ${key} while it was being loaded`)
}

async function writeAccess({ auth }: Connection, { file, passwords }: LoadedAccess): Promise<void> {
  const { changes } = planAccess(await readClusterAccess(auth, call), file, {
    prune: false,
    passwordResets: new Set(),
    caller: root,
    certificateUser: undefined,
  })
  for (const change of changes) await applyAccessChange(auth, change, { call, passwords })
}
