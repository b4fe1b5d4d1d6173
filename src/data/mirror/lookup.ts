// This module finds the position that a command line names, and takes the settings that the
// command line omits from it.

import type { CallOptions } from '../../connection/contracts/calls.js'
import { prefixRange } from '../../protocol/etcd/key-range.js'
import { toRevisionNumber } from '../../protocol/etcd/revision-number.js'
import { isEtcdError } from '../../protocol/etcd/rpc-errors.js'
import { destinationPrefix, startsWith } from '../keyspace/key-directory.js'
import {
  type Mirror,
  type MirrorConnection,
  type MirrorSettings,
  type PositionDeps,
  positionDirectory,
} from './mirror.js'
import { type Position, PositionFormatError } from './position.js'
import { readPosition, type StoredPosition, toStoredPosition } from './position-store.js'
import type { KeyedPosition } from './state.js'

/** A mirror as it was typed. What was omitted is undefined. */
export interface MirrorRequest {
  readonly sourcePrefix?: string | undefined
  readonly destinationPrefix: string
  readonly separator?: string | undefined
  readonly leases?: MirrorSettings['leases'] | undefined
  readonly positionKey?: Buffer | undefined
}

export interface FoundMirror {
  readonly positionKey: Buffer
  readonly stored: StoredPosition | undefined
  readonly settings: MirrorSettings
  /** If there is no position, this is a mirror that has the requested prefix as its source. */
  readonly renamed?: Position | undefined
}

export const defaultPositionKey = (prefix: string): Buffer =>
  Buffer.concat([positionDirectory, Buffer.from(prefix)])

/** Prefers the exact prefix to the one with or without a trailing separator. */
export async function findMirror(
  deps: Omit<PositionDeps, 'positionKey'>,
  request: MirrorRequest,
): Promise<FoundMirror> {
  const read = async (positionKey: Buffer): Promise<FoundMirror> => {
    const stored = await readPosition({ ...deps, positionKey })
    return { positionKey, stored, settings: resolveSettings(request, stored?.position) }
  }
  if (request.positionKey !== undefined) return read(request.positionKey)
  const { destinationPrefix: prefix, separator } = resolveSettings(request, undefined)
  const exact = await read(defaultPositionKey(prefix)).catch(ignoreDenial)
  if (exact?.stored !== undefined) return exact
  const { connection } = deps.destination
  const others = await readVisiblePositions(connection, { prefix, separator }, deps.call)
  const other = others.find(({ position }) =>
    isSamePrefix([request.destinationPrefix, position.destinationPrefix], position),
  )
  if (other !== undefined) return read(other.key)
  const renamed = others.find(({ position }) =>
    isSamePrefix([request.destinationPrefix, position.sourcePrefix], position),
  )?.position
  return { ...(exact ?? (await read(defaultPositionKey(prefix)))), renamed }
}

export function resolveSettings(
  request: MirrorRequest,
  recorded: Position | undefined,
): MirrorSettings {
  const separator = request.separator ?? recorded?.separator ?? '/'
  const leases = request.leases ?? recorded?.leases ?? 'skip'
  const sourcePrefix = request.sourcePrefix ?? recorded?.sourcePrefix ?? request.destinationPrefix
  const isRecorded =
    recorded?.separator === separator &&
    isSamePrefix([sourcePrefix, recorded.sourcePrefix], recorded) &&
    isSamePrefix([request.destinationPrefix, recorded.destinationPrefix], recorded)
  if (isRecorded) {
    const { sourcePrefix, destinationPrefix } = recorded
    return { sourcePrefix, destinationPrefix, separator, leases }
  }
  const prefix = destinationPrefix(
    Buffer.from(sourcePrefix),
    Buffer.from(request.destinationPrefix),
    Buffer.from(separator),
  )
  return { sourcePrefix, destinationPrefix: prefix.toString(), separator, leases }
}

/** The prefix `/` keeps its separator, because the empty prefix covers other keys too. */
const trimSeparator = (prefix: string, separator: string): string =>
  prefix !== separator && prefix.endsWith(separator) ? prefix.slice(0, -separator.length) : prefix

const isSamePrefix = ([first, second]: [string, string], { separator }: Position): boolean =>
  trimSeparator(first, separator) === trimSeparator(second, separator)

export interface ListedPosition extends KeyedPosition, StoredPosition {}

export interface PositionList {
  readonly positions: readonly ListedPosition[]
  /** These records must not hide the others. */
  readonly unreadable: readonly { readonly key: Buffer; readonly reason: string }[]
}

/** Reads the positions in `range`, which by default is their whole directory. */
export async function listPositions(
  connection: MirrorConnection,
  call: CallOptions,
  range: { key: Buffer } = prefixRange(positionDirectory),
): Promise<PositionList> {
  const positions: ListedPosition[] = []
  const unreadable: { key: Buffer; reason: string }[] = []
  const { kvs, header } = await connection.kv.range(range, call)
  for (const kv of kvs) {
    try {
      positions.push({ key: kv.key, ...toStoredPosition(kv, toRevisionNumber(header?.revision)) })
    } catch (error) {
      if (!(error instanceof PositionFormatError)) throw error
      unreadable.push({ key: kv.key, reason: error.message })
    }
  }
  return { positions, unreadable }
}

/** Returns all positions, or those of one prefix if the user may not list them. */
export async function readVisiblePositions(
  connection: MirrorConnection,
  { prefix, separator }: { prefix: string; separator: string },
  call: CallOptions,
): Promise<readonly KeyedPosition[]> {
  const all = await listPositions(connection, call).catch(ignoreDenial)
  if (all !== undefined) return all.positions
  const name = trimSeparator(prefix, separator)
  const lists = await Promise.all(
    [name, name + separator].map((each) =>
      listPositions(connection, call, { key: defaultPositionKey(each) }).catch(ignoreDenial),
    ),
  )
  return lists.flatMap((list) => list?.positions ?? [])
}

/** Returns the positions in the source, including one under the same --position-key. */
export async function readSourcePositions({
  source: { connection },
  settings: { sourcePrefix: prefix, separator },
  positionKey: key,
  call,
}: Mirror): Promise<readonly KeyedPosition[]> {
  const positions = await readVisiblePositions(connection, { prefix, separator }, call)
  if (startsWith(key, positionDirectory)) return positions
  const custom = await listPositions(connection, call, { key }).catch(ignoreDenial)
  return [...positions, ...(custom?.positions ?? [])]
}

export function ignoreDenial(error: unknown): undefined {
  if (!isEtcdError(error, 'permissionDenied')) throw error
}
