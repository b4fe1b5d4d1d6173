// This module finds the members of a damaged member's cluster. The Raft snapshots and the log
// decide who they are, because etcd 3.4 and 3.5 can leave outdated members in the database.
import type { Files } from '../../../platform/files/files.js'
import { ConfChange } from '../../../protocol/etcd/gen/raft.js'
import { CorruptionError } from '../../../storage/errors.js'
import { decodeMember, type MemberRecord } from '../../../storage/schema.js'
import { decodeSnapFile } from '../../../storage/snap-file.js'
import { applyConfChanges, type WalMember } from '../../snapshot/wal/wal-members.js'
import type { LogSurvey } from './survey.js'

export interface MemberCluster {
  /** The list is empty if no file has it. A name or URL that no file has is empty too. */
  readonly members: readonly MemberRecord[]
  /** The member to which the files belong, if it is known. */
  readonly local: MemberRecord | undefined
  /** The last known record of that member, even if it was removed. */
  readonly localRecord: MemberRecord | undefined
  /** It is false if the log lacks entries, any of which may have changed the members. */
  readonly hasAllChanges: boolean
}

/** The members after the entry at `index`. */
export interface MemberList {
  readonly members: readonly MemberRecord[]
  readonly index: number
}

export async function findCluster(
  { log, events, snapshots, memberId, attributes, commitIndex }: LogSurvey,
  { snapDir, stored }: { snapDir: string; stored: MemberList },
  files: Files,
): Promise<MemberCluster> {
  const snapFile = await readNewestMembers(snapDir, files)
  const changes = events.filter((event) => event.kind === 'members')
  const { index = 0, confState } = snapshots.at(-1) ?? {}
  const recorded = (confState?.voters ?? []).map((id) => ({ id, peerUrls: [], isLearner: false }))
  const starts: readonly ({ members: readonly WalMember[]; index: number } | undefined)[] = [
    snapFile,
    log.firstIndex === 1 ? { members: [], index: 0 } : undefined,
    recorded.length > 0 ? { members: recorded, index } : undefined,
  ]
  const start = starts.find((it) => it !== undefined) ?? stored
  const later = changes.filter((it) => it.index > start.index).map(({ entry }) => entry)
  const added = changes.flatMap(({ entry }) => {
    return (entry.Data && decodeMember(`${ConfChange.decode(entry.Data).context}`)) ?? []
  })
  const records = [...stored.members, ...(snapFile?.members ?? []), ...added].map((record) => ({
    ...record,
    ...attributes.get(record.id),
  }))
  const members = [...applyConfChanges(start.members, later).values()].map((member) => {
    const {
      name = '',
      clientUrls = [],
      peerUrls = [],
    } = records.find((it) => it.id === member.id && it.name !== '') ?? {}
    return {
      ...member,
      name,
      clientUrls,
      peerUrls: member.peerUrls.length > 0 ? member.peerUrls : peerUrls,
    }
  })
  const isOnly = memberId === undefined && members.length === 1
  const local = members.find(({ id }) => isOnly || id === memberId)
  const ownRecords = records.filter(({ id }) => id === memberId)
  const localRecord = local ?? ownRecords.find(({ name }) => name !== '') ?? ownRecords[0]
  const through = Math.max(log.lastIndex, commitIndex, stored.index)
  return { members, local, localRecord, hasAllChanges: log.covers({ after: start.index, through }) }
}

async function readNewestMembers(snapDir: string, files: Files): Promise<MemberList | undefined> {
  const names = (await files.exists(snapDir)) ? await files.list(snapDir) : []
  for (const name of names.filter((it) => it.endsWith('.snap')).reverse()) {
    try {
      const { index, tree } = decodeSnapFile(name, await files.readFile(`${snapDir}/${name}`))
      const members = tree.members.map(({ attributes, ...member }) => {
        return { name: '', clientUrls: [], ...member, ...attributes }
      })
      if (members.length > 0) return { members, index }
    } catch (error) {
      if (!(error instanceof CorruptionError)) throw error
    }
  }
  return undefined
}
