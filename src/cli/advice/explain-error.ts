// This module builds the explanation that is printed above a command's error: what failed, why, and
// what to do. It derives symptoms (`Observation` objects) from the error, probes the cluster if the
// error alone is not enough, and formats each symptom with `formatExplanation`. It is loaded only
// after a failure and by `doctor`.

import { diagnoseError, refineObservation } from '../../connection/diagnosis/diagnose-failure.js'
import { formatExplanation, type Observation } from '../../connection/diagnosis/diagnosis.js'
import { type EndpointView, isLoginTimeout } from '../../connection/diagnosis/endpoint-query.js'
import { failedCallOf, isOutcomeUnknown } from '../../connection/errors.js'
import { routeThrough } from '../../connection/proxy/tunnel.js'
import { withoutPeerUrls, withUsableUrls } from '../../connection/reach-member.js'
import {
  assessCluster,
  type ClusterHealth,
  diagnoseUnformedCluster,
  explainTimeout,
} from '../../health/cluster-health.js'
import {
  lacksLeader,
  type MemberView,
  queryEndpoints,
  queryKnownMembers,
} from '../../health/cluster-view.js'
import { diagnoseNoSpaceAlarm, spacesOf } from '../../health/database-space.js'
import { isVoter } from '../../health/member-status.js'
import { causeChain, clusterOf, hasErrorCode } from '../../platform/operating-error.js'
import { MoveLeaderRequest } from '../../protocol/etcd/gen/rpc.js'
import { CorruptionError } from '../../storage/errors.js'
import { type CommandContext, CommandExit } from '../command.js'
import { hideSecretArguments } from '../command-line/arguments/secret-arguments.js'
import { describeOrigin, originOf } from '../command-line/flags/settings.js'
import type { Invocation } from '../command-line/invocation.js'
import { findDiagnosedUser } from '../runtime/cluster/caller.js'
import { contextForCluster } from '../runtime/cluster/cluster-context.js'
import {
  hasTwoPasswords,
  transportFromFlags,
  userNameOf,
} from '../runtime/cluster/connect-options.js'
import { readMemberMetrics } from '../runtime/cluster/member-metrics.js'
import { memberAccessOf, memberTimeoutMs } from '../runtime/cluster/member-timeout.js'
import type { ClusterSettings } from '../runtime/suggested/cluster-args.js'
import {
  formatCommandAtEndpoint,
  formatSuggestedCommand,
  quoteForLocalShell,
  settingsAsUser,
} from '../runtime/suggested/suggested-command.js'
import { rootCommand, withGrantCommands } from './grant-commands.js'
import { readOnlyPrecondition } from './maintenance-commands.js'
import { withRouteNotes } from './route-notes.js'
import { explainForSecondCluster } from './second-cluster.js'
import { withStreamNote } from './stream-note.js'

/**
 * The timeout of each probe. It is short because the user has already waited for the command to
 * time out.
 */
const probeTimeoutMs = 500

/** The command has already used up its --command-timeout, so only the distance extends a probe. */
const probeDepsOf = (ctx: CommandContext, timeoutMs = probeTimeoutMs) => ({
  ...memberAccessOf(ctx),
  timeoutMs: memberTimeoutMs(ctx, { timeoutMs, ignoresCommandTimeout: true }),
})

/**
 * A server that accepts a connection and stays silent for this long is considered hung rather than
 * slow.
 */
const hangsAfterMs = 2000

/**
 * The maximum number of lines in an explanation. Each endpoint may fail for a different reason, but
 * a long list is not useful.
 */
const explanationLinesMax = 3

/**
 * Returns the lines that explain `error`, or '' if there is nothing to add. An error with an empty
 * message has already been reported, and is explained only if it is a timeout. `mayStream` is for a
 * command that lacks its flag --stream.
 */
export async function explainError(
  error: unknown,
  ctx: CommandContext,
  { mayStream = false } = {},
): Promise<string> {
  if (error instanceof CommandExit && error.message === '' && !hasCode(error, deadlineCodes))
    return ''
  if (error instanceof CorruptionError) return explainDamage(error, ctx)
  const cluster = clusterOf(error)
  const target = cluster === undefined ? ctx : await contextForCluster(ctx, cluster)
  const symptoms = await findSymptoms(error, target, { mayStream })
  const format = (list: readonly Observation[]): string => formatLines(list, target)
  return cluster === undefined
    ? format(symptoms)
    : explainForSecondCluster(symptoms, cluster, format)
}

/** The error itself has only bbolt's details, unless it comes with a hint. */
function explainDamage(error: CorruptionError, { program }: CommandContext): string {
  if (error.fileKind !== 'database' || error.hint !== undefined || program !== 'tsctl') return ''
  return (
    'the database file is damaged; for ways to recover, ' +
    'run `doctor --from` on the snapshot or data directory\n'
  )
}

/** Diagnoses an error of the cluster of `ctx`. */
async function findSymptoms(
  error: unknown,
  ctx: CommandContext,
  { mayStream }: Pick<Failure, 'mayStream'>,
): Promise<Observation[]> {
  const { commandTimeoutMs } = ctx.globals
  const endpoints = await ctx.endpoints().catch(() => [])
  const facts = { where: endpoints.join(', '), user: await findDiagnosedUser(ctx) }
  const errorSymptoms = diagnoseError(error, facts).map((symptom) => withLoginCause(symptom, ctx))
  // If the only symptom is that the server had not responded by the deadline, it may just have
  // needed more time. Probe the members to find out.
  const mayBeSlow = ({ symptom }: Observation): boolean =>
    symptom === 'noAnswer' ||
    ((symptom === 'silent' || symptom === 'noNameServer') && commandTimeoutMs < hangsAfterMs)
  const isTimeout = hasCode(error, timeoutCodes) || transfereeOf(error) !== undefined
  const needsProbe = errorSymptoms.every(mayBeSlow) && isTimeout
  const tokenSymptoms = needsProbe ? await diagnoseToken(ctx, facts) : []
  if (tokenSymptoms.length > 0) return [...tokenSymptoms]
  const symptoms = needsProbe
    ? await diagnoseMembers(ctx, { endpoints, facts, error, errorSymptoms, mayStream })
    : errorSymptoms
  const detailedSymptoms = await Promise.all(
    symptoms.map((symptom) => addDetails(symptom, endpoints, ctx)),
  )
  return detailedSymptoms.map((symptom) => withRouteNotes(symptom, ctx))
}

const hasToken = ({ globals, env }: CommandContext): boolean =>
  !globals.authJwtToken.isEmpty || Boolean(env.ETCDCTL_AUTH_JWT_TOKEN)

/** A member does not respond to a token that it cannot know yet, so the call times out. */
async function diagnoseToken(ctx: CommandContext, facts: Observation['facts']) {
  if (!hasToken(ctx)) return []
  const connection = await ctx.connect().catch(() => undefined)
  try {
    await connection?.checkToken({ timeoutMs: probeDepsOf(ctx).timeoutMs })
    return []
  } catch (error) {
    return diagnoseError(error, facts)
  }
}

/**
 * Returns the line that explains the failure of one of several endpoints, if the error's own text
 * would mislead: root is needed, a proxy or a listed member is down, or a setting was not used.
 */
export async function explainEndpointError(error: unknown, ctx: CommandContext): Promise<string> {
  const symptoms = diagnoseError(error, { user: await findDiagnosedUser(ctx) })
    .map((symptom) => withRouteNotes(symptom, ctx))
    .filter(
      ({ symptom, facts }) =>
        symptom === 'rootNeeded' || (facts.note ?? facts.proxy ?? facts.listedMember) !== undefined,
    )
  return formatLines(symptoms, ctx)
}

function formatLines(symptoms: readonly Observation[], ctx: CommandContext): string {
  const lines = symptoms.map((symptom) =>
    formatExplanation(withCommandFacts(symptom, ctx), quoteForLocalShell),
  )
  return [...new Set(lines)]
    .slice(0, explanationLinesMax)
    .map((line) => `${line}\n`)
    .join('')
}

/** Replaces a failed login with its cause, if that lies in how the credentials were given. */
export function withLoginCause(observation: Observation, ctx: CommandContext): Observation {
  const { symptom, facts } = observation
  if (symptom === 'userEmpty' && ctx.isPasswordMissing()) {
    const variables = variablesHidingPassword(ctx).join(' and ')
    const loginFacts = { ...facts, user: userNameOf(ctx.globals) }
    if (variables === '') return { symptom: 'passwordMissing', facts: loginFacts }
    return { symptom: 'passwordIgnored', facts: { ...loginFacts, variables } }
  }
  const { user, password } = ctx.globals
  if (symptom === 'invalidAuthToken' && !user.isEmpty && !hasToken(ctx))
    return { symptom: 'loginTokenRejected', facts }
  if (symptom !== 'authFailed' && symptom !== 'rootAuthFailed') return observation
  if (!hasTwoPasswords(ctx.globals)) {
    const hasLineBreak = /[\r\n]/.test((user.password ?? password).reveal())
    return hasLineBreak ? { symptom: 'passwordLineBreak', facts } : observation
  }
  const sourceOf = (key: 'user' | 'password'): string => {
    const origin = originOf(key, ctx.settings)
    return `${origin === 'context' ? `the ${key} of ` : ''}${describeOrigin(key, ctx.settings)}`
  }
  const sources = { userSource: sourceOf('user'), passwordSource: sourceOf('password') }
  return { symptom: 'twoPasswords', facts: { ...facts, ...sources } }
}

/** Returns the variables because of which `resolveSettings` has ignored ETCDCTL_PASSWORD. */
function variablesHidingPassword({ env, settings }: CommandContext): string[] {
  if (!env.ETCDCTL_PASSWORD || describeOrigin('password', settings) !== 'default') return []
  const names = ['ENDPOINTS', 'DISCOVERY_SRV', 'USER', 'AUTH_JWT_TOKEN']
  return names.map((name) => `ETCDCTL_${name}`).filter((name) => env[name])
}

/** Probes the cluster to add details that the error itself does not contain. */
async function addDetails(
  symptom: Observation,
  endpoints: readonly string[],
  ctx: CommandContext,
): Promise<Observation> {
  const [endpoint = ''] = endpoints
  const { clock, lookup, globals } = ctx
  if (symptom.symptom === 'notEtcd' || symptom.unprobedError !== undefined) {
    const { tls: settings, proxy } = transportFromFlags(globals)
    const route = routeThrough(proxy, { lookup })
    return refineObservation(symptom, endpoint, { clock, settings, ...route })
  }
  if (symptom.symptom === 'noSpace')
    return diagnoseFullDatabase(endpoints, ctx).catch(() => symptom)
  if (symptom.symptom === 'learnerOnly')
    return withLearnerAndVoter(symptom, endpoints, await probeMembers(endpoints, ctx), ctx)
  return withGrantCommands(symptom, ctx)
}

/** The learner may be one of several endpoints or, with --cluster, none of them. */
function withLearnerAndVoter(
  symptom: Observation,
  endpoints: readonly string[],
  views: readonly MemberView[],
  ctx: CommandContext,
): Observation {
  const learners = views
    .filter(({ member }) => member.isLearner)
    .flatMap(({ member, result }) => result?.endpoint ?? member.clientURLs)
  const where = learners.find((it) => endpoints.includes(it)) ?? learners[0]
  const [voter] = views
    .filter(isVoter)
    .map(({ member }) => withUsableUrls(member, memberAccessOf(ctx)))
    .flatMap(({ clientURLs, peerURLs }) => withoutPeerUrls(clientURLs, peerURLs))
  return {
    ...symptom,
    facts: { ...symptom.facts, ...(where && { where }), ...(voter && { voter }) },
  }
}

/** Reading the keys for longer would delay the error too much; `doctor` takes more time. */
const keysTimeoutMs = 2000

async function diagnoseFullDatabase(
  endpoints: readonly string[],
  ctx: CommandContext,
): Promise<Observation> {
  const [{ members }, connection, { DatabaseRemedies }] = await Promise.all([
    probeMembers(endpoints, ctx).then((views) => assessProbed(ctx, views, endpoints)),
    ctx.connect(),
    import('./database-remedies.js'),
  ])
  // The metrics show open snapshots, and the quotas that older members' statuses lack.
  const responding = members.flatMap(({ member, result }) => (result === undefined ? [] : member))
  const readings = await readMemberMetrics(ctx, responding, { endpoints, timeoutMs: keysTimeoutMs })
  const quotas = new Map(readings.map(({ id, sample }) => [id, sample?.metrics.quotaBytes]))
  const alarm = diagnoseNoSpaceAlarm(members, quotas)
  const remedies = new DatabaseRemedies(
    { ctx, connection, members, timeoutMs: keysTimeoutMs },
    readings,
  )
  const [space] = spacesOf(members, quotas)
  const isFull = alarm.symptom === 'noSpace'
  return remedies.withCommands(isFull ? await remedies.withCause(alarm, space) : alarm)
}

function probeMembers(endpoints: readonly string[], ctx: CommandContext) {
  const probeDeps = probeDepsOf(ctx)
  return queryKnownMembers(queryEndpoints(endpoints, probeDeps), probeDeps)
}

/** Returns whether `error` or one of its causes has one of `codes`. */
export const hasCode = (error: unknown, codes: ReadonlySet<string>): boolean =>
  error instanceof Error &&
  (('code' in error && codes.has(String(error.code))) ||
    (error instanceof AggregateError && error.errors.some((inner) => hasCode(inner, codes))) ||
    hasCode(error.cause, codes))

/** The codes of errors that mean that the cluster did not respond in time. */
export const timeoutCodes: ReadonlySet<string> = new Set([
  'deadlineExceeded',
  'noLeader',
  'timeout',
  'timeoutDueToLeaderFail',
  'timeoutDueToConnectionLost',
])

const deadlineCodes: ReadonlySet<string> = new Set(['deadlineExceeded'])
const noLeaderCodes: ReadonlySet<string> = new Set(['noLeader'])

interface Failure {
  readonly endpoints: readonly string[]
  readonly facts: Observation['facts']
  readonly error: unknown
  /** The symptoms that were derived from the error alone. */
  readonly errorSymptoms: readonly Observation[]
  readonly mayStream: boolean
}

/** Queries the members to find out why a request to a reachable endpoint got no response. */
async function diagnoseMembers(
  ctx: CommandContext,
  { endpoints, facts, error, errorSymptoms, mayStream }: Failure,
): Promise<readonly Observation[]> {
  const probeDeps = probeDepsOf(ctx)
  const endpointProbes = queryEndpoints(endpoints, probeDeps)
  const members = await queryKnownMembers(endpointProbes, probeDeps)
  // The probe's own login has less time than the command's, so its timeout shows only slowness.
  const slowness: Observation = {
    symptom: isLoginTimeout(error) ? 'loginTimeout' : 'tooSlow',
    facts,
  }
  const views = await Promise.all(endpointProbes.values())
  if (members.length === 0) {
    // A member without a leader shows the state of the cluster, so it precedes those that are down.
    const sorted = views.toSorted((a, b) => Number(lacksLeader(b)) - Number(lacksLeader(a)))
    const symptoms = [...diagnoseUnformedCluster(views), ...endpointSymptoms(sorted, facts)]
    if (symptoms.length === 0) return errorSymptoms
    return symptoms.map((it) => (it.symptom === 'loginTimeout' ? slowness : it))
  }
  // The command has already waited in vain, so the violations need no confirmation.
  const health = await assessProbed(ctx, members, endpoints)
  const transferee = transfereeOf(error) ?? ''
  const fault = health.violations.find(({ memberIds }) => memberIds.includes(transferee))
  const [reason = fault] = explainTimeout(health, views)
  if (reason !== undefined) return [{ ...reason, facts: { ...facts, ...reason.facts } }]
  // If the error was "no leader", the cluster has elected one since, because it now has a quorum.
  // That error then needs no explanation.
  if (hasCode(error, noLeaderCodes)) return []
  return [mayStream ? withStreamNote(slowness, error, members) : slowness]
}

/** Returns the ID of the member for which a transfer of leadership has waited in vain. */
function transfereeOf(error: unknown): string | undefined {
  const calls = isOutcomeUnknown(error) ? causeChain(error).map(failedCallOf) : []
  const call = calls.find((it) => it?.path.endsWith('/MoveLeader'))
  return call && MoveLeaderRequest.decode(call.request).targetID
}

/**
 * If a member names a leader, a quorum may seem to be missing only because a probe was too short,
 * or because the others cannot be reached from here, which a read shows.
 */
async function assessProbed(
  ctx: CommandContext,
  members: readonly MemberView[],
  endpoints: readonly string[],
): Promise<ClusterHealth> {
  const health = assessCluster({ members })
  const isLeaderNamed = members.some(({ result }) => (result?.status.leader ?? '0') !== '0')
  if (health.hasQuorum || !isLeaderNamed) return health
  const deps = { ...probeDepsOf(ctx, 4 * probeTimeoutMs), readCheck: 'brief' } as const
  return assessCluster({ members: await queryKnownMembers(queryEndpoints(endpoints, deps), deps) })
}

const endpointSymptoms = (
  views: readonly EndpointView[],
  facts: Observation['facts'],
): readonly Observation[] =>
  views.flatMap(({ endpoint: where, error }) => diagnoseError(error, { ...facts, where }))

/**
 * Adds the facts that stand for the start of a tsctl command line for this cluster: {tsctl} runs as
 * the current user, {root} as root, {anyone} without a user, and {atLeader} on the endpoint in the
 * fact `leaderUrl`. All placeholders are then replaced in one pass, so a key or name that contains
 * `{root}` stays as it is.
 */
export function withCommandFacts(observation: Observation, ctx: ClusterSettings): Observation {
  const root = rootCommand(ctx)
  const { leaderUrl } = observation.facts
  const precondition = leaderUrl && readOnlyPrecondition(ctx)
  const tsctl = observation.facts.tsctl ?? formatSuggestedCommand([], ctx)
  const facts = {
    tsctl,
    defrag: `${tsctl} defrag --cluster`,
    ...(leaderUrl !== undefined && { atLeader: formatCommandAtEndpoint(leaderUrl, ctx) }),
    ...(precondition && { precondition }),
    root,
    anyone: formatSuggestedCommand([], settingsAsUser('', ctx)),
    grant: `\n  ${root} role grant-permission ROLE readwrite KEY`,
    tlsFiles: [ctx.settings.options.cacert, ctx.settings.options.cert].join(' '),
    ...observation.facts,
  }
  return { ...observation, facts }
}

/** Returns the explanation of the error that has ended a command, or '' if there is none. */
export async function explainFailure(error: Error, ctx: CommandContext, invocation: Invocation) {
  const { argv, path, parsed } = invocation
  if (hasErrorCode(error, 'ambiguousSource', 'invalidSource') && 'choices' in error) {
    const { formatSourceChoices } = await import('./source-choices.js')
    const args = argv.map((arg) => hideSecretArguments(arg, argv))
    return formatSourceChoices(error, args, ctx)
  }
  return explainError(error, ctx, { mayStream: path[0] === 'get' && !parsed.values.stream })
}
