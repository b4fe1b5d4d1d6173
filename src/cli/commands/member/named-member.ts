// named-member.ts: members by their names, where etcdctl takes ids alone: `member remove m3`. An id
// that exists wins over a name that looks like one. Under the name etcdctl only ids count.
import {
  type CommandContext,
  type CommandLine,
  hexProblem,
  hexValue,
  UsageError,
} from '../../framework/context.js'

export interface NamedMember {
  /** Decimal, as in the messages; empty: the word is no id. */
  readonly memberId: string
  readonly name?: string
}

/** @param refuse makes the error of etcdctl for a word that is no id */
export function namedMember(
  word: string,
  line: Pick<CommandLine, 'program'> | undefined,
  refuse: (problem: string) => UsageError,
): NamedMember {
  const problem = hexProblem(word, 'unsigned')
  const takesNames = line?.program === 'tsctl'
  if (problem !== undefined && !takesNames) throw refuse(problem)
  const memberId = problem === undefined ? String(hexValue(word)) : ''
  return takesNames ? { memberId, name: word } : { memberId }
}

export async function memberIdOf(
  ctx: CommandContext,
  { memberId, name }: NamedMember,
  refuse: (problem: string) => UsageError,
): Promise<string> {
  if (name === undefined) return memberId
  const { cluster } = await ctx.connect()
  const list = cluster.memberList({ linearizable: false }, ctx.commandBudget()())
  // An id needs no list; whatever is wrong, the change itself will say.
  const { members } = memberId === '' ? await list : await list.catch(() => ({ members: [] }))
  if (members.some(({ ID }) => ID === memberId)) return memberId
  const [found, ...others] = members.filter((member) => member.name === name)
  if (others.length > 0) throw new UsageError(`several members are called ${name}: give an ID`, 1)
  if (found !== undefined) return found.ID
  if (memberId !== '') return memberId
  throw refuse(hexProblem(name, 'unsigned') ?? '')
}
