// This table has the remedy for each of etcd's named errors. A terminal shows it above the error,
// unless `explainError` has found a cause that is more specific. A remedy does not repeat the
// error, and suggests a command that changes something only with the condition for it.

import { memberUrlForm } from '../../../protocol/etcd/member-url.js'
import type { EtcdErrorCode } from '../../../protocol/etcd/rpc-errors.js'
import { RpcError } from '../../../protocol/grpc/status.js'
import * as access from './access-remedies.js'
import * as keys from './key-remedies.js'
import * as members from './member-remedies.js'
import type { Refinement, Remedy } from './remedy.js'

type Entry =
  | {
      /** The general remedy, which holds for every request that can get this error. */
      readonly text: string
      /** The arguments of the command that `text` introduces. */
      readonly args?: readonly string[]
      /** Makes the remedy specific, from the request or with a lookup, which may fail. */
      readonly refine?: Refinement
    }
  /** The error is a problem that `doctor` finds too, so its remedy is in `diagnosisTable`. */
  | { readonly isDiagnosed: true }
  /** The reason why the error needs no remedy. */
  | { readonly none: string }

const diagnosed = { isDiagnosed: true } as const

const neverRequested = { none: 'no command sends such a request' }

const unsetVariable = 'if it comes from a shell variable, check that the variable is set'

const doctor = { text: 'if this happens again, check the cluster', args: ['doctor'] }

const peerUrlInUse = {
  text: 'each member needs its own peer URL; to see those that are in use',
  args: ['member', 'list'],
  refine: members.findOwnerOfUrl,
}

const serverLimit = 'restart the members with a larger --max-request-bytes (default 1.5 MiB)'

const requestTooLarge = {
  text: `send less data at once, or ${serverLimit}; tsctl's flag does not change their limit`,
}

/** Returns the remedy for a message that gRPC has rejected for its size before etcd could. */
export function findSizeRemedy(error: Error): Remedy | undefined {
  if (!(error instanceof RpcError) || !error.details.includes(' larger than max')) return undefined
  if (error.origin === 'response')
    return { text: 'read fewer keys with --limit, or raise --max-recv-bytes' }
  if (error.origin !== 'request') return requestTooLarge
  return { text: `send less data at once, or raise tsctl's --max-request-bytes and ${serverLimit}` }
}

export const errorRemedies: Readonly<Record<EtcdErrorCode, Entry>> = {
  emptyKey: { text: `the key is empty; ${unsetVariable}` },
  keyNotFound: {
    text: '--ignore-value and --ignore-lease need a key that exists; to create it, leave them out',
  },
  valueProvided: { text: '--ignore-value keeps the current value, so leave out one of the two' },
  leaseProvided: { text: '--ignore-lease keeps the current lease, so leave out it or --lease' },
  tooManyOps: {
    text: 'split the transaction, or restart the members with a larger --max-txn-ops (default 128)',
  },
  duplicateKey: {
    text: 'a key that a transaction puts must not be put again or deleted in the same branch',
  },
  invalidClientApiVersion: neverRequested,
  invalidSortOption: neverRequested,
  compacted: {
    text: 'only an older snapshot or a continuous backup still has that revision',
    refine: keys.findOldestRevision,
  },
  futureRevision: {
    text: 'use a revision that exists; `get KEY -w fields` prints the newest as "Revision"',
    refine: keys.findNewestRevision,
  },
  noSpace: diagnosed,
  diskFull: diagnosed,
  memoryFull: diagnosed,
  dataDirLost: diagnosed,
  leaseNotFound: {
    text: 'the lease has expired, was revoked or never existed; to see the current leases',
    args: ['lease', 'list'],
    refine: keys.suggestTtl,
  },
  leaseExists: { none: 'no command lets the user choose the ID of a lease' },
  leaseTtlTooLarge: { text: 'a TTL is in seconds, and may be at most 9000000000' },
  watchCanceled: { none: 'a server cancels a watch with a response, and not with this error' },
  memberExists: peerUrlInUse,
  peerUrlExists: peerUrlInUse,
  memberNotEnoughStarted: {
    text: 'first start or remove the members that were added but never started; to find them',
    args: ['member', 'list'],
    refine: members.findUnstartedMember,
  },
  memberBadUrls: { text: memberUrlForm },
  memberNotFound: { none: '`resolveMember` has already listed the members' },
  memberNotLearner: { text: 'this member already votes, so it needs no promotion' },
  learnerNotReady: {
    text: 'start the learner if it is not running, and try again when it has caught up; to check',
    args: ['status'],
  },
  tooManyLearners: {
    text: 'first promote or remove a learner; to find them',
    args: ['member', 'list'],
    refine: members.findLearner,
  },
  clusterIdMismatch: { none: 'members send it only to each other' },
  requestTooLarge,
  tooManyRequests: {
    text: 'the cluster gets more writes than it can apply; try again later, or find their source',
    args: ['top'],
  },
  rootUserNotExist: { text: 'first create the user root', args: ['user', 'add', 'root'] },
  rootRoleNotExist: { none: '`auth enable` grants the role itself' },
  userAlreadyExist: {
    text: 'the user is unchanged; `user passwd` sets a new password',
    refine: access.suggestPasswd,
  },
  // A missing login has the same error, which `explainError` diagnoses first.
  userEmpty: { text: `a user needs a name; ${unsetVariable}` },
  userNotFound: {
    text: 'check the name, or create the user with `user add`; to see all users',
    args: ['user', 'list'],
    refine: access.suggestUserAdd,
  },
  roleAlreadyExist: {
    text: 'the role is unchanged; `role get` shows its permissions',
    refine: access.suggestRoleGet,
  },
  roleNotFound: {
    text: 'check the name, or create the role with `role add`; to see all roles',
    args: ['role', 'list'],
    refine: access.suggestRoleAdd,
  },
  roleEmpty: { text: `a role needs a name; ${unsetVariable}` },
  authFailed: diagnosed,
  permissionNotGiven: neverRequested,
  permissionDenied: diagnosed,
  roleNotGranted: { text: '`user get` shows the roles of a user', refine: access.findRolesOfUser },
  permissionNotGranted: {
    text: 'name the keys exactly as they were granted, which `role get` shows',
    refine: access.findGrantedRange,
  },
  authNotEnabled: { none: 'a command then continues without a login' },
  invalidAuthToken: diagnosed,
  invalidAuthMgmt: {
    text: 'while authentication is enabled, the user root and its role root must stay',
    refine: access.explainInvalidRange,
  },
  authOldRevision: diagnosed,
  noLeader: doctor,
  notLeader: {
    text: 'only the leader accepts this request; to find its endpoint',
    args: ['status'],
    refine: members.findLeader,
  },
  leaderChanged: doctor,
  notCapable: {
    text: 'this request needs a newer version on every member; to see their versions',
    args: ['status'],
  },
  stopped: { text: 'the member is stopping or was removed; use the endpoint of another member' },
  timeout: doctor,
  timeoutDueToLeaderFail: doctor,
  timeoutDueToConnectionLost: doctor,
  timeoutWaitAppliedIndex: doctor,
  unhealthy: {
    text: 'a member is down, or has been connected for less than 5 seconds; to find it',
    args: ['status'],
    refine: members.findDownMember,
  },
  corrupt: diagnosed,
  notSupportedForLearner: diagnosed,
  badLeaderTransferee: {
    text: 'the new leader must be one of the voting members; to see them',
    args: ['member', 'list'],
  },
  wrongDowngradeVersionFormat: { text: 'give the version as MAJOR.MINOR, such as 3.6' },
  invalidDowngradeTargetVersion: {
    text: 'the target must be one minor version below the oldest member; to see their versions',
    args: ['status'],
  },
  clusterVersionUnavailable: {
    text: 'the cluster decides its version once all members have started; to check them',
    args: ['status'],
  },
  downgradeInProcess: {
    text: 'restart each member with the older version, or, to keep the current one, run',
    args: ['downgrade', 'cancel'],
  },
  noInflightDowngrade: { none: 'there is nothing to cancel, as the error says' },
  canceled: doctor,
  deadlineExceeded: doctor,
  historyChanged: {
    text: 'earlier revisions no longer apply, so read all keys again, as `watch --initial` does',
  },
  revisionTooLarge: { none: 'its message names the cause' },
  unsupported: { none: 'its message names what the server lacks' },
  unknown: { none: 'it stands for the messages that have no name' },
}
