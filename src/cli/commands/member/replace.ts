// `tsctl member replace` removes a failed member and adds a learner to take over its name. The old
// member is removed first, because a cluster in which both members vote needs a larger quorum,
// which it might not reach. Conditions that would make the cluster reject the new member are
// checked before anything changes.

import type { Connection } from '../../../connection/connect.js'
import { pause } from '../../../connection/retry.js'
import type { Member } from '../../../protocol/etcd/gen/rpc.js'
import { parseMemberUrl } from '../../../protocol/etcd/member-url.js'
import { EtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { type CommandContext, CommandError } from '../../framework/command.js'
import { surveyMembers } from '../../framework/endpoints.js'
import { formatSuggestedCommand } from '../../framework/suggested-command.js'

export interface ReplaceOptions {
  /** The decimal ID of the member to replace. */
  memberId: string
  /** The peer URLs of the new member. If empty, those of the old member are reused. */
  peerUrlList: readonly string[]
}

/** The time that each member has to respond to the status request. */
const statusTimeoutMs = 2000

/** Replaces the member, then prints the commands that start and promote the new one. */
export async function replaceMember(ctx: CommandContext, options: ReplaceOptions): Promise<void> {
  const { memberId } = options
  const views = await surveyMembers(ctx, { timeoutMs: statusTimeoutMs })
  const otherMembers = views.filter(({ member }) => member.ID !== memberId)
  const oldMember = views.find(({ member }) => member.ID === memberId)?.member
  if (oldMember === undefined) throw new EtcdError('memberNotFound')
  const peerUrlList = options.peerUrlList.length > 0 ? options.peerUrlList : oldMember.peerURLs
  checkCanAddLearner(
    otherMembers.map(({ member }) => member),
    peerUrlList,
  )
  // The current connection may lead to the old member, which stops responding once it is removed.
  const endpoints = otherMembers.flatMap(({ result }) => result?.endpoint ?? [])
  if (endpoints.length === 0) throw nothingChangedError('no other member responds')
  const connection = await ctx.connect({ endpoints })
  const name = oldMember.name || BigInt(oldMember.ID).toString(16)
  const budget = ctx.startCommandTimeout()
  const removeResponse = await connection.cluster.memberRemove({ ID: memberId }, budget())
  const peerUrls = peerUrlList.join(',')
  const addResponse = await addLearnerWithRetry(ctx, connection, peerUrlList).catch((error) => {
    const args = ['member', 'add', name, '--learner', '--peer-urls', peerUrls]
    const addCommand = formatSuggestedCommand(args, ctx, { endpoints })
    const problem = 'The old member was removed, but the new one was not added.'
    ctx.warn(`${problem} To add it, run:\n  ${addCommand}\n`)
    throw error
  })
  // Print only after both changes have been made. Printing can fail, for example on a closed output
  // or an unsupported format, and must not stop the command between them.
  try {
    await ctx.print({ kind: 'memberRemove', response: removeResponse, memberId })
    await ctx.print({ kind: 'memberAdd', response: addResponse, name, peerUrls })
  } finally {
    const id = BigInt(addResponse.member?.ID ?? 0).toString(16)
    const cluster = formatInitialCluster(addResponse.members, { name, id: addResponse.member?.ID })
    const startCommand = formatSuggestedCommand(
      serverStartArgs(oldMember, { name, peerUrlList, cluster }),
    )
    const promoteCommand = formatSuggestedCommand(['member', 'promote', id], ctx, { endpoints })
    ctx.warn(`Start the new member with an empty data directory (add TLS flags if needed):\n`)
    ctx.warn(`  ${startCommand}\nPromote it once it has caught up:\n  ${promoteCommand}\n`)
  }
}

const nothingChangedError = (reason: string): CommandError =>
  new CommandError(`nothing was changed: ${reason}`, { exitCode: 1 })

/**
 * Throws if the cluster would reject the new member, which would otherwise happen only after the
 * old one was removed.
 */
function checkCanAddLearner(otherMembers: readonly Member[], peerUrlList: readonly string[]): void {
  const learner = otherMembers.find(({ isLearner }) => isLearner)
  if (learner !== undefined) {
    const name = learner.name || BigInt(learner.ID).toString(16)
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
 * been their leader.
 */
const transientCodes: readonly unknown[] = ['noLeader', 'leaderChanged', 'unhealthy']
const retryDelayMs = 200

async function addLearnerWithRetry(
  ctx: CommandContext,
  { cluster }: Pick<Connection, 'cluster'>,
  peerUrlList: readonly string[],
) {
  const budget = ctx.startCommandTimeout()
  for (;;) {
    try {
      return await cluster.memberAdd({ peerURLs: [...peerUrlList], isLearner: true }, budget())
    } catch (error) {
      const isTransient = error instanceof EtcdError && transientCodes.includes(error.code)
      if (!isTransient || budget().deadlineMs < retryDelayMs) throw error
      await pause(ctx, retryDelayMs, { signal: ctx.signal })
    }
  }
}

const formatInitialCluster = (
  members: readonly Member[],
  newMember: { name: string; id: string | undefined },
) =>
  members
    .flatMap(({ ID, name, peerURLs }) =>
      peerURLs.map((url) => `${ID === newMember.id ? newMember.name : name}=${url}`),
    )
    .join(',')

/**
 * Returns the arguments that start the new member. The flags are the same for `tsctl server` and
 * etcd.
 */
function serverStartArgs(
  oldMember: Member,
  { name, peerUrlList, cluster }: { name: string; peerUrlList: readonly string[]; cluster: string },
): readonly string[] {
  const host = urlHost(peerUrlList[0] ?? '')
  // Clients reach the new member on its new host, at the old member's ports.
  const clientUrls = oldMember.clientURLs.map((url) => {
    const { scheme, port } = parseMemberUrl(url)
    return `${scheme}://${host}${port === '' ? '' : `:${port}`}`
  })
  const clients = clientUrls.length > 0 ? clientUrls : [`http://${host}:2379`]
  return [
    'server',
    '--name',
    name,
    '--initial-cluster-state',
    'existing',
    '--initial-cluster',
    cluster,
    '--initial-advertise-peer-urls',
    peerUrlList.join(','),
    '--listen-peer-urls',
    peerUrlList.map(toListenUrl).join(','),
    '--advertise-client-urls',
    clients.join(','),
    '--listen-client-urls',
    clients.map(toListenUrl).join(','),
  ]
}

/** Returns the host of `url`, in brackets if it is an IPv6 address. */
const urlHost = (url: string): string => {
  const { host } = parseMemberUrl(url)
  return host.includes(':') ? `[${host}]` : host
}

/**
 * Returns the URL to listen on. A server must bind to an IP address, so a host name is replaced
 * with 0.0.0.0.
 */
const toListenUrl = (url: string): string => {
  const { scheme, host, port } = parseMemberUrl(url)
  const isHostName = !/^[\d.]+$/.test(host) && !host.includes(':') && host !== 'localhost'
  return isHostName ? `${scheme}://0.0.0.0:${port}` : url
}
