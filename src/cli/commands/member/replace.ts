// `tsctl member replace` removes a failed member and adds a learner to take over its name. The old
// member is removed first, because a cluster in which both members vote needs a larger quorum,
// which it might not reach. Conditions that would make the cluster reject the new member are
// checked before anything changes.

import type { Connection } from '../../../connection/connect.js'
import { checkRead } from '../../../connection/diagnosis/read-check.js'
import { assessCluster } from '../../../health/cluster-health.js'
import { targetOf } from '../../../health/cluster-view.js'
import { hasStarted, isVoter, nameOrId } from '../../../health/member-status.js'
import { absolutePath } from '../../../platform/files/absolute-path.js'
import { pause } from '../../../platform/time/pause.js'
import type { Member } from '../../../protocol/etcd/gen/rpc.js'
import { hexId } from '../../../protocol/etcd/ids.js'
import { isLeaderStatus } from '../../../protocol/etcd/leader-status.js'
import { EtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { type CommandContext, CommandError } from '../../command.js'
import { connectToMember } from '../../runtime/cluster/member-endpoints.js'
import { readMemberMetrics } from '../../runtime/cluster/member-metrics.js'
import { surveyMembers } from '../../runtime/cluster/member-survey.js'
import { memberTimeoutMs } from '../../runtime/cluster/member-timeout.js'
import {
  formatCommandLine,
  formatSuggestedCommand,
} from '../../runtime/suggested/suggested-command.js'
import { dirArgs } from '../snapshot/restore-steps.js'
import { refuseProxyList } from './grpc-proxy.js'
import { isNamedBy, isUrl } from './member-ref.js'
import type { OldDirectory } from './old-directory.js'
import {
  type NewMember,
  replacementClientUrls,
  serverStartArgs,
  unknownName,
  withNameVariable,
} from './start-command.js'

export interface ReplaceOptions {
  /** The decimal ID of the member to replace. */
  memberId: string
  /** The peer URLs of the new member. If empty, those of the old member are reused. */
  peerUrlList: readonly string[]
  /** The data directory of the old member, if the new one will use it. */
  directory?: OldDirectory | undefined
}

/** The time that each member has to respond to the status request. */
const statusTimeoutMs = 2000

/**
 * Replaces the member, then prints the commands that start and promote the new one. `confirm` is
 * called after the checks, so that the user does not confirm a replacement that then fails.
 */
export async function replaceMember(
  ctx: CommandContext,
  options: ReplaceOptions,
  confirm: () => Promise<void>,
): Promise<void> {
  const { memberId, directory } = options
  const views = await surveyMembers(ctx, { timeoutMs: statusTimeoutMs })
  await (await ctx.connect()).abilities.require('administration', ctx.commandTimeout())
  const otherMembers = views.filter(({ member }) => member.ID !== memberId)
  const listedMember = views.find(({ member }) => member.ID === memberId)?.member
  // Only its directory still describes a member that was already removed.
  const oldMember = listedMember ?? findRemovedMember(memberId, directory)
  if (oldMember === undefined) throw new EtcdError('memberNotFound')
  checkOwner(directory, oldMember)
  const peerUrlList = options.peerUrlList.length > 0 ? options.peerUrlList : oldMember.peerURLs
  checkCanAddLearner(
    otherMembers.map(({ member }) => member),
    peerUrlList,
  )
  // The current connection may lead to the old member, which stops responding once it is removed.
  const responding = otherMembers.filter(({ result }) => result !== undefined)
  const endpoints = [...new Set(responding.flatMap(({ result }) => result?.endpoint ?? []))]
  // A follower may confirm the removal before the leader has applied it. The leader would then drop
  // the addition without a response, because only one membership change may be pending.
  const chosen =
    responding.find(({ result }) => isLeaderStatus(result?.status)) ?? responding.find(isVoter)
  if (chosen === undefined) {
    const unreached = assessCluster({ members: views }).members.find((it) => it.hasNoRoute)
    const reason = unreached && `no other member was reached: ${unreached.problem}`
    throw nothingChangedError(reason ?? 'no other member responds')
  }
  await confirm()
  const { connection } = await connectToMember(ctx, targetOf(chosen, views))
  // With --endpoints, a command would not get the user and the TLS settings of the context.
  const cluster = ctx.settings.context === undefined ? { endpoints } : undefined
  // A member that has never started has no name in the cluster.
  const name = oldMember.name || directory?.owner?.name || unknownName
  const budget = ctx.startCommandTimeout()
  const removeResponse =
    listedMember && (await connection.cluster.memberRemove({ ID: memberId }, budget()))
  const peerUrls = peerUrlList.join(',')
  const addition = waitForOtherLeader(ctx, connection, memberId).then(() =>
    addLearnerWithRetry(ctx, connection, peerUrlList),
  )
  const addResponse = await addition.catch((error) => {
    // The directory may have another ID than the removed member, and only that one is still known.
    const args = directory?.owner
      ? [
          'member',
          'replace',
          hexId(directory.owner.id),
          '--peer-urls',
          peerUrls,
          ...absoluteDirArgs(directory),
        ]
      : ['member', 'add', withNameVariable(name), '--learner', '--peer-urls', peerUrls]
    const addCommand = formatSuggestedCommand(args, ctx, cluster)
    const problem = 'the old member was removed, but adding the new one has failed'
    ctx.warning(`${problem}; to add it, run:\n  ${addCommand}`)
    throw error
  })
  await directory?.setAside()
  // Print only after both changes have been made. Printing can fail, for example on a closed output
  // or an unsupported format, and must not stop the command between them.
  try {
    // A script that selects columns gets one line, which is that of the new member.
    if (removeResponse !== undefined && !ctx.out.format.replacesText)
      await ctx.out.print({ kind: 'memberRemove', response: removeResponse, memberId })
    await ctx.out.print({ kind: 'memberAdd', response: addResponse, name, peerUrls })
  } finally {
    const clientUrls = replacementClientUrls(withStoredUrls(oldMember, directory), peerUrlList)
    const newMember = { id: addResponse.member?.ID ?? '0', name, peerUrls: peerUrlList, clientUrls }
    await printNextSteps(ctx, newMember, {
      members: addResponse.members,
      cluster,
      directory,
    })
  }
}

type OldMember = Pick<Member, 'ID' | 'name' | 'peerURLs' | 'clientURLs'>

function findRemovedMember(id: string, directory: OldDirectory | undefined): OldMember | undefined {
  const owner = directory?.owner
  if (owner === undefined || `${owner.id}` !== id) return undefined
  const { name, peerUrls, clientUrls } = owner
  return { ID: id, name, peerURLs: [...peerUrls], clientURLs: [...clientUrls] }
}

/** The cluster learns the client URLs of a member only when that member starts. */
const withStoredUrls = (member: OldMember, directory: OldDirectory | undefined): OldMember =>
  member.clientURLs.length > 0
    ? member
    : { ...member, clientURLs: [...(directory?.owner?.clientUrls ?? [])] }

/** A restore gives a member a new ID, so its peer URL identifies it too. */
function checkOwner(directory: OldDirectory | undefined, member: OldMember): void {
  const owner = directory?.owner
  if (owner === undefined || `${owner.id}` === member.ID) return
  if (owner.peerUrls.some((url) => member.peerURLs.includes(url))) return
  const name = owner.name || hexId(owner.id)
  throw nothingChangedError(`${directory?.dataDir} is the data directory of ${name}`)
}

const absoluteDirArgs = ({ dataDir, walDir }: OldDirectory) =>
  dirArgs(absolutePath(dataDir), walDir && absolutePath(walDir))

/**
 * Handles a second run, and returns whether this is one. The new member has no name until it
 * starts, so after the first run `name` matches no member. The remaining steps are printed again.
 */
export async function repeatNextSteps(
  ctx: CommandContext,
  { name, memberId, peerUrlList, directory }: ReplaceOptions & { name: string },
): Promise<boolean> {
  const { cluster } = await ctx.connect()
  const list = await cluster.memberList({ linearizable: false }, ctx.commandTimeout())
  refuseProxyList(list)
  const { members } = list
  const learner = members.find((member) => member.isLearner && !hasStarted(member))
  // The learner may have taken over the peer URL that named the old member.
  const isMember = members.some(
    (member) => member.ID === memberId || (member !== learner && isNamedBy(member, name)),
  )
  if (learner === undefined || isMember) return false
  const { ID: id, peerURLs: peerUrls } = learner
  const idText = hexId(id)
  if (peerUrlList.some((url) => !peerUrls.includes(url))) {
    const args = ['member', 'update', idText, '--peer-urls', peerUrlList.join(',')]
    const problem = `the learner ${idText} was already added with peer URLs ${peerUrls.join(',')}`
    throw nothingChangedError(
      `${problem}; to change them, run ${formatSuggestedCommand(args, ctx)}`,
    )
  }
  // The first run may have ended before it emptied the directory.
  const owner = directory?.owner
  if (owner !== undefined) {
    const hasSameUrl = [...owner.peerUrls, ...peerUrlList].some((url) => peerUrls.includes(url))
    if (!hasSameUrl || members.some(({ ID }) => ID === `${owner.id}`)) return false
  }
  await directory?.setAside()
  ctx.warning(
    `${directory ? 'the cluster was not' : 'nothing was'} changed: there is no member ${name}, ` +
      `probably because it was already replaced by the learner ${idText} (not started yet)`,
  )
  if (!owner?.clientUrls.length) {
    const problem = "the cluster does not know the learner's client URLs"
    ctx.hint(`${problem}, so check them in the next command`)
  }
  const clientUrls = replacementClientUrls(withStoredUrls(learner, directory), peerUrls)
  const knownName = owner?.name || (idPattern.test(name) || isUrl(name) ? unknownName : name)
  const newMember = { id, name: knownName, peerUrls, clientUrls }
  await printNextSteps(ctx, newMember, { members, directory })
  return true
}

/** An ID is a hash of 64 bits, so shorter hexadecimal texts, such as `db1`, are names. */
const idPattern = /^[\da-f]{9,16}$/i

async function printNextSteps(
  ctx: CommandContext,
  newMember: NewMember,
  {
    members,
    cluster,
    directory,
  }: {
    members: readonly Member[]
    cluster?: { endpoints: readonly string[] } | undefined
    directory: OldDirectory | undefined
  },
): Promise<void> {
  const startCommand = formatCommandLine([
    ...(await findServerProgram(ctx, members)),
    ...serverStartArgs(newMember, members).map(withNameVariable),
    ...(directory ? absoluteDirArgs(directory) : []),
  ])
  const promoteArgs = ['member', 'promote', hexId(newMember.id)]
  const promoteCommand = formatSuggestedCommand(promoteArgs, ctx, cluster)
  const startStep = directory
    ? 'give the service the --initial-cluster flags of this command, or run it with your TLS flags'
    : 'start the new member with an empty data directory (add TLS flags if needed)'
  if (newMember.name === unknownName)
    ctx.hint("the cluster does not know the member's name, so set MEMBER_NAME to it")
  ctx.hint(`${startStep}:\n  ${startCommand}`)
  ctx.hint(`promote it once it has caught up:\n  ${promoteCommand}`)
}

/** Returns the bundled server's command only if the metrics show no member that runs etcd. */
async function findServerProgram(ctx: CommandContext, members: readonly Member[]) {
  const started = members.filter(hasStarted)
  const timeoutMs = memberTimeoutMs(ctx, { timeoutMs: statusTimeoutMs })
  const options = { endpoints: await ctx.endpoints(), timeoutMs }
  const readings = await readMemberMetrics(ctx, started, options)
  const known = readings.flatMap(({ sample }) => sample?.metrics ?? [])
  return known.length > 0 && known.every(({ isEtcd }) => !isEtcd) ? ['tsctl', 'server'] : ['etcd']
}

const nothingChangedError = (reason: string): CommandError =>
  new CommandError(`nothing was changed: ${reason}`)

/**
 * Throws if the cluster would reject the new member, which would otherwise happen only after the
 * old one was removed.
 */
function checkCanAddLearner(otherMembers: readonly Member[], peerUrlList: readonly string[]): void {
  const learner = otherMembers.find(({ isLearner }) => isLearner)
  if (learner !== undefined) {
    const name = nameOrId(learner)
    throw nothingChangedError(
      `${name} is still a learner, and only one is allowed at a time; promote it first`,
    )
  }
  for (const { name, peerURLs } of otherMembers) {
    const conflictingUrl = peerURLs.find((url) => peerUrlList.includes(url))
    if (conflictingUrl !== undefined)
      throw nothingChangedError(`${conflictingUrl} is the peer URL of ${name}`)
  }
}

/**
 * The errors that clear once the remaining members have a leader again. The old member may have
 * been their leader. `memberNotFound` means that the new ID is that of the removed member, because
 * etcd derives it from the peer URLs and the current second.
 */
const transientCodes: readonly unknown[] = [
  'noLeader',
  'leaderChanged',
  'unhealthy',
  'memberNotFound',
]
const retryDelayMs = 200

/** An election can take several election timeouts, which the members do not report. */
const electionWaitMsMax = 60_000

/**
 * Until its election timeout, a follower forwards proposals to a removed leader, where they are
 * lost without an error. The addition is attempted anyway if the status or the election fails.
 */
async function waitForOtherLeader(
  ctx: CommandContext,
  { maintenance }: Pick<Connection, 'maintenance'>,
  removedId: string,
): Promise<void> {
  const canAdd = async (): Promise<boolean> => {
    const status = await maintenance.status(ctx.commandTimeout()).catch(() => undefined)
    return status?.leader !== removedId && status?.leader !== '0'
  }
  if (await canAdd()) return
  ctx.hint('the old member was removed; waiting for a new leader before adding the new member')
  const endMs = ctx.clock.now() + electionWaitMsMax
  do await pause(ctx, retryDelayMs, { signal: ctx.signal })
  while (ctx.clock.now() < endMs && !(await canAdd()))
}

/**
 * etcd 3.4 and 3.5 can confirm a membership change before their Raft node counts it as applied, and
 * until then the node drops the next change without a response. The result of a linearizable read
 * comes from a later `Ready`, so the node has advanced by then. If the read fails, the addition is
 * still attempted, and reports the cause.
 */
async function waitForAppliedChange(ctx: CommandContext, connection: Connection): Promise<void> {
  const timeoutMs = memberTimeoutMs(ctx, { timeoutMs: statusTimeoutMs })
  await checkRead(connection, { check: 'full', timeoutMs, signal: ctx.signal })
}

async function addLearnerWithRetry(
  ctx: CommandContext,
  connection: Connection,
  peerUrlList: readonly string[],
) {
  const { cluster } = connection
  await waitForAppliedChange(ctx, connection)
  const budget = ctx.startCommandTimeout()
  for (;;) {
    try {
      return await cluster.memberAdd({ peerURLs: [...peerUrlList], isLearner: true }, budget())
    } catch (error) {
      const isTransient = error instanceof EtcdError && transientCodes.includes(error.code)
      if (!isTransient || budget().deadlineMs < retryDelayMs) throw error
      await pause(ctx, retryDelayMs, { signal: ctx.signal })
      // This rejection comes from applying the change, so it has passed through the log too.
      if (error.code === 'memberNotFound') await waitForAppliedChange(ctx, connection)
    }
  }
}
