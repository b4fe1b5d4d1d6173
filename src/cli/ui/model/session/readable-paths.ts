// This module finds the directories and keys that a user with limited permissions may read. The UIs
// start on them, because etcd refuses to list a prefix unless the user may read all of it.

import type { Connection } from '../../../../connection/connect.js'
import type { CallOptions } from '../../../../connection/contracts/calls.js'
import { isOpenEnd, keyAfter, openEnd } from '../../../../protocol/etcd/key-order.js'
import { type KeyRange, prefixRange } from '../../../../protocol/etcd/key-range.js'
import type { CommandContext } from '../../../command.js'
import { bytesToArg } from '../../../command-line/arguments/argument.js'
import { ignoreDenial } from '../keys/locate.js'
import type { DirectoryEntry } from '../protocol.js'

/** The maximum number of paths to find. Each may take a request. */
const maxPaths = 100

/** Unlike a range with an empty `range_end`, the result is accepted by `rangeContains`. */
export const singleKeyRange = (key: Buffer): KeyRange => ({ key, range_end: keyAfter(key) })

/** Returns whether every key of `inner` is in `outer`. Both must have a `range_end`. */
export const rangeContains = (outer: KeyRange, inner: KeyRange): boolean =>
  outer.key.compare(inner.key) <= 0 &&
  (isOpenEnd(outer.range_end) ||
    (!isOpenEnd(inner.range_end) && inner.range_end.compare(outer.range_end) <= 0))

/** Returns undefined if there is no user, or if the user has logged in with a token. */
async function findUserName(ctx: CommandContext): Promise<string | undefined> {
  const { userName } = await ctx.connect()
  if (userName !== undefined || !ctx.globals.cert) return userName
  return (await import('../../../runtime/cluster/caller.js')).readCertificateUser(ctx)
}

/** Returns the ranges that the user's roles allow to read, or none if the name is unknown. */
export async function findReadableRanges(ctx: CommandContext): Promise<readonly KeyRange[]> {
  const { fetchPermittedRanges } = await import(
    '../../../../data/keyspace/sources/permitted-ranges.js'
  )
  const { auth } = await ctx.connect()
  return fetchPermittedRanges({ auth, userName: await findUserName(ctx) }, ctx.commandTimeout())
}

/**
 * Returns the largest directories that the user may list, and then the other readable keys.
 * Returns undefined if the user may read all keys, or if the permissions are unknown.
 */
export async function findReadablePaths(
  ctx: CommandContext,
): Promise<DirectoryEntry[] | undefined> {
  if ((await findUserName(ctx)) === undefined) return undefined
  const connection = await ctx.connect()
  const call = ctx.commandTimeout()
  if (await mayReadFirstKey(connection, call)) return undefined
  const paths: DirectoryEntry[] = []
  for (const range of await findReadableRanges(ctx)) {
    for await (const path of listPaths(connection, range, call)) {
      if (paths.length === maxPaths) break
      paths.push(path)
    }
    if (paths.length === maxPaths) break
  }
  return paths.sort((a, b) => Number(b.isDirectory) - Number(a.isDirectory))
}

/** The roles alone do not show this, because they have no effect while authentication is off. */
async function mayReadFirstKey({ kv }: Connection, call: CallOptions): Promise<boolean> {
  const request = { key: openEnd, count_only: true, serializable: true }
  return (await kv.range(request, call).catch(ignoreDenial)) !== undefined
}

/** Yields the largest directories within `range`, and its keys that are in none of them. */
async function* listPaths(
  { kv }: Connection,
  range: KeyRange,
  call: CallOptions,
): AsyncGenerator<DirectoryEntry, void, undefined> {
  let { key: next } = range
  while (rangeContains(range, singleKeyRange(next))) {
    // A granted directory is listed even if it has no keys yet.
    const isDirectory = largestDirectory(next, range) !== undefined
    const request = { ...range, key: next, limit: '1', keys_only: true }
    const key = isDirectory ? next : (await kv.range(request, call)).kvs[0]?.key
    if (key === undefined) return
    const directory = largestDirectory(key, range)
    // A grant of `/app` is mostly meant for `/app/`, which its own listing would not show.
    if (directory !== undefined && !bytesToArg(directory).endsWith('/')) {
      const below = prefixRange(Buffer.concat([directory, Buffer.from('/')]))
      const { kvs } = await kv.range({ ...request, ...below }, call)
      if (kvs.length > 0) yield { path: bytesToArg(below.key), isDirectory: true }
    }
    // A single key that ends with a slash would be taken for a readable directory.
    const path = bytesToArg(directory ?? key)
    if (directory !== undefined || !path.endsWith('/'))
      yield { path, isDirectory: directory !== undefined }
    next = directory === undefined ? keyAfter(key) : prefixRange(directory).range_end
  }
}

/** Returns the largest directory that contains `key` and lies within `range`. */
function largestDirectory(key: Buffer, range: KeyRange): Buffer | undefined {
  for (let slash = key.indexOf('/'); slash >= 0; slash = key.indexOf('/', slash + 1)) {
    const directory = key.subarray(0, slash + 1)
    if (rangeContains(range, prefixRange(directory))) return directory
  }
  // A role may grant a prefix without a final slash, and adjacent prefixes merge into one range.
  const isPrefix = key.length === range.key.length && key.length === range.range_end.length
  return isPrefix && !isOpenEnd(range.range_end) ? key : undefined
}
