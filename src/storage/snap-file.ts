// This module reads and writes member/snap/TERM-INDEX.snap, which records the cluster membership as
// of one log entry. The file has three nested layers:
//
//     SnapFileMessage { crc, data }        crc: CRC-32C of data
//       data: raftpb.Snapshot              metadata: index, term, Raft configuration
//         data: JSON of the v2 store tree
//           /0/members/HEXID/raftAttributes     {"peerURLs":[...],"isLearner":true}
//           /0/members/HEXID/attributes         {"name":"...","clientURLs":[...]}, once published
//           /0/removed_members/HEXID            only if members were removed
//           /0/version                          cluster version, once it is determined
//           /1                                  always present; the keys of v2 clients
//           /2/users, /2/roles                  only if the v2 API had users or roles
//
// etcd up to 3.5 loads its members from this file, 3.6 loads only the Raft configuration, and 3.7
// loads nothing. Member IDs appear only in node names, as hexadecimal text, so `JSON.parse` does
// not round them.

import { errorMessage } from '../platform/error-message.js'
import type { Files } from '../platform/files/files.js'
import { replaceFileWith } from '../platform/files/replace-file.js'
import type { Log } from '../platform/log.js'
import { GeneralError } from '../platform/operating-error.js'
import { type ConfState, Snapshot } from '../protocol/etcd/gen/raft.js'
import { SnapFile as SnapFileMessage } from '../protocol/etcd/gen/wal.js'
import { hexId } from '../protocol/etcd/ids.js'
import { crc32c } from './crc32c.js'
import { CorruptionError } from './errors.js'
import { parseMemberHex } from './schema.js'
import type { SnapshotPosition } from './wal/record.js'

export interface SnapMember {
  id: bigint
  peerUrls: readonly string[]
  isLearner: boolean
  /** The member's name and client URLs, which are absent until the member has published them. */
  attributes?: { name: string; clientUrls: readonly string[] }
}

/** The membership data in the v2 store tree of a .snap file. */
interface SnapTree {
  members: readonly SnapMember[]
  removedIds: readonly bigint[]
  /** The cluster version, such as 3.4.0. It is absent until the cluster has determined it. */
  version?: string
  /** What clients of the v2 API have stored. It is absent if empty, and is never written. */
  v2Data?: V2Data
}

export interface V2Data {
  /** The names of the top-level keys and directories. */
  names: readonly string[]
  hasAccounts: boolean
}

export interface SnapFile {
  index: number
  term: number
  confState: ConfState
  tree: SnapTree
}

interface SnapOptions {
  files: Files
  log: Log
}

interface ReadOptions extends SnapOptions {
  onDamaged?(file: string): void
}

/** The number of .snap files to keep, like etcd's --max-snapshots. */
const snapFilesKept = 5

export function snapFileName({ term, index }: { term: number; index: number }): string {
  return `${hex16(term)}-${hex16(index)}.snap`
}

/** Converts `snap` to the Raft snapshot message, which does not include the database. */
export function toRaftSnapshot({ index, term, confState, tree }: SnapFile): Snapshot {
  const metadata = { index, term, conf_state: confState }
  return { data: Buffer.from(encodeTree(tree, index)), metadata }
}

/**
 * Writes the .snap file for `snap` to `dir` atomically, by syncing a temporary file and renaming
 * it.
 */
export async function writeSnapFile(
  dir: string,
  snap: SnapFile,
  options: Pick<SnapOptions, 'files'>,
): Promise<void> {
  await writeRaftSnapshot(dir, toRaftSnapshot(snap), options)
}

/**
 * Atomically writes the .snap file for a Raft snapshot message, such as one received from the
 * leader.
 */
export async function writeRaftSnapshot(
  dir: string,
  snapshot: Snapshot,
  { files }: Pick<SnapOptions, 'files'>,
): Promise<void> {
  const name = snapFileName(snapshot.metadata ?? { term: 0, index: 0 })
  const tempFile = `${dir}/tmp-${name}`
  await replaceFileWith(`${dir}/${name}`, encodeSnapshot(snapshot), { files, tempFile })
}

/**
 * Returns the newest snapshot that has a record in the WAL. `walRecords` are the WAL's snapshot
 * records, oldest first.
 *
 * The membership normally comes from the snapshot's .snap file. etcd 3.8 and later write no such
 * file, so the result is then built from the WAL record, with an empty `tree`. In that case
 * `confState` has the IDs of the current members, but the IDs of removed members are missing, which
 * would matter only if an ID were reused.
 */
export async function findNewestSnapshot(
  dir: string,
  walRecords: readonly SnapshotPosition[],
  options: ReadOptions,
): Promise<SnapFile | undefined> {
  const isInWal = ({ index, term }: SnapshotPosition) =>
    walRecords.some((record) => record.index === index && record.term === term)
  const snap = await readNewestSnapFile(dir, isInWal, options)
  const { index = 0, term = 0, confState } = walRecords.at(-1) ?? {}
  if (confState === undefined || index <= (snap?.index ?? 0)) return snap
  return { index, term, confState, tree: { members: [], removedIds: [] } }
}

/**
 * Returns the newest intact .snap file that `isUsable` accepts (etcd requires its position to match
 * a valid snapshot record in the WAL). Damaged files are skipped.
 */
export async function readNewestSnapFile(
  dir: string,
  isUsable: (position: { index: number; term: number }) => boolean,
  { files, log, onDamaged }: ReadOptions,
): Promise<SnapFile | undefined> {
  for (const name of (await listSnapFiles(dir, files)).reverse()) {
    const file = `${dir}/${name}`
    try {
      const snap = decodeSnapFile(file, await files.readFile(file))
      if (isUsable({ index: snap.index, term: snap.term })) return snap
    } catch (error) {
      if (!(error instanceof CorruptionError)) throw error
      log.warn('skipping a damaged snapshot file', { path: file, error: error.message })
      onDamaged?.(file)
    }
  }
  return undefined
}

/** Renames a damaged .snap file to NAME.broken, as etcd does, unless that would replace a file. */
export async function setSnapFileAside(file: string, { files, log }: SnapOptions): Promise<void> {
  const copy = `${file}.broken`
  if (await files.exists(copy)) return
  log.warn('renaming a damaged snapshot file', { path: file, copy })
  await files.rename(file, copy)
}

/**
 * Deletes all but the newest `snapFilesKept` .snap files. Also deletes the databases received from
 * a leader (INDEX.snap.db) that are older than the newest .snap file.
 */
export async function purgeSnapFiles(dir: string, { files, log }: SnapOptions): Promise<void> {
  const names = await listSnapFiles(dir, files)
  const newestIndexHex = names.at(-1)?.slice(17, 33) ?? ''
  const receivedDatabases = (await files.list(dir)).filter((name) =>
    /^[0-9a-f]{16}\.snap\.db$/.test(name),
  )
  const obsoleteDatabases = receivedDatabases.filter((name) => name.slice(0, 16) < newestIndexHex)
  for (const name of [...names.slice(0, -snapFilesKept), ...obsoleteDatabases]) {
    await files.remove(`${dir}/${name}`)
    log.info('purged', { path: `${dir}/${name}` })
  }
  await files.syncDir(dir)
}

/**
 * Lists the .snap files, oldest first. The names have a fixed length, so byte order sorts them by
 * term and index.
 */
async function listSnapFiles(dir: string, files: Files): Promise<string[]> {
  const names = await files.list(dir)
  return names.filter((name) => /^[0-9a-f]{16}-[0-9a-f]{16}\.snap$/.test(name))
}

export function encodeSnapshot(snapshot: Snapshot): Buffer {
  const data = Snapshot.encode(snapshot).finish()
  return Buffer.from(
    SnapFileMessage.encode({ crc: crc32c(data), data: Buffer.from(data) }).finish(),
  )
}

/**
 * Decodes and verifies the contents of a .snap file. `file` is used only in error messages.
 * @throws CorruptionError if any check fails.
 */
export function decodeSnapFile(file: string, content: Buffer): SnapFile {
  const corruptionError = (expected: string, found: string, cause?: unknown) =>
    new CorruptionError('snapshot file', { file, offset: 0, expected, found }, cause)
  const { crc, data } = decodeOrThrow(() => SnapFileMessage.decode(content), corruptionError)
  if (crc === 0 || data === undefined || data.length === 0) {
    throw corruptionError('a checksum and data', 'an empty file')
  }
  const actualCrc = crc32c(data)
  if (crc !== actualCrc)
    throw corruptionError(actualCrc.toString(16), `checksum ${crc.toString(16)}`)
  return decodeOrThrow(() => fromRaftSnapshot(Snapshot.decode(data)), corruptionError)
}

/**
 * Extracts the position and the cluster membership from a Raft snapshot message.
 * @throws Error if it is not an etcd snapshot.
 */
export function fromRaftSnapshot({ data: text, metadata }: Snapshot): SnapFile {
  const confState = metadata?.conf_state
  if (metadata === undefined || confState === undefined) {
    throw new GeneralError('no index, term and configuration')
  }
  const tree = parseTree(text ?? Buffer.alloc(0))
  return { index: metadata.index, term: metadata.term, confState, tree }
}

function decodeOrThrow<T>(
  decode: () => T,
  corruptionError: (expected: string, found: string, cause: unknown) => Error,
): T {
  try {
    return decode()
  } catch (cause) {
    const reason = errorMessage(cause)
    throw corruptionError('a snapshot', reason, cause)
  }
}

/**
 * Encodes the v2 store as JSON, with only the fields that etcd reads back. In particular, the
 * store's event history is omitted, because one that does not match its declared capacity would
 * crash etcd.
 */
function encodeTree({ members, removedIds, version }: SnapTree, index: number): string {
  const memberNodes = members.map((member): NamedNode => [hexId(member.id), memberNode(member)])
  const children: NamedNode[] = [['members', (nodePath) => dirNode(nodePath, memberNodes)]]
  if (removedIds.length > 0) {
    const nodes = removedIds.map(
      (id): NamedNode => [hexId(id), (nodePath) => fileNode(nodePath, '')],
    )
    children.push(['removed_members', (nodePath) => dirNode(nodePath, nodes)])
  }
  if (version !== undefined) children.push(['version', (nodePath) => fileNode(nodePath, version)])
  const root = dirNode('/', [
    ['0', (nodePath) => dirNode(nodePath, children)],
    ['1', (nodePath) => dirNode(nodePath, [])],
  ])
  return `{"Root":${root},"CurrentIndex":${index},"CurrentVersion":2}`
}

/** Persisted format: the `raftAttributes` of a member in etcd's v2 store. */
interface StoredRaftAttributes {
  peerURLs: readonly string[]
  isLearner: true | undefined
}

/** Persisted format: the `attributes` of a member in etcd's v2 store. Empty fields are omitted. */
interface StoredMemberAttributes {
  name: string | undefined
  clientURLs: readonly string[] | undefined
}

function memberNode({ peerUrls, isLearner, attributes }: SnapMember): NodeEncoder {
  const stored: StoredRaftAttributes = { peerURLs: peerUrls, isLearner: isLearner || undefined }
  const raft = JSON.stringify(stored)
  const children: NamedNode[] = [['raftAttributes', (nodePath) => fileNode(nodePath, raft)]]
  if (attributes !== undefined) {
    const { name, clientUrls } = attributes
    const value = JSON.stringify({
      name: name === '' ? undefined : name,
      clientURLs: clientUrls.length === 0 ? undefined : clientUrls,
    } satisfies StoredMemberAttributes)
    children.push(['attributes', (nodePath) => fileNode(nodePath, value)])
  }
  return (nodePath) => dirNode(nodePath, children)
}

/** A function that returns the JSON of a v2 store node, given the node's path. */
type NodeEncoder = (path: string) => string
type NamedNode = readonly [name: string, node: NodeEncoder]

function dirNode(path: string, children: readonly NamedNode[]): string {
  const parentPath = path === '/' ? '' : path
  const texts = children.map(
    ([name, node]) => `${JSON.stringify(name)}:${node(`${parentPath}/${name}`)}`,
  )
  return encodeNode(path, '', `{${texts.join(',')}}`)
}

const fileNode = (path: string, value: string): string => encodeNode(path, value, 'null')

const encodeNode = (path: string, value: string, children: string): string =>
  `{"Path":${JSON.stringify(path)},"CreatedIndex":0,"ModifiedIndex":0,` +
  `"ExpireTime":"0001-01-01T00:00:00Z","Value":${JSON.stringify(value)},"Children":${children}}`

function parseTree(text: Buffer): SnapTree {
  if (text.length === 0) return { members: [], removedIds: [] }
  const root = getField(JSON.parse(text.toString()), 'Root')
  const cluster = childOf(root, '0')
  const names = childrenOf(childOf(root, '1')).map(([name]) => name)
  const hasAccounts = childrenOf(childOf(root, '2')).some(([, it]) => childrenOf(it).length > 0)
  const version = childOf(cluster, 'version')
  return {
    members: childrenOf(childOf(cluster, 'members')).map(parseMember).sort(compareById),
    removedIds: childrenOf(childOf(cluster, 'removed_members'))
      .map(([name]) => parseId(name))
      .sort((a, b) => (a < b ? -1 : 1)),
    ...(version !== undefined && { version: nodeValue(version) }),
    ...((names.length > 0 || hasAccounts) && { v2Data: { names, hasAccounts } }),
  }
}

const compareById = (a: SnapMember, b: SnapMember): number => (a.id < b.id ? -1 : 1)

function parseMember([name, node]: [name: string, node: unknown]): SnapMember {
  const raft = childOf(node, 'raftAttributes')
  const attributesNode = childOf(node, 'attributes')
  const raftValue: unknown = raft === undefined ? {} : JSON.parse(nodeValue(raft))
  const member = {
    id: parseId(name),
    peerUrls: toStringList(getField(raftValue, 'peerURLs')),
    isLearner: getField(raftValue, 'isLearner') === true,
  }
  if (attributesNode === undefined) return member
  const value: unknown = JSON.parse(nodeValue(attributesNode))
  const rawName = getField(value, 'name')
  const attributes = {
    name: typeof rawName === 'string' ? rawName : '',
    clientUrls: toStringList(getField(value, 'clientURLs')),
  }
  return { ...member, attributes }
}

function getField(value: unknown, name: string): unknown {
  if (typeof value !== 'object' || value === null) return undefined
  return Object.getOwnPropertyDescriptor(value, name)?.value
}

function childrenOf(node: unknown): [name: string, node: unknown][] {
  const children = getField(node, 'Children')
  return typeof children === 'object' && children !== null ? Object.entries(children) : []
}

const childOf = (node: unknown, name: string): unknown => getField(getField(node, 'Children'), name)

function nodeValue(node: unknown): string {
  const value = getField(node, 'Value')
  if (typeof value !== 'string') throw new GeneralError('a node without a value')
  return value
}

const toStringList = (value: unknown): string[] =>
  Array.isArray(value) ? value.filter((text) => typeof text === 'string') : []

function parseId(name: string): bigint {
  const id = parseMemberHex(name)
  if (id === undefined) throw new GeneralError(`member id ${JSON.stringify(name)}`)
  return id
}

const hex16 = (value: number): string => value.toString(16).padStart(16, '0')
