// services.ts: the table of all methods that one member answers.
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import type {
  Handler,
  ServerCall,
  ServerStream,
  UnaryHandler,
} from '../../protocol/grpc/server/server.js'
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

export function newServiceHandlers(deps: ServiceDeps): ReadonlyMap<string, Handler> {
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
    ...healthService(),
  ] as const
  return new Map(
    allHandlers.map(([path, handler]) => [path, withWireValidation(path, handler, deps.log)]),
  )
}

/** What this service uses of its member. */
type GuardDeps = Pick<ServiceDeps, 'access' | 'node' | 'leaderless' | 'isLearner' | 'whenReady'>

/** Range is answered if it is serializable, which its handler sees. */
const learnerMethods: ReadonlySet<string> = new Set([
  '/etcdserverpb.KV/Range',
  '/etcdserverpb.Maintenance/Status',
  '/etcdserverpb.Maintenance/Snapshot',
])

/** A member that is not ready answers these: they say what it waits for. */
const methodsBeforeReady: ReadonlySet<string> = new Set([
  '/etcdserverpb.Cluster/MemberList',
  '/etcdserverpb.Maintenance/Status',
])

/**
 * What every call meets before its handler does. Most calls that come before the member is ready
 * wait for it. A learner answers hardly anything: what it has may be old. A client that asked for a
 * leader is told at once when there is none, and its streams end when there has been none for a
 * while, so that it can look for another member. While authentication is on, some methods are for
 * users only, or for administrators.
 */
export function withGuards(deps: GuardDeps, path: string, handler: Handler): Handler {
  const { access } = deps
  const check = (call: ServerCall) => {
    if (deps.isLearner() && !learnerMethods.has(path)) {
      throw new EtcdError('notSupportedForLearner')
    }
    if (deps.node.leader === 0n && needsLeader(call)) throw new EtcdError('noLeader')
  }
  if (handler.kind === 'stream') {
    return streaming(async (stream) => {
      await deps.whenReady()
      check(stream)
      await access.check(path, stream)
      await raceLeaderLoss(deps, stream, handler.handle(stream))
    })
  }
  // Most calls have nothing to wait for, and then do not: a promise is a part of a call's price.
  const handle: UnaryHandler = (request, call) => {
    check(call)
    const accessCheck = access.check(path, call)
    return accessCheck === undefined
      ? handler.handle(request, call)
      : accessCheck.then(() => handler.handle(request, call))
  }
  if (methodsBeforeReady.has(path)) return unary(handle)
  return unary((request, call) => {
    const ready = deps.whenReady()
    return ready === undefined ? handle(request, call) : ready.then(() => handle(request, call))
  })
}

const needsLeader = ({ metadata }: ServerCall): boolean => metadata.hasleader === 'true'

/** Ends with the handler, or with the leader if the client asked for one. */
function raceLeaderLoss(
  { leaderless }: GuardDeps,
  stream: ServerStream,
  handlerPromise: Promise<void>,
) {
  if (!needsLeader(stream)) return handlerPromise
  const { lost, unsubscribe } = leaderless.watch()
  return Promise.race([handlerPromise, lost]).finally(unsubscribe)
}
