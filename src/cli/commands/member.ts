// member list|add|remove|update|promote: who is in the cluster, and changes of that.
import { MemberUrlError, memberUrl } from '../../protocol/etcd/member-url.js'
import {
  type CommandContext,
  CommandError,
  type CommandLine,
  defineCommand,
  defineGroup,
  subcommand,
  UsageError,
} from '../framework/context.js'
import { refuseMix } from '../framework/one-cluster.js'
import type { Declaration } from '../framework/parse.js'
import { memberIdOf, type NamedMember, namedMember } from './member/named-member.js'
import type { Change } from './member/votes.js'

function urlList(peerUrls: string): readonly string[] {
  if (peerUrls === '') throw new UsageError('member peer urls not provided')
  try {
    return peerUrls.split(',').map((url) => memberUrl(url).text)
  } catch (error) {
    if (!(error instanceof MemberUrlError)) throw error
    throw new UsageError(error.message, 1)
  }
}

/** In a script, and under the name etcdctl, nobody is told or asked anything. */
async function checkMeant(ctx: CommandContext, change: Change, { isSure }: { isSure: boolean }) {
  if (!ctx.isWatched || ctx.program !== 'tsctl' || isSure) return
  const { isMeant } = await import('./member/votes.js')
  if (!(await isMeant(ctx, change))) throw new CommandError('nothing changed', { exitCode: 7 })
}

function memberOptions(_flags: unknown, args: readonly string[], line: CommandLine): NamedMember {
  const [text, ...rest] = args
  if (text === undefined || rest.length > 0) throw new UsageError('member ID is not provided')
  return namedMember(text, line, badId)
}

const badId = (problem: string): UsageError =>
  new UsageError(`bad member ID arg (${problem}), expecting ID in Hex`)

async function chosenMember(ctx: CommandContext, options: NamedMember): Promise<string> {
  await refuseMix(ctx)
  return memberIdOf(ctx, options, badId)
}

const memberRemoveOptions = (
  { yes: isSure }: { yes: boolean },
  args: readonly string[],
  line: CommandLine,
) => ({ ...memberOptions(undefined, args, line), isSure })

const withYes = <Flags>(command: Declaration<Flags>) =>
  command.option('--yes', 'on a terminal, do not ask before the majority is lost', false)

const withPeerUrls = <Flags>(command: Declaration<Flags>) =>
  command.option('--peer-urls <string>', 'peer URLs of the member, separated by commas', '')

export const memberCommand = defineGroup({
  add: subcommand('Adds a member to the cluster', {
    words: (command) =>
      withYes(
        withPeerUrls(command.argument('<memberName>')).option(
          '--learner',
          'as a learner, which has no vote until it is promoted',
          false,
        ),
      ),
    options(flags, args) {
      const [name, ...rest] = args
      if (name === undefined) throw new UsageError('member name not provided')
      if (rest.length > 0) {
        const urls = args.filter((word) => word.toLowerCase().startsWith('http'))
        const hints = urls.map((url) => `, did you mean --peer-urls=${url}`)
        throw new UsageError(`too many arguments${hints.join('')}`)
      }
      const { peerUrls, learner: isLearner, yes: isSure } = flags
      return { name, peerUrls, peerUrlList: urlList(flags.peerUrls), isLearner, isSure }
    },
    async run(ctx, options) {
      await refuseMix(ctx)
      const { name, peerUrls, peerUrlList, isLearner } = options
      await checkMeant(ctx, { add: name, isLearner }, options)
      const budget = ctx.commandBudget()
      const { cluster } = await ctx.connect()
      const response = await cluster.memberAdd({ peerURLs: [...peerUrlList], isLearner }, budget())
      await ctx.print({ kind: 'memberAdd', response, name, peerUrls })
    },
  }),
  list: subcommand('Prints the members of the cluster', {
    words: (command) =>
      command.option('--consistency <string>', 'l: linearizable, s: serializable', 'l'),
    options({ consistency }) {
      if (consistency === 'l') return { linearizable: true }
      if (consistency === 's') return { linearizable: false }
      throw new UsageError(`unknown consistency flag "${consistency}"`, 4)
    },
    async run(ctx, options) {
      const budget = ctx.commandBudget()
      const { cluster } = await ctx.connect()
      const response = await cluster.memberList(options, budget())
      await ctx.print({ kind: 'memberList', response })
    },
  }),
  promote: subcommand('Promotes a learner to a voting member', {
    words: (command) => command.argument('<memberID>'),
    options: memberOptions,
    async run(ctx, options) {
      const memberId = await chosenMember(ctx, options)
      const budget = ctx.commandBudget()
      const { cluster } = await ctx.connect()
      const response = await cluster.memberPromote({ ID: memberId }, budget())
      await ctx.print({ kind: 'memberPromote', response, memberId })
    },
  }),
  replace: {
    summary: 'Replaces a broken member with a new one',
    isOurs: true,
    command: defineCommand({
      words: (command) =>
        withYes(command.argument('<memberID>')).option(
          '--peer-urls <string>',
          'peer URLs of the new member, separated by commas; those of the old one',
          '',
        ),
      options(flags, args, line) {
        const peerUrlList = flags.peerUrls === '' ? [] : urlList(flags.peerUrls)
        return { ...memberRemoveOptions(flags, args, line), peerUrlList }
      },
      async run(ctx, options) {
        const memberId = await chosenMember(ctx, options)
        await checkMeant(ctx, { removeId: memberId }, options)
        const { replaceMember } = await import('./member/replace.js')
        await replaceMember(ctx, { ...options, memberId })
      },
    }),
  },
  remove: subcommand('Removes a member from the cluster', {
    words: (command) => withYes(command.argument('<memberID>')),
    options: memberRemoveOptions,
    async run(ctx, options) {
      const memberId = await chosenMember(ctx, options)
      await checkMeant(ctx, { removeId: memberId }, options)
      const budget = ctx.commandBudget()
      const { cluster } = await ctx.connect()
      const response = await cluster.memberRemove({ ID: memberId }, budget())
      await ctx.print({ kind: 'memberRemove', response, memberId })
    },
  }),
  update: subcommand('Changes the peer URLs of a member', {
    words: (command) => withPeerUrls(command.argument('<memberID>')),
    options(flags, args, line) {
      return { ...memberOptions(flags, args, line), peerUrlList: urlList(flags.peerUrls) }
    },
    async run(ctx, options) {
      const memberId = await chosenMember(ctx, options)
      const { peerUrlList } = options
      const budget = ctx.commandBudget()
      const { cluster } = await ctx.connect()
      const request = { ID: memberId, peerURLs: [...peerUrlList] }
      const response = await cluster.memberUpdate(request, budget())
      await ctx.print({ kind: 'memberUpdate', response, memberId })
    },
  }),
})
