// This module defines the columns of `member list`. The default columns match those of etcdctl.
import type { Member } from '../../../protocol/etcd/gen/rpc.js'
import { hexId } from '../../../protocol/etcd/ids.js'
import { booleanKind, type Column, idKind } from './column.js'

export const memberColumns: readonly Column<Member>[] = [
  { name: 'id', kind: idKind, value: ({ ID }) => hexId(ID) },
  // A member publishes its name when it starts for the first time, so an empty name means that it
  // has not started yet.
  {
    name: 'status',
    kind: { words: ['started', 'unstarted'] },
    fit: { defaultCell: 'started' },
    value: ({ name }) => (name === '' ? 'unstarted' : 'started'),
  },
  { name: 'name', fit: { narrowing: 'middle' }, value: ({ name }) => name },
  {
    ...urlsColumn('peerUrls', 'PEER ADDRS', ({ peerURLs }) => peerURLs),
    fit: { narrowing: 'middle', minorRank: 1 },
  },
  urlsColumn('clientUrls', 'CLIENT ADDRS', ({ clientURLs }) => clientURLs),
  {
    name: 'isLearner',
    kind: booleanKind,
    fit: { defaultCell: 'false' },
    value: ({ isLearner }) => isLearner,
  },
  // The distinct hosts of the peer and client URLs, without scheme and port.
  {
    name: 'hosts',
    isNamedOnly: true,
    value: ({ peerURLs, clientURLs }) => [...new Set([...peerURLs, ...clientURLs].map(hostOf))],
  },
]

export const hostOf = (url: string): string =>
  url.replace(/^\w+:\/\/|:\d+\/?$/g, '').replace(/^\[(.*)\]$/, '$1')

function urlsColumn(
  name: string,
  title: string,
  value: (member: Member) => readonly string[],
): Column<Member> {
  return {
    name,
    title,
    fit: { narrowing: 'middle' },
    value,
    cell: (member) => value(member).join(','),
  }
}
