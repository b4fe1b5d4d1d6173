// Formats the output of `member list` on the fast path. The response is read from its bytes,
// because loading the generated message codecs takes longer than the whole call.
import type { Member } from '../../protocol/etcd/gen/rpc.js'
import { readVarint64 } from '../../protocol/etcd/varint.js'
import { type FieldSpan, locateField } from '../../protocol/etcd/wire.js'
import { formatRowLine } from '../output/column.js'
import { memberColumns } from '../output/member-columns.js'

const membersTag = 0x12

const tag = { id: 0x08, name: 0x12, peerUrls: 0x1a, clientUrls: 0x22, isLearner: 0x28 } as const

/** Returns one line for each member of an encoded MemberListResponse. */
export function formatMemberList(message: Buffer): Buffer {
  const field: FieldSpan = { tag: 0, from: 0, to: 0 }
  let lines = ''
  for (let offset = 0; offset < message.length; offset = field.to) {
    locateField(message, offset, message.length, field)
    if (field.tag === membersTag)
      lines += formatRowLine(memberColumns, decodeMember(message, field))
  }
  return Buffer.from(lines)
}

function decodeMember(message: Buffer, { from, to }: FieldSpan): Member {
  const member: Member = { ID: '0', name: '', peerURLs: [], clientURLs: [], isLearner: false }
  const field: FieldSpan = { tag: 0, from: 0, to: 0 }
  for (let offset = from; offset < to; offset = field.to) {
    locateField(message, offset, to, field)
    const text = (): string => message.toString('utf8', field.from, field.to)
    const number = (): bigint => BigInt.asUintN(64, readVarint64(message, field.from, field.to))
    if (field.tag === tag.id) member.ID = String(number())
    else if (field.tag === tag.name) member.name = text()
    else if (field.tag === tag.peerUrls) member.peerURLs.push(text())
    else if (field.tag === tag.clientUrls) member.clientURLs.push(text())
    else if (field.tag === tag.isLearner) member.isLearner = number() !== 0n
  }
  return member
}
