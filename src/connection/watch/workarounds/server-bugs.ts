// This module knows which versions of etcd have bugs that lose changes of a watch, and finds out
// whether a member is one of them. docs/reference/client.md lists the bugs for users.
//
// Three more bugs need no version: a member may repeat events or go back in time after it receives
// a snapshot (etcd#15271), and a watch of a future revision may receive older events (etcd#20221).
// `WatchSession` drops all events before its position.
//
// The lookup costs a round trip, so it happens only when a watch catches up or requests progress.

import { ResponseHeader } from '../../../protocol/etcd/gen/rpc.js'
import { isEtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { splitVersion } from '../../../protocol/etcd/version-numbers.js'
import { type FieldSpan, locateField } from '../../../protocol/etcd/wire.js'
import type { CallOptions, Calls } from '../../contracts/calls.js'
import type { ServerBugs } from '../../contracts/watch.js'
import { isCanceledByCaller, isTransientFailure } from '../../failure-rules.js'

/** Returns the bugs of a version. A text that is no version is assumed to have all of them. */
export function bugsOfVersion(version: string): ServerBugs {
  const { major, minor, patch } = splitVersion(version)
  const isBefore = (fixedIn: Readonly<Record<number, number>>): boolean =>
    major === 3 ? minor < 6 && patch < (fixedIn[minor] ?? Infinity) : major < 3
  return {
    sendsEarlyProgress: isBefore({ 4: 25, 5: 8 }),
    withholdsProgress: isBefore({ 4: 31, 5: 13 }),
    hidesCompaction: isBefore({ 4: 36, 5: 18 }),
  }
}

const noBugs = bugsOfVersion('3.6.0')
const allBugs = bugsOfVersion('')

/** Calls are balanced across the endpoints, so it can take several to reach a certain member. */
const maxStatusCalls = 10

/**
 * Returns the bugs of the member with this ID, which is taken from a response header. If no call
 * reaches that member, it returns the bugs of all members that responded. Throws if the cluster is
 * unavailable.
 */
export async function fetchServerBugs(
  calls: Pick<Calls, 'unary'>,
  memberId: string | undefined,
  options: CallOptions,
): Promise<ServerBugs> {
  const [bugs, isGrpcProxy] = await Promise.all([
    fetchMemberBugs(calls, memberId, options),
    detectGrpcProxy(calls, options),
  ])
  return isGrpcProxy ? { ...bugs, isGrpcProxy } : bugs
}

/** The proxy forwards a status, but lists itself as the only member, and without a header. */
export async function detectGrpcProxy(
  calls: Pick<Calls, 'unary'>,
  options: CallOptions,
): Promise<boolean> {
  try {
    const path = '/etcdserverpb.Cluster/MemberList'
    return (await calls.unary(path, Buffer.alloc(0), 'read', options))[0] === membersTag
  } catch (error) {
    if (isTransientFailure(error) || isCanceledByCaller(error)) throw error
    return false
  }
}

async function fetchMemberBugs(
  calls: Pick<Calls, 'unary'>,
  memberId: string | undefined,
  options: CallOptions,
): Promise<ServerBugs> {
  let found = noBugs
  try {
    for (let count = 0; count < maxStatusCalls; count++) {
      const path = '/etcdserverpb.Maintenance/Status'
      const message = await calls.unary(path, Buffer.alloc(0), 'read', options)
      const { header, version } = decodeStatus(message)
      const bugs = bugsOfVersion(version)
      if ((header?.member_id ?? '0') === (memberId ?? '0')) return bugs
      found = {
        sendsEarlyProgress: found.sendsEarlyProgress || bugs.sendsEarlyProgress,
        withholdsProgress: found.withholdsProgress || bugs.withholdsProgress,
        hidesCompaction: found.hidesCompaction || bugs.hidesCompaction,
      }
    }
    return found
  } catch (error) {
    if (isTransientFailure(error) || isCanceledByCaller(error)) throw error
    // Every version with one of the bugs reveals its status to all users.
    return isEtcdError(error, 'permissionDenied') ? noBugs : allBugs
  }
}

const headerTag = 0x0a
const versionTag = 0x12
const membersTag = 0x12

/** Decodes two fields of a StatusResponse, whose codec would slow down the start of `watch`. */
function decodeStatus(message: Buffer): { header: ResponseHeader | undefined; version: string } {
  const field: FieldSpan = { tag: 0, from: 0, to: 0 }
  let header: ResponseHeader | undefined
  let version = ''
  for (let offset = 0; offset < message.length; offset = field.to) {
    locateField(message, offset, message.length, field)
    const bytes = message.subarray(field.from, field.to)
    if (field.tag === headerTag) header = ResponseHeader.decode(bytes)
    if (field.tag === versionTag) version = bytes.toString()
  }
  return { header, version }
}
