// replace.ts: member replace: a broken member goes, a new one takes its name and its place. First
// the old one, because a cluster that has both needs more votes than it may have. What could refuse
// the new one is looked at before anything changes.

import type { Connection } from '../../../connection/connect.js'
import { pause } from '../../../connection/retry.js'
import type { Member } from '../../../protocol/etcd/gen/rpc.js'
import { memberUrl } from '../../../protocol/etcd/member-url.js'
import { EtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { type CommandContext, CommandError } from '../../framework/context.js'
import { surveyed } from '../../framework/endpoints.js'
import { printedCommand } from '../../framework/printed-command.js'

export interface Replacement {
  /** Decimal. */
  memberId: string
  /** Of the new member; empty: those of the old one. */
  peerUrlList: readonly string[]
}

/** How long each member may take to say that it is there. */
const limitMs = 2000

export async function replaceMember(ctx: CommandContext, options: Replacement): Promise<void> {
  const { memberId } = options
  const views = await surveyed(ctx, { limitMs })
  const others = views.filter(({ member }) => member.ID !== memberId)
  const old = views.find(({ member }) => member.ID === memberId)?.member
  if (old === undefined) throw new EtcdError('memberNotFound')
  const peerUrlList = options.peerUrlList.length > 0 ? options.peerUrlList : old.peerURLs
  refuseLate(
    others.map(({ member }) => member),
    peerUrlList,
  )
  // The old one may be who answered so far, and will not any more.
  const endpoints = others.flatMap(({ answer }) => answer?.endpoint ?? [])
  if (endpoints.length === 0) throw refusal('no other member answers')
  const connection = await ctx.connect({ endpoints })
  const name = old.name || BigInt(old.ID).toString(16)
  const budget = ctx.commandBudget()
  const removed = await connection.cluster.memberRemove({ ID: memberId }, budget())
  const peerUrls = peerUrlList.join(',')
  const added = await addedLearner(ctx, connection, peerUrlList).catch((error) => {
    const words = ['member', 'add', name, '--learner', '--peer-urls', peerUrls]
    const rest = printedCommand(words, ctx, { endpoints })
    ctx.warn(
      `The old member is gone, and the new one was not added. This does the rest:\n  ${rest}\n`,
    )
    throw error
  })
  // Only now: a reader that is gone, or a format that has no such answers, ends the command.
  try {
    await ctx.print({ kind: 'memberRemove', response: removed, memberId })
    await ctx.print({ kind: 'memberAdd', response: added, name, peerUrls })
  } finally {
    const id = BigInt(added.member?.ID ?? 0).toString(16)
    const cluster = clusterText(added.members, { name, id: added.member?.ID })
    const start = printedCommand(startWords(old, { name, peerUrlList, cluster }))
    const promote = printedCommand(['member', 'promote', id], ctx, { endpoints })
    ctx.warn(`Start it where it has no data yet, with certificates if the others have them:\n`)
    ctx.warn(`  ${start}\nGive it a vote when it has caught up:\n  ${promote}\n`)
  }
}

const refusal = (why: string): CommandError =>
  new CommandError(`nothing was changed: ${why}`, { exitCode: 1 })

/** What a cluster says no to when the old member is gone already. */
function refuseLate(others: readonly Member[], peerUrlList: readonly string[]): void {
  const learner = others.find(({ isLearner }) => isLearner)
  if (learner !== undefined) {
    const name = learner.name || BigInt(learner.ID).toString(16)
    throw refusal(
      `${name} is still a learner, and there may be only one at a time; promote it first`,
    )
  }
  for (const { name, peerURLs } of others) {
    const taken = peerURLs.find((url) => peerUrlList.includes(url))
    if (taken !== undefined) throw refusal(`${taken} is the peer URL of ${name}`)
  }
}

/** What passes when the others have a leader again: the old member may have been theirs. */
const passing: readonly unknown[] = ['noLeader', 'leaderChanged', 'unhealthy']
const pauseMs = 200

async function addedLearner(
  ctx: CommandContext,
  { cluster }: Pick<Connection, 'cluster'>,
  peerUrlList: readonly string[],
) {
  const budget = ctx.commandBudget()
  for (;;) {
    try {
      return await cluster.memberAdd({ peerURLs: [...peerUrlList], isLearner: true }, budget())
    } catch (error) {
      const mayPass = error instanceof EtcdError && passing.includes(error.code)
      if (!mayPass || budget().deadlineMs < pauseMs) throw error
      await pause(ctx, pauseMs, { signal: ctx.signal })
    }
  }
}

const clusterText = (members: readonly Member[], added: { name: string; id: string | undefined }) =>
  members
    .flatMap(({ ID, name, peerURLs }) =>
      peerURLs.map((url) => `${ID === added.id ? added.name : name}=${url}`),
    )
    .join(',')

/** The flags that are the same for `tsctl server` and for etcd. */
function startWords(
  old: Member,
  { name, peerUrlList, cluster }: { name: string; peerUrlList: readonly string[]; cluster: string },
): readonly string[] {
  const host = placeOf(peerUrlList[0] ?? '')
  // On the new machine clients find it at the port of the old one.
  const clientUrls = old.clientURLs.map((url) => {
    const { scheme, port } = memberUrl(url)
    return `${scheme}://${host}${port === '' ? '' : `:${port}`}`
  })
  const clients = clientUrls.length > 0 ? clientUrls : [`http://${host}:2379`]
  return [
    ...['server', '--name', name, '--initial-cluster-state', 'existing'],
    ...['--initial-cluster', cluster],
    ...['--initial-advertise-peer-urls', peerUrlList.join(',')],
    ...['--listen-peer-urls', peerUrlList.map(bindable).join(',')],
    ...['--advertise-client-urls', clients.join(',')],
    ...['--listen-client-urls', clients.map(bindable).join(',')],
  ]
}

/** As it stands in a URL. */
const placeOf = (url: string): string => {
  const { host } = memberUrl(url)
  return host.includes(':') ? `[${host}]` : host
}

/** A server listens at an address. Where there is only a name, at all that the machine has. */
const bindable = (url: string): string => {
  const { scheme, host, port } = memberUrl(url)
  const isName = !/^[\d.]+$/.test(host) && !host.includes(':') && host !== 'localhost'
  return isName ? `${scheme}://0.0.0.0:${port}` : url
}
