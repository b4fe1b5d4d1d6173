// This module formats the commands that maintain a cluster's database, for a user who may run them
// and for the members that can be reached.

import { isAuthEnabled } from '../../connection/auth/auth-status.js'
import type { Connection } from '../../connection/connection.js'
import type { Observation } from '../../connection/diagnosis/diagnosis.js'
import { hasNoId } from '../../connection/diagnosis/endpoint-query.js'
import { routeAdvice } from '../../connection/reach-member.js'
import { assessCluster } from '../../health/cluster-health.js'
import type { MemberView } from '../../health/cluster-view.js'
import { isBehindGrpcProxy } from '../../health/health-summary.js'
import { memberLabel } from '../../health/member-status.js'
import { isEtcdError } from '../../protocol/etcd/rpc-errors.js'
import type { CommandContext } from '../command.js'
import { readCertificateUser } from '../runtime/cluster/caller.js'
import type { ClusterSettings } from '../runtime/suggested/cluster-args.js'
import { formatSuggestedCommand, settingsAsUser } from '../runtime/suggested/suggested-command.js'

export interface RemedyDeps {
  readonly ctx: CommandContext
  readonly connection: Connection
  readonly members: readonly MemberView[]
  /** The time limit of each request, and for reading the keys as a whole. */
  readonly timeoutMs: number
}

/**
 * Returns the facts {tsctl} and {defrag} for a user who may maintain the database,
 * {precondition} if the commands need something that the running command does not have, and
 * {routeRemedy} if they could not reach every member.
 */
export async function maintenanceCommands(deps: RemedyDeps): Promise<Observation['facts']> {
  const { ctx, connection, members } = deps
  const lacksRoot = await lacksRootRole(deps)
  const tsctl = formatSuggestedCommand([], lacksRoot ? settingsAsUser('root', ctx) : ctx)
  const isCertificateUser = !connection.userName && !!connection.tls.cert
  const preconditions = [
    readOnlyPrecondition(ctx),
    lacksRoot && isCertificateUser ? certificatePrecondition : undefined,
  ].filter((precondition) => precondition !== undefined)
  const routeProblem = describeMissingRoute(members)
  return {
    tsctl,
    ...(routeProblem && { routeRemedy: `${routeProblem}; then run \`doctor\` for the commands` }),
    ...(!members.every(isReached) && {
      defrag: `${tsctl} defrag --cluster --skip-unreachable`,
    }),
    ...(preconditions.length > 0 && { precondition: preconditions.join('; ') }),
  }
}

function describeMissingRoute(members: readonly MemberView[]): string | undefined {
  const health = assessCluster({ members })
  const need = 'the repair needs a connection to every member'
  if (isBehindGrpcProxy(health))
    return `${need}, but etcd grpc-proxy hides them; give the address of a member in --endpoints`
  const names = health.members.filter(({ hasNoRoute }) => hasNoRoute).map(memberLabel)
  if (names.length === 0) return undefined
  return `${need}, but there is none to ${names.join(', ')}; ${routeAdvice}`
}

/** Where certificates identify the users, root may have no password. */
const certificatePrecondition =
  'the suggested commands run as the etcd user root: enter its password, ' +
  'or replace --user root with its --cert and --key'

/** Says what to do before a command that changes the cluster, if the context would refuse it. */
export function readOnlyPrecondition({ settings: { context } }: ClusterSettings) {
  if (!context?.guard?.isReadOnly) return undefined
  const command = formatSuggestedCommand(['context', 'set', context.name, '--read-only=false'])
  return `the context ${context.name} is read-only, so first allow writes (${command})`
}

/** `defrag --cluster` waits for a member that is down, and then fails. */
const isReached = ({ member, result }: MemberView): boolean =>
  hasNoId(member) || result !== undefined

/**
 * Every user may read their own roles. The user of a token is not known, so a request that only
 * root may send is tried instead. That is only the fallback, because etcd 3.4 lets any user send it
 * while the database is full.
 */
export async function lacksRootRole({
  ctx,
  connection: { auth, userName },
  timeoutMs,
}: Omit<RemedyDeps, 'members'>): Promise<boolean> {
  const callOptions = { deadlineMs: timeoutMs }
  try {
    if (!ctx.globals.authJwtToken.isEmpty) {
      await auth.roleList(callOptions)
      return false
    }
    const name = userName || (await readCertificateUser(ctx))
    if (!name) return false
    const { roles } = await auth.userGet({ name }, callOptions)
    return !roles.includes('root') && (await isAuthEnabled(auth, callOptions)) !== false
  } catch (error) {
    return isEtcdError(error, 'permissionDenied')
  }
}
