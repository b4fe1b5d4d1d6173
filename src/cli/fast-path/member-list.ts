// This module formats the output of `member list` on the fast path, which runs the simplest
// commands without loading the full CLI. It decodes the response directly, because loading the
// generated message codecs takes longer than the whole call.
import type { Member } from '../../protocol/etcd/gen/rpc.js'
import { readVarint64 } from '../../protocol/etcd/varint.js'
import { type FieldSpan, locateField } from '../../protocol/etcd/wire.js'
import { formatRowLine } from '../output/columns/column.js'
import { memberColumns } from '../output/columns/member-columns.js'

/** The protobuf tag of MemberListResponse.members. */
const membersTag = 0x12

/** The protobuf tags of the fields of Member. */
const memberTags = {
  id: 0x08,
  name: 0x12,
  peerUrls: 0x1a,
  clientUrls: 0x22,
  isLearner: 0x28,
} as const

/**
 * Returns one line for each member of an encoded MemberListResponse. Returns undefined if a member
 * has no ID, as in the list of a proxy, because the full CLI may add a warning.
 */
export function formatMemberList(message: Buffer): Buffer | undefined {
  const field: FieldSpan = { tag: 0, from: 0, to: 0 }
  let lines = ''
  for (let offset = 0; offset < message.length; offset = field.to) {
    locateField(message, offset, message.length, field)
    if (field.tag !== membersTag) continue
    const member = decodeMember(message, field)
    if (member.ID === '0') return undefined
    lines += formatRowLine(memberColumns, member)
  }
  return Buffer.from(lines)
}

function decodeMember(message: Buffer, { from, to }: FieldSpan): Member {
  const member: Member = { ID: '0', name: '', peerURLs: [], clientURLs: [], isLearner: false }
  const field: FieldSpan = { tag: 0, from: 0, to: 0 }
  for (let offset = from; offset < to; offset = field.to) {
    locateField(message, offset, to, field)
    const readString = (): string => message.toString('utf8', field.from, field.to)
    const readUint64 = (): bigint => BigInt.asUintN(64, readVarint64(message, field.from, field.to))
    if (field.tag === memberTags.id) member.ID = String(readUint64())
    else if (field.tag === memberTags.name) member.name = readString()
    else if (field.tag === memberTags.peerUrls) member.peerURLs.push(readString())
    else if (field.tag === memberTags.clientUrls) member.clientURLs.push(readString())
    else if (field.tag === memberTags.isLearner) member.isLearner = readUint64() !== 0n
  }
  return member
}
