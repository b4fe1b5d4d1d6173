// `tsctl member` lists the members of the cluster, and adds, removes, replaces, updates and
// promotes them.
//
// A plain `member list` does not run this code: see `fast-path/commands.ts`.

import { isLeaderStatus } from '../../protocol/etcd/leader-status.js'
import { MemberUrlError, memberUrlForm, parseMemberUrl } from '../../protocol/etcd/member-url.js'
import {
  type CommandContext,
  CommandError,
  type CommandLine,
  defineGroup,
  etcdctl,
  subcommand,
  UsageError,
} from '../command.js'
import { describeEmpty } from '../command-line/arguments/declaration.js'
import { anyText, textOf } from '../command-line/arguments/flag-values.js'
import { requireOneArg } from '../command-line/arguments/text-argument.js'
import { consistency } from '../command-line/flags/etcdctl-choice.js'
import { requireSingleCluster } from '../runtime/cluster/single-cluster.js'
import { mayAsk } from '../runtime/terminal/may-ask.js'
import { isProxyList, proxyListMessage } from './member/grpc-proxy.js'
import {
  isBlank,
  type MemberRef,
  parseMemberRef,
  type ResolvedMember,
  resolveMember,
} from './member/member-ref.js'
import type { MembershipChange } from './member/quorum-impact.js'

const yesFlag = ['--yes', 'do not prompt if the change would lose the quorum', false] as const
const urlsFlag = ['--peer-urls <string>', 'comma-separated peer URLs of the member', ''] as const

export const memberCommand = defineGroup({
  add: subcommand('Adds a member to the cluster', {
    origin: etcdctl('learner', 'peer-urls'),
    declareArgs: (command) =>
      command
        .argument('<memberName>', anyText)
        .option(...urlsFlag)
        .option('--learner', 'add as a learner, which does not vote until it is promoted', false)
        .option('--if-absent', 'if the member was already added, only print its settings', false)
        .option(...yesFlag),
    options(flags, args) {
      const [name, ...rest] = args
      if (name === undefined) throw new UsageError('member name not provided')
      if (rest.length > 0) {
        const urls = args.filter((arg) => arg.toLowerCase().startsWith('http'))
        const hints = urls.map((url) => `, did you mean --peer-urls=${url}`)
        throw new UsageError(`too many arguments${hints.join('')}`)
      }
      const { peerUrls, learner: isLearner, ifAbsent, yes: skipConfirmation } = flags
      const peerUrlList = parsePeerUrls(peerUrls)
      return { name, peerUrls, peerUrlList, isLearner, ifAbsent, skipConfirmation }
    },
    outcome: { kind: 'memberAdd' },
    extraArgAdvice: 'pass a URL with --peer-urls',
    async run(ctx, options) {
      await requireSingleCluster(ctx)
      const { name, peerUrls, peerUrlList, isLearner } = options
      const add = async () => {
        await confirmChange(ctx, { add: name, isLearner, peerUrls: peerUrlList }, options)
        const budget = ctx.startCommandTimeout()
        const { cluster } = await ctx.connect()
        const request = { peerURLs: [...peerUrlList], isLearner }
        return { response: await cluster.memberAdd(request, budget()) }
      }
      const result = { kind: 'memberAdd', name, peerUrls } as const
      if (!options.ifAbsent) return ctx.out.print({ ...result, ...(await add()) })
      const { addIfAbsent } = await import('./member/add-if-absent.js')
      await ctx.out.print({ ...result, ...(await addIfAbsent(ctx, options, add)) })
    },
  }),
  list: subcommand('Prints the members of the cluster', {
    origin: etcdctl('consistency'),
    declareArgs: (command) =>
      command.option(
        '--consistency <string>',
        'read consistency: l for linearizable, s for serializable',
        consistency,
        'l',
      ),
    options: (flags) => consistency.resolve(flags.consistency),
    rows: { kind: 'memberList' },
    async run(ctx, options) {
      const budget = ctx.startCommandTimeout()
      const { cluster } = await ctx.connect()
      const response = await cluster.memberList(options, budget())
      await ctx.out.print({ kind: 'memberList', response })
      if (isProxyList(response)) ctx.mistake(`Warning: ${proxyListMessage}`)
    },
  }),
  promote: subcommand('Promotes a learner to a voting member', {
    origin: etcdctl(),
    declareArgs: (command) => command.argument('<memberID>', 'member'),
    options: parseMemberOptions,
    outcome: { kind: 'memberPromote' },
    async run(ctx, options) {
      const probes = await requireSingleCluster(ctx)
      const { memberId } = await resolveMember(ctx, options, describeInvalidId)
      const leader = probes.find(({ status }) => isLeaderStatus(status))
      const { connectForPromotion } = await import('./member/promotion-target.js')
      const { cluster } = await (leader
        ? ctx.connect({ endpoints: [leader.endpoint] })
        : connectForPromotion(ctx))
      const budget = ctx.startCommandTimeout()
      const response = await cluster.memberPromote({ ID: memberId }, budget())
      await ctx.out.print({ kind: 'memberPromote', response, memberId })
    },
  }),
  replace: subcommand('Replaces a failed member with a new one', {
    declareArgs: (command) =>
      command
        .argument('<memberID>', 'member')
        .option(
          '--yes',
          'replace the member even if it is healthy or the quorum would be lost',
          false,
        )
        .option(
          '--peer-urls <string>',
          'comma-separated peer URLs of the new member; default: the old URLs',
          textOf('urls'),
          '',
        )
        .option(
          '--data-dir <dir>',
          "empty the member's data directory by moving its files to a dated folder",
          textOf('path'),
        )
        .option(
          '--wal-dir <dir>',
          "with --data-dir, the member's WAL if it is elsewhere",
          textOf('path'),
        )
        .needs('wal-dir', 'data-dir'),
    options(flags, args, line) {
      const peerUrlList = flags.peerUrls === '' ? [] : parsePeerUrls(flags.peerUrls)
      const { dataDir, walDir } = flags
      const dirs = dataDir === undefined ? undefined : { dataDir, walDir }
      return { ...parseRemovalOptions(flags, args, line), peerUrlList, dirs }
    },
    formats: 'etcdctl',
    outcome: { kind: 'memberAdd' },
    extraArgAdvice: 'pass a URL with --peer-urls',
    async run(ctx, options) {
      const { repeatNextSteps, replaceMember } = await import('./member/replace.js')
      const { name, dirs } = options
      const { openOldDirectory } = await import('./member/old-directory.js')
      const directory = dirs && (await openOldDirectory(ctx, dirs))
      if (name !== undefined && (await repeatNextSteps(ctx, { ...options, name, directory })))
        return
      const { memberId } = await resolveTargetMember(ctx, options)
      const confirm = () => confirmChange(ctx, { removeId: memberId, isReplacement: true }, options)
      await replaceMember(ctx, { ...options, memberId, directory }, confirm)
    },
  }),
  remove: subcommand('Removes a member from the cluster', {
    origin: etcdctl(),
    declareArgs: (command) =>
      command
        .argument('<memberID>', 'member')
        .option('--if-present', 'succeed if the cluster has no such member', false)
        .option(...yesFlag),
    options(flags, args, line) {
      const options = parseRemovalOptions(flags, args, line)
      if (flags.ifPresent && isBlank(options.argument))
        throw new UsageError(describeEmpty('the member argument'))
      return { ...options, acceptsHost: true, ifPresent: flags.ifPresent }
    },
    outcome: { kind: 'memberRemove' },
    async run(ctx, options) {
      const confirm = (removeId: string) => confirmChange(ctx, { removeId }, options)
      if (options.ifPresent) {
        await requireSingleCluster(ctx)
        const { removeIfPresent } = await import('./member/remove-if-present.js')
        const removal = await removeIfPresent(ctx, options, confirm)
        return ctx.out.print({ kind: 'memberRemove', ...removal })
      }
      const { adviseOnAbsence } = await import('./member/absence.js')
      const member = await resolveTargetMember(ctx, { ...options, adviseOnAbsence })
      const { memberId } = member
      await confirm(memberId)
      const { removeMember } = await import('./member/removal.js')
      const response = await removeMember(ctx, member)
      await ctx.out.print({ kind: 'memberRemove', response, memberId })
    },
  }),
  update: subcommand('Changes the peer URLs of a member', {
    origin: etcdctl('peer-urls'),
    declareArgs: (command) => command.argument('<memberID>', 'member').option(...urlsFlag),
    options: (flags, args, line) => ({
      ...parseMemberOptions(flags, args, line),
      peerURLs: [...parsePeerUrls(flags.peerUrls)],
    }),
    outcome: { kind: 'memberUpdate' },
    extraArgAdvice: 'pass a URL with --peer-urls',
    async run(ctx, options) {
      const { memberId } = await resolveTargetMember(ctx, options)
      const budget = ctx.startCommandTimeout()
      const { cluster } = await ctx.connect()
      const request = { ID: memberId, peerURLs: options.peerURLs }
      const response = await cluster.memberUpdate(request, budget())
      await ctx.out.print({ kind: 'memberUpdate', response, memberId })
    },
  }),
})

function parsePeerUrls(peerUrls: string): readonly string[] {
  if (peerUrls === '') throw new UsageError('member peer urls not provided')
  try {
    return peerUrls.split(',').map((url) => parseMemberUrl(url).text)
  } catch (error) {
    if (!(error instanceof MemberUrlError)) throw error
    // Without a scheme, the message of Go's parser does not say what is missing.
    const hint = peerUrls.includes('://') ? undefined : memberUrlForm
    throw new UsageError(error.message, 'failure', hint)
  }
}

/**
 * Shows an interactive user the risks of `change`, and throws if the user is prompted and declines.
 * --strict refuses instead of prompting, also in a script. With --yes, it does nothing.
 */
async function confirmChange(
  ctx: CommandContext,
  change: MembershipChange,
  { skipConfirmation }: { skipConfirmation: boolean },
) {
  // Only `member replace` needs a confirmation in a script, because etcdctl has the other changes.
  const prompts = 'isReplacement' in change || mayAsk(ctx, { yes: skipConfirmation })
  if (skipConfirmation || !(prompts || ctx.isStrict)) return
  const { confirmMembershipChange } = await import('./member/quorum-impact.js')
  if (!(await confirmMembershipChange(ctx, change)))
    throw new CommandError('nothing changed', { code: 'conditionNotMet' })
}

function parseMemberOptions(
  _flags: unknown,
  args: readonly string[],
  line: CommandLine,
): MemberRef {
  const text = requireOneArg(args, 'member ID is not provided')
  return parseMemberRef(text, line, describeInvalidId)
}

const describeInvalidId = (problem: string): string =>
  `bad member ID arg (${problem}), expecting ID in Hex`

async function resolveTargetMember(
  ctx: CommandContext,
  options: MemberRef,
): Promise<ResolvedMember> {
  await requireSingleCluster(ctx)
  return resolveMember(ctx, options, describeInvalidId)
}

function parseRemovalOptions(flags: { yes: boolean }, args: readonly string[], line: CommandLine) {
  return { ...parseMemberOptions(flags, args, line), skipConfirmation: flags.yes }
}
