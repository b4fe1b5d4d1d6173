// This module builds the table of all RPC methods that a member serves, and wraps their handlers
// with the checks that they share.
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import type { Handler, ServerCall, ServerStream } from '../../protocol/grpc/server/server.js'
import { authService } from './auth.js'
import { clusterService } from './cluster.js'
import { electionService } from './election.js'
import { streaming, unary } from './handlers.js'
import { healthService } from './health.js'
import { kvService } from './kv.js'
import { leaseService } from './lease.js'
import { lockService } from './lock.js'
import { maintenanceService } from './maintenance.js'
import type { ServiceDeps } from './service-deps.js'
import { watchService } from './watch.js'
import { withWireValidation } from './well-formed.js'

/** Returns the handlers of all services, by full method path. */
export function createServiceHandlers(deps: ServiceDeps): ReadonlyMap<string, Handler> {
  const methods = [
    ...kvService(deps),
    ...watchService(deps),
    ...leaseService(deps),
    ...clusterService(deps),
    ...maintenanceService(deps),
    ...authService(deps),
  ]
  const coreHandlers = new Map(
    methods.map(([path, handler]) => [path, withGuards(deps, path, handler)]),
  )
  const allHandlers = [
    ...coreHandlers,
    ...lockService(deps, coreHandlers),
    ...electionService(deps, coreHandlers),
    ...healthService(deps),
  ] as const
  return new Map(
    allHandlers.map(([path, handler]) => [path, withWireValidation(path, handler, deps.log)]),
  )
}

/** The dependencies of `withGuards`. */
type GuardDeps = Pick<
  ServiceDeps,
  'access' | 'node' | 'membership' | 'leaderless' | 'isLearner' | 'whenReady'
>

/**
 * The methods that a learner serves. The Range handler additionally requires the request to be
 * serializable.
 */
const learnerMethods: ReadonlySet<string> = new Set([
  '/etcdserverpb.KV/Range',
  '/etcdserverpb.Maintenance/Status',
  '/etcdserverpb.Maintenance/Snapshot',
])

/**
 * The methods that a member serves before it is ready, because they help an operator to find out
 * why the member is not ready.
 */
const methodsBeforeReady: ReadonlySet<string> = new Set([
  '/etcdserverpb.Cluster/MemberList',
  '/etcdserverpb.Maintenance/Status',
])

/**
 * Wraps a handler with the checks that precede every call. Most calls that arrive before the member
 * is ready wait for it. A learner rejects nearly all methods, because its data may be stale. A
 * client that requires a leader gets an error immediately if there is none, and its streams end
 * after a while without a leader, so that it can try another member. While authentication is
 * enabled, some methods require a user or the root role.
 */
export function withGuards(deps: GuardDeps, path: string, handler: Handler): Handler {
  const { access } = deps
  const waitsUntilReady = !methodsBeforeReady.has(path)
  // A write to a member with a full disk passes, so that its error names the disk.
  const lacksLeader = (): boolean =>
    handler.kind === 'stream' ? !deps.node.hasLeader : deps.node.leader === 0n
  const check = (call: ServerCall): Promise<void> | undefined => {
    if (deps.isLearner() && !learnerMethods.has(path)) {
      throw new EtcdError('notSupportedForLearner')
    }
    if (lacksLeader() && needsLeader(call)) {
      // `noLeader` sends a client to another member. Without one, it would only hide the cause.
      const isLostAlone = deps.node.isFenced && deps.membership.size <= 1
      throw new EtcdError(isLostAlone ? 'dataDirLost' : 'noLeader')
    }
    return access.check(path, call)
  }
  // Most calls have nothing to wait for, so avoid creating a promise, which adds to the cost of a
  // call.
  const admit = (call: ServerCall): Promise<void> | undefined => {
    const ready = waitsUntilReady ? deps.whenReady() : undefined
    if (ready === undefined) return check(call)
    // The member cannot become ready without disk space, and a timeout would hide that cause.
    if (deps.node.isDiskFull) throw new EtcdError('diskFull')
    return ready.then(() => check(call))
  }
  if (handler.kind === 'stream') {
    const serve = (stream: ServerStream) => raceLeaderLoss(deps, stream, handler.handle(stream))
    return streaming((stream) => admit(stream)?.then(() => serve(stream)) ?? serve(stream))
  }
  return unary(
    (request, call) =>
      admit(call)?.then(() => handler.handle(request, call)) ?? handler.handle(request, call),
  )
}

const needsLeader = ({ metadata }: ServerCall): boolean => metadata.hasleader === 'true'

/** Settles with the handler, or rejects when the leader is lost if the client requires one. */
function raceLeaderLoss(
  { leaderless }: GuardDeps,
  stream: ServerStream,
  handlerPromise: Promise<void>,
) {
  if (!needsLeader(stream)) return handlerPromise
  const { lost, unsubscribe } = leaderless.watch()
  return Promise.race([handlerPromise, lost]).finally(unsubscribe)
}
