// `Access` identifies the caller of an RPC and checks whether the method requires a user or the
// root role. It also checks running watches again when permissions change. Other key permissions
// are not checked here: reads check them when they execute, and writes when they are applied from
// the log.
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import type { ServerCall } from '../../protocol/grpc/server/server.js'
import { RpcError, Status } from '../../protocol/grpc/status.js'
import type { AuthStore, KeyInterval } from '../../storage/auth/store.js'
import type { Identity } from '../../storage/auth/token.js'
import type { Node } from '../node.js'
import type { IndexWait } from '../wait.js'

/** What a method requires of its caller while authentication is enabled. */
type Requirement = 'user' | 'root'

const requirements: Readonly<Record<string, Requirement>> = {
  '/etcdserverpb.KV/Compact': 'root',
  '/etcdserverpb.Lease/LeaseGrant': 'user',
  '/etcdserverpb.Lease/LeaseRevoke': 'user',
  '/etcdserverpb.Lease/LeaseTimeToLive': 'user',
  '/etcdserverpb.Cluster/MemberList': 'user',
  '/etcdserverpb.Cluster/MemberAdd': 'root',
  '/etcdserverpb.Cluster/MemberRemove': 'root',
  '/etcdserverpb.Cluster/MemberUpdate': 'root',
  '/etcdserverpb.Cluster/MemberPromote': 'root',
  '/etcdserverpb.Maintenance/Status': 'user',
  // Any user may list alarms. The handler requires root to activate or deactivate one.
  '/etcdserverpb.Maintenance/Alarm': 'user',
  '/etcdserverpb.Maintenance/Defragment': 'root',
  '/etcdserverpb.Maintenance/Snapshot': 'root',
  '/etcdserverpb.Maintenance/Hash': 'root',
  '/etcdserverpb.Maintenance/HashKV': 'root',
  '/etcdserverpb.Maintenance/MoveLeader': 'root',
  '/etcdserverpb.Maintenance/Downgrade': 'root',
}

/** The parts of a call that identify its caller. */
export type Credentials = Pick<ServerCall, 'metadata' | 'peer' | 'signal'>

/** Returns the token that a caller has sent, in the metadata of either gRPC or the gateway. */
export const tokenOf = ({ metadata }: Pick<ServerCall, 'metadata'>): string | undefined =>
  (metadata.token ?? metadata.authorization)?.replace(/^Bearer /, '')

/** The running watches of one stream. */
export interface StreamWatches {
  /** The user who created them, or undefined if authentication was disabled at that time. */
  user: string | undefined
  ranges(): Iterable<KeyInterval>
}

/**
 * Clients resume all watches of a stream that ends with this status. Each watch then passes the
 * usual check or gets the usual error. A canceled watch would not resume, even with a valid login.
 */
export const permissionLostError = new RpcError(
  Status.unavailable,
  'permissions have changed; watch again from the next revision, as a user who may read the keys',
)

interface AccessDeps {
  auth: AuthStore
  applied: IndexWait
  node: Pick<Node, 'linearizable'>
  /**
   * True if client certificates are required and verified, so that their common name identifies a
   * user.
   */
  isCertificateChecked: boolean
}

export class Access {
  readonly #deps: AccessDeps

  constructor(deps: AccessDeps) {
    this.#deps = deps
  }

  /**
   * Returns the identity of the caller, or undefined if the caller is anonymous. While
   * authentication is disabled, every caller is anonymous. A token takes precedence over a
   * certificate.
   * @throws EtcdError invalidAuthToken
   */
  identify(call: Credentials): Identity | undefined | Promise<Identity> {
    const { auth, isCertificateChecked } = this.#deps
    if (!auth.isEnabled) return undefined
    const token = tokenOf(call)
    if (token !== undefined) return this.#identifyToken(token, call)
    const { commonName } = call.peer
    // Ignore the certificate of a call with this header. Such a call comes from a gateway, and the
    // certificate belongs to the gateway rather than to the user.
    const isForwarded = call.metadata['grpcgateway-accept'] !== undefined
    if (!isCertificateChecked || commonName === undefined || isForwarded) return undefined
    return { user: commonName, revision: auth.revision }
  }

  /**
   * Checks whether the caller may use a method. Returns undefined if no check is needed, and
   * otherwise a promise that rejects if access is denied.
   */
  check(path: string, call: ServerCall): Promise<void> | undefined {
    const requirement = requirements[path]
    if (requirement === undefined || !this.#deps.auth.isEnabled) return undefined
    return this.require(requirement, call)
  }

  /**
   * Checks that the caller meets `requirement`.
   * @throws EtcdError userEmpty, invalidAuthToken; for root also userNotFound, permissionDenied
   */
  async require(requirement: Requirement, call: Credentials): Promise<void> {
    const identity = await this.identify(call)
    const { auth } = this.#deps
    if (!auth.isEnabled) return
    if (requirement === 'root') auth.checkRoot(identity)
    else if (identity === undefined) throw new EtcdError('userEmpty')
  }

  /**
   * Calls `onLost` as soon as the user may no longer read the keys of one of the watches. The
   * caller must stop their events synchronously, and end the stream with `permissionLostError`. The
   * check uses the user's name, because a watch outlives its token. Returns the function that ends
   * the monitoring.
   */
  monitorWatches(watches: StreamWatches, onLost: () => void): () => void {
    const { auth } = this.#deps
    return auth.onChange(() => {
      if (!auth.isEnabled) return
      const { user } = watches
      const identity = user === undefined ? undefined : { user, revision: auth.revision }
      try {
        for (const range of watches.ranges()) auth.checkAccess(identity, 'read', range)
      } catch (error) {
        if (!(error instanceof EtcdError)) throw error
        onLost()
      }
    })
  }

  /**
   * Resolves a token to its user. It first waits until this member has applied the log entry of the
   * login that created the token.
   */
  async #identifyToken(token: string, call: Credentials): Promise<Identity> {
    const { auth, applied, node } = this.#deps
    const index = auth.tokens.requiredIndex(token)
    await applied.wait(index, call)
    let identity = auth.tokens.identify(token, auth.revision)
    // The login may be the next entry. Waiting for that entry could take forever if the token is
    // invalid, so wait only for what is already committed.
    if (identity === undefined && applied.isApplied(index) && !applied.isApplied(index + 1)) {
      await node.linearizable()
      identity = auth.tokens.identify(token, auth.revision)
    }
    if (identity === undefined) throw new EtcdError('invalidAuthToken')
    return identity
  }
}
