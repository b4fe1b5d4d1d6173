// This module derives the load that a command has caused from the calls that reached the members.
import { LeaseGrantRequest, RangeRequest } from '../../../../src/protocol/etcd/gen/rpc.js'
import { probePath } from '../../../../src/protocol/etcd/probe-path.js'
import type { RelayedCall } from '../../../support/network/slow-link.js'

export interface Load {
  readonly logins: number
  /** Grants with the same ID create one lease. */
  readonly leases: number
  /** How often the same read of a range was sent. The pages of a long read differ. */
  readonly largeReads: number
  readonly lostRaces: number
  readonly hasLostDial: boolean
}

const empty = Buffer.alloc(0)

export function measureLoad(calls: readonly RelayedCall[]): Load {
  const leaseIds = calls
    .filter(({ method }) => method === 'LeaseGrant')
    .map(({ request = empty }) => LeaseGrantRequest.decode(request).ID)
  const reads = calls.filter(isLargeRead).map(({ request = empty }) => request.toString('hex'))
  return {
    logins: calls.filter(({ method }) => method === 'Authenticate').length,
    leases: new Set(leaseIds.map((id, index) => (id === '0' ? index : id))).size,
    largeReads: Math.max(0, ...reads.map((read) => reads.filter((it) => it === read).length)),
    lostRaces: countLostRaces(calls),
    hasLostDial: hasLostDial(calls),
  }
}

const decodeRead = ({ method, request }: RelayedCall): RangeRequest | undefined =>
  method.startsWith('Range') && request !== undefined ? RangeRequest.decode(request) : undefined

function isLargeRead(call: RelayedCall): boolean {
  const read = decodeRead(call)
  return read !== undefined && read.range_end.length > 0 && !read.count_only && read.limit !== '1'
}

function isProbe(call: RelayedCall): boolean {
  const read = decodeRead(call)
  return read?.key.equals(Buffer.of(0)) === true && read.range_end.length === 0
}

/** Two responses within this time are a tie. */
const tieMs = 20

/** A member that has had a call loses a race if another responds to a probe while its own waits. */
function countLostRaces(calls: readonly RelayedCall[]): number {
  const probes = calls.filter(isProbe)
  return probes.filter(({ member, receivedAtMs, respondedAtMs = Infinity }) => {
    const wasInUse = calls.some(
      (it) => it.member === member && it.receivedAtMs < receivedAtMs && !isProbe(it),
    )
    const wins = ({ member: other, respondedAtMs: atMs = Infinity }: RelayedCall) =>
      other !== member && atMs > receivedAtMs - tieMs && atMs < respondedAtMs - tieMs
    return wasInUse && probes.some(wins)
  }).length
}

/**
 * The first member has a head start, and gets the first reads before it has responded. If the link
 * stalls, it loses that head start, and the connection to another member may be ready sooner.
 */
function hasLostDial(calls: readonly RelayedCall[]): boolean {
  const readyAtMs = (member: number): number =>
    calls.find((it) => it.member === member && probePath.endsWith(`/${it.method}`))
      ?.respondedAtMs ?? Infinity
  return Math.min(readyAtMs(1), readyAtMs(2)) < readyAtMs(0) + tieMs
}

/** Lists the calls for the message of a failure, such as `0.3s m2 probe (0.1s)`. */
export function describeCalls(calls: readonly RelayedCall[]): string {
  const seconds = (ms: number): string => `${(ms / 1000).toFixed(2)}s`
  const startMs = calls[0]?.receivedAtMs ?? 0
  const lines = calls.slice(0, 40).map((call) => {
    const { member, method, receivedAtMs, respondedAtMs } = call
    const wait = respondedAtMs === undefined ? 'no response' : seconds(respondedAtMs - receivedAtMs)
    const name = isProbe(call) ? 'probe' : method
    return `${seconds(receivedAtMs - startMs)} m${member + 1} ${name} (${wait})`
  })
  return `${calls.length} calls: ${lines.join(', ')}`
}
