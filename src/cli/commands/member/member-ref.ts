// named-member.ts: members by their names, where etcdctl takes ids alone: `member remove m3`. An id
// that exists wins over a name that looks like one. Under the name etcdctl only ids count.
import {
  type CommandContext,
  type CommandLine,
  hexParseError,
  parseHex,
  UsageError,
} from '../../framework/command.js'

export interface MemberRef {
  /** Decimal, as in the messages; empty: the word is no id. */
  readonly memberId: string
  readonly name?: string
}

/** @param refuse makes the error of etcdctl for a word that is no id */
export function parseMemberRef(
  arg: string,
  line: Pick<CommandLine, 'program'> | undefined,
  invalidIdError: (problem: string) => UsageError,
): MemberRef {
  const problem = hexParseError(arg, 'unsigned')
  const acceptsNames = line?.program === 'tsctl'
  if (problem !== undefined && !acceptsNames) throw invalidIdError(problem)
  const memberId = problem === undefined ? String(parseHex(arg)) : ''
  return acceptsNames ? { memberId, name: arg } : { memberId }
}

export async function resolveMemberId(
  ctx: CommandContext,
  { memberId, name }: MemberRef,
  invalidIdError: (problem: string) => UsageError,
): Promise<string> {
  if (name === undefined) return memberId
  const { cluster } = await ctx.connect()
  const listPromise = cluster.memberList({ linearizable: false }, ctx.commandBudget()())
  // An id needs no list; whatever is wrong, the change itself will say.
  const { members } =
    memberId === '' ? await listPromise : await listPromise.catch(() => ({ members: [] }))
  if (members.some(({ ID }) => ID === memberId)) return memberId
  const [match, ...otherMatches] = members.filter((member) => member.name === name)
  if (otherMatches.length > 0)
    throw new UsageError(`several members are called ${name}: give an ID`, 1)
  if (match !== undefined) return match.ID
  if (memberId !== '') return memberId
  throw invalidIdError(hexParseError(name, 'unsigned') ?? '')
}
