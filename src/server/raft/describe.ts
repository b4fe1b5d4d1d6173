// This module formats Raft messages, entries and state as text for traces, golden files and the
// simulator. For example, an append from member 1 to member 2 looks like this:
//
//     1->2 MsgApp term=2 log=1/4 commit=4 [2/5 "put"]
//
// `log=1/4` is a log position: term 1, index 4. An entry is printed as its position and its data.
// Data appears as text if it is printable, otherwise in hexadecimal, and as ∅ if it is empty. IDs
// are hexadecimal, as everywhere in etcd.
import * as raft from '../../protocol/etcd/gen/raft.js'

/**
 * The number of data bytes that are printed. Longer data is truncated to keep trace lines short,
 * and `+N` gives the number of omitted bytes.
 */
const dataBytesMax = 48

const enumNameLookup = (names: Readonly<Record<string, number>>): ((value: number) => string) => {
  const byValue = new Map(Object.entries(names).map(([name, value]) => [value, name]))
  return (value) => byValue.get(value) ?? `?${value}`
}

const messageTypeName = enumNameLookup(raft.MessageType)
const changeTypeName = enumNameLookup(raft.ConfChangeType)

export const describeId = (id: bigint): string => id.toString(16)

const describeIds = (ids: readonly bigint[]): string => `(${ids.map(describeId).join(' ')})`

export function describeData(data: Uint8Array | undefined): string {
  if (data === undefined || data.length === 0) return '∅'
  const prefix = Buffer.from(data).subarray(0, dataBytesMax)
  const text = prefix.toString('latin1')
  const formatted = /^[\x20-\x7e]*$/.test(text)
    ? JSON.stringify(text)
    : `0x${prefix.toString('hex')}`
  return data.length > dataBytesMax ? `${formatted}+${data.length - dataBytesMax}` : formatted
}

export function describeEntry(entry: raft.Entry): string {
  const position = `${entry.Term}/${entry.Index}`
  if (entry.Type === raft.EntryType.EntryNormal) return `${position} ${describeData(entry.Data)}`
  if (entry.Type !== raft.EntryType.EntryConfChange) return `${position} ConfChangeV2`
  return `${position} ${describeConfChange(raft.ConfChange.decode(entry.Data ?? Buffer.alloc(0)))}`
}

const describeConfChange = (change: raft.ConfChange): string =>
  `${changeTypeName(change.type)} ${describeId(change.node_id)}`

export const describeConfState = ({ voters, learners }: raft.ConfState): string =>
  `voters=${describeIds(voters)}${learners.length > 0 ? ` learners=${describeIds(learners)}` : ''}`

export function describeSnapshot({ metadata }: raft.Snapshot): string {
  if (metadata === undefined) return 'snapshot without metadata'
  const state = metadata.conf_state ? ` ${describeConfState(metadata.conf_state)}` : ''
  return `snapshot ${metadata.term}/${metadata.index}${state}`
}

export function describeMessage(message: raft.Message): string {
  const { term, logTerm, index, commit, entries, snapshot, context } = message
  const parts = [
    `${describeId(message.from)}->${describeId(message.to)} ${messageTypeName(message.type)}`,
  ]
  if (term > 0) parts.push(`term=${term}`)
  if (logTerm > 0 || index > 0) parts.push(`log=${logTerm}/${index}`)
  if (message.reject) parts.push('reject')
  if (message.rejectHint > 0) parts.push(`hint=${message.rejectHint}`)
  if (commit > 0) parts.push(`commit=${commit}`)
  if (context && context.length > 0) parts.push(`context=${describeData(context)}`)
  if (entries.length > 0) parts.push(`[${entries.map(describeEntry).join(', ')}]`)
  if (snapshot?.metadata && snapshot.metadata.index > 0) parts.push(describeSnapshot(snapshot))
  return parts.join(' ')
}
