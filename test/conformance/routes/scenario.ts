// This module declares a row of the table of scenarios.
import { isEtcdSince } from '../../support/servers/etcd-version.js'
import { noLogin } from './logins.js'
import type { Route } from './routes.js'
import type { Setting, Trial } from './trial.js'

export interface Scenario {
  readonly name: string
  /** The commands that the scenario covers. It fails unless it runs each through the route. */
  readonly commands: readonly string[]
  /** Set if the scenario takes seconds, which keeps it out of the sample of CI. */
  readonly isSlow?: true
  /** Set if the scenario creates root and enables authentication itself, with any login. */
  readonly enablesAuth?: true
  /**
   * Set if the scenario starts a watch while another may be open. Under `withoutNewWatches`, the
   * speed of the machine would decide whether it works, so it does not run there.
   */
  readonly hasOverlappingWatches?: true
  /** Runs the commands. Whatever `trial` records must be the same as on the direct route. */
  run(trial: Trial): Promise<void>
  /**
   * The routes on which the direct result is impossible, and what runs on them instead of `run`.
   * There, the command must name the route, and either fail or report on fewer members. On any
   * other route, a refusal fails the test.
   */
  readonly refusal?: {
    readonly on: RouteFilter
    run(trial: Trial): Promise<void>
  }
}

type RouteFilter = (route: Route, cluster: Pick<Setting, 'server' | 'login'>) => boolean

/** On these routes, a client cannot reach all members. */
export const withoutMembers: RouteFilter = ({ reach }) => reach !== 'every member'

export const grpcProxy: RouteFilter = ({ reach }) => reach === 'grpc-proxy'

/** The proxy of etcd 3.4 does not forward the requests that 3.5 has added. */
export const oldGrpcProxy: RouteFilter = ({ reach }) =>
  reach === 'grpc-proxy' && !isEtcdSince('3.5')

/** grpc-proxy can stop creating watches once the token of an open watch has expired. */
export const withoutNewWatches: RouteFilter = ({ reach }, { login }) =>
  reach === 'grpc-proxy' && login.hasShortTokens === true

/** grpc-proxy renews leases without the client's token, which only etcd 3.4 accepts. */
export const withoutRenewals: RouteFilter = ({ reach }, { server, login }) =>
  reach === 'grpc-proxy' && login !== noLogin && (server === 'tsctl' || isEtcdSince('3.5'))
