// This module lists etcd's named errors, each with its gRPC status code and message. The server and
// the client share the table: the server sends the status code and the message, and the client
// looks up the name by the message. Other code can therefore test `EtcdError.code` instead of
// matching error text.
//
// The table has the errors that etcd's own clients recognize, and five of tsctl's own. Each status
// code is the one that etcd sends on the wire. For three errors, that differs from the code in
// etcd's own list of errors.

import { OperatingError } from '../../platform/operating-error.js'

const messagePrefix = 'etcdserver: '

/**
 * Maps each error name to its gRPC status code and to its message without the "etcdserver: "
 * prefix. The status codes used here are 1 Canceled, 2 Unknown, 3 InvalidArgument, 4
 * DeadlineExceeded, 5 NotFound, 7 PermissionDenied, 8 ResourceExhausted, 9 FailedPrecondition, 11
 * OutOfRange, 12 Unimplemented, 14 Unavailable, 15 DataLoss and 16 Unauthenticated.
 */
export const errorTable = {
  emptyKey: [3, 'key is not provided'],
  keyNotFound: [3, 'key not found'],
  valueProvided: [3, 'value is provided'],
  leaseProvided: [3, 'lease is provided'],
  tooManyOps: [3, 'too many operations in txn request'],
  duplicateKey: [3, 'duplicate key given in txn request'],
  invalidClientApiVersion: [3, 'invalid client api version'],
  invalidSortOption: [3, 'invalid sort option'],
  compacted: [11, 'mvcc: required revision has been compacted'],
  futureRevision: [11, 'mvcc: required revision is a future revision'],
  noSpace: [8, 'mvcc: database space exceeded'],
  // The next two errors are tsctl's own, for conditions that crash etcd. They are distinct from
  // `noSpace` because the remedy for an exceeded quota does not help with them.
  diskFull: [8, 'no space left on the disk of this member'],
  memoryFull: [8, 'no room left in the memory of this member'],
  // This error is tsctl's own too. Its status lets a client try another member.
  dataDirLost: [14, 'this member has lost its data directory'],
  leaseNotFound: [5, 'requested lease not found'],
  leaseExists: [9, 'lease already exists'],
  leaseTtlTooLarge: [11, 'too large lease TTL'],
  watchCanceled: [1, 'watch canceled'],
  memberExists: [9, 'member ID already exist'],
  peerUrlExists: [9, 'Peer URLs already exists'],
  memberNotEnoughStarted: [2, 're-configuration failed due to not enough started members'],
  memberBadUrls: [3, 'given member URLs are invalid'],
  memberNotFound: [5, 'member not found'],
  memberNotLearner: [9, 'can only promote a learner member'],
  learnerNotReady: [9, 'can only promote a learner member which is in sync with leader'],
  tooManyLearners: [9, 'too many learner members in cluster'],
  clusterIdMismatch: [9, 'cluster ID mismatch'],
  requestTooLarge: [3, 'request is too large'],
  tooManyRequests: [2, 'too many requests'],
  rootUserNotExist: [9, 'root user does not exist'],
  rootRoleNotExist: [9, 'root user does not have root role'],
  userAlreadyExist: [9, 'user name already exists'],
  userEmpty: [3, 'user name is empty'],
  userNotFound: [9, 'user name not found'],
  roleAlreadyExist: [9, 'role name already exists'],
  roleNotFound: [9, 'role name not found'],
  roleEmpty: [3, 'role name is empty'],
  authFailed: [3, 'authentication failed, invalid user ID or password'],
  permissionNotGiven: [3, 'permission not given'],
  permissionDenied: [7, 'permission denied'],
  roleNotGranted: [9, 'role is not granted to the user'],
  permissionNotGranted: [9, 'permission is not granted to the role'],
  authNotEnabled: [9, 'authentication is not enabled'],
  invalidAuthToken: [16, 'invalid auth token'],
  invalidAuthMgmt: [3, 'invalid auth management'],
  authOldRevision: [3, 'revision of auth store is old'],
  noLeader: [14, 'no leader'],
  notLeader: [9, 'not leader'],
  leaderChanged: [14, 'leader changed'],
  notCapable: [9, 'not capable'],
  stopped: [14, 'server stopped'],
  timeout: [14, 'request timed out'],
  timeoutDueToLeaderFail: [14, 'request timed out, possibly due to previous leader failure'],
  timeoutDueToConnectionLost: [14, 'request timed out, possibly due to connection lost'],
  timeoutWaitAppliedIndex: [14, 'request timed out, waiting for the applied index took too long'],
  unhealthy: [14, 'unhealthy cluster'],
  corrupt: [15, 'corrupt cluster'],
  notSupportedForLearner: [9, 'rpc not supported for learner'],
  badLeaderTransferee: [9, 'bad leader transferee'],
  wrongDowngradeVersionFormat: [3, 'wrong downgrade target version format'],
  invalidDowngradeTargetVersion: [3, 'invalid downgrade target version'],
  clusterVersionUnavailable: [9, 'cluster version not found during downgrade'],
  downgradeInProcess: [9, 'cluster has a downgrade job in progress'],
  noInflightDowngrade: [9, 'no inflight downgrade job'],
  canceled: [1, 'request canceled'],
  deadlineExceeded: [4, 'context deadline exceeded'],
  /** No server sends this: the client ends a watch with it when it detects a restore. */
  historyChanged: [9, 'history has changed: the cluster was restored or replaced'],
  /** No server sends this: the client refuses a revision that a number cannot hold. */
  revisionTooLarge: [11, 'revision is too large for this client'],
  /** No server sends this: the client refuses a request that kine cannot execute. */
  unsupported: [12, 'request is not supported by this server'],
  /** The fallback for messages that are not in this table. */
  unknown: [2, 'unknown error'],
} as const satisfies Record<string, readonly [code: number, text: string]>

/** The reason why etcd rejected a request, or `unknown` for a message that etcd has no name for. */
export type EtcdErrorCode = keyof typeof errorTable

/**
 * Maps each full message to its error name. It is built on the first error, because most programs
 * never get one.
 */
let codesByText: ReadonlyMap<string, EtcdErrorCode> | undefined

/** One of etcd's named errors. `message` is etcd's text unless the options override it. */
export class EtcdError extends OperatingError {
  override readonly name = 'EtcdError'
  readonly code: EtcdErrorCode
  /** The gRPC status code (1 to 16) that etcd sends with this error. */
  readonly status: number
  /** True if the call was a write that etcd may have applied despite this error. */
  readonly isOutcomeUnknown: boolean = false

  constructor(code: EtcdErrorCode, options?: ErrorOptions & { message?: string }) {
    super(options?.message ?? messagePrefix + errorTable[code][1], options)
    this.code = code
    this.status = errorTable[code][0]
  }
}

export const isEtcdError = (error: unknown, ...codes: readonly EtcdErrorCode[]): boolean =>
  error instanceof EtcdError && codes.includes(error.code)

/**
 * Returns the name of the error whose message a server sent, or undefined if the message is not in
 * the table.
 */
export function etcdErrorCode(text: string): EtcdErrorCode | undefined {
  codesByText ??= new Map(
    (Object.keys(errorTable) as EtcdErrorCode[]).map((code) => [
      messagePrefix + errorTable[code][1],
      code,
    ]),
  )
  return codesByText.get(text)
}
