// This module reads the status response of one member. It draws no conclusion about the cluster,
// which is the job of `assessCluster`.
import type { Member, StatusResponse } from '../protocol/etcd/gen/rpc.js'
import { hexId } from '../protocol/etcd/ids.js'
import { EtcdError } from '../protocol/etcd/rpc-errors.js'
import type { MemberView } from './cluster-view.js'

export const isVoter = ({ member }: Pick<MemberView, 'member'>): boolean => !member.isLearner

/** Returns a member's name, or its peer URLs if it has no name yet. */
export const memberLabel = ({ member: { name, peerURLs } }: Pick<MemberView, 'member'>): string =>
  name || peerURLs.join(', ')

/** Returns a member's name, or its ID if it has never started and so has no name yet. */
export const nameOrId = ({ name, ID }: Member): string => name || hexId(ID)

/** Returns the resource that a member lacks. Only the bundled server reports that. */
export const shortageOf = (status: StatusResponse | undefined) =>
  (['dataDirLost', 'diskFull', 'memoryFull'] as const).find((code) =>
    status?.errors.includes(new EtcdError(code).message),
  )

export interface Alarm {
  /** The member that raised it. It may have been removed since, and is 0 if it is not known. */
  readonly memberId: string
  /** NOSPACE or CORRUPT. */
  readonly type: string
}

/** etcd prints an alarm in the text format of protobuf, which omits an ID of 0. */
const alarmPattern = /^(?:memberID:\s*(\d+)\s+)?alarm:\s*(\w+)/

/** Returns the alarms of the whole cluster, which every member reports. */
export const alarmsIn = ({ errors }: StatusResponse): Alarm[] =>
  errors.flatMap((error) => {
    const [, memberId = '0', type] = alarmPattern.exec(error) ?? []
    return type === undefined ? [] : { memberId, type }
  })

/** A member publishes its name when it starts for the first time. */
export const hasStarted = ({ name }: Member): boolean => name !== ''

/** Returns the member that has any of these peer URLs. etcd compares them exactly. */
export const findByPeerUrls = (
  members: readonly Member[],
  urls: readonly string[],
): Member | undefined => members.find(({ peerURLs }) => peerURLs.some((url) => urls.includes(url)))
