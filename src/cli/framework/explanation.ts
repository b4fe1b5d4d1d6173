// explanation.ts: the line that stands above the error of a command: what failed, why, and what to
// do. The words are those of connection/diagnosis.ts. Loaded after a failure, and by `doctor`.
import {
  doorsAt,
  type EndpointView,
  knownMembers,
} from '../../connection/diagnosis/cluster-view.js'
import { explanationLine, type Seen } from '../../connection/diagnosis/diagnosis.js'
import { lookedInto, seenIn } from '../../connection/diagnosis/evidence.js'
import {
  agreement,
  fullness,
  isVoter,
  waitingForOthers,
} from '../../connection/diagnosis/majority.js'
import { tlsSettings } from './connecting.js'
import type { CommandContext } from './context.js'
import { printedCommand, shellWord } from './printed-command.js'

/** Of each question that follows: a person has waited for the whole time limit already. */
const limitMs = 500

/** A server that takes a connection and says nothing for so long is not slow. */
const hangsAfterMs = 2000

/** Endpoints often fail for one reason each; more lines than this help nobody. */
const linesMax = 3

/**
 * Empty where the error, or what was printed before it, says all there is to say. That time ran out
 * is not all.
 */
export async function explanation(error: unknown, ctx: CommandContext): Promise<string> {
  if (error instanceof Error && error.message === '' && !hasCode(error, outOfTime)) return ''
  const { user, commandTimeoutMs } = ctx.globals
  const endpoints = await ctx.endpoints().catch(() => [])
  const facts = {
    where: endpoints.join(', '),
    user: user.replace(/:.*/s, '') || 'of this certificate',
  }
  const known = seenIn(error, facts)
  // A server that had not answered yet when the time was over may only have needed more of it.
  const mayBeSlow = ({ sign }: Seen): boolean =>
    sign === 'noAnswer' || (sign === 'silent' && commandTimeoutMs < hangsAfterMs)
  const isOpen = known.every(mayBeSlow) && hasCode(error, timeouts)
  const seen = isOpen ? await seenAtMembers(ctx, { endpoints, facts, error, known }) : known
  const settled = await Promise.all(seen.map((one) => lookedAt(one, endpoints, ctx)))
  const lines = [
    ...new Set(settled.map((one) => withCommands(explanationLine(one, shellWord), ctx))),
  ]
  return lines
    .slice(0, linesMax)
    .map((line) => `${line}\n`)
    .join('')
}

/** With what the error does not say by itself. */
async function lookedAt(
  seen: Seen,
  endpoints: readonly string[],
  ctx: CommandContext,
): Promise<Seen> {
  const [endpoint = ''] = endpoints
  const { clock, lookup, globals } = ctx
  if (seen.sign === 'notEtcd' || seen.unasked !== undefined) {
    return lookedInto(seen, endpoint, { clock, lookup, settings: tlsSettings(globals) })
  }
  if (seen.sign === 'noSpace') return fullness(await membersAt(endpoints, ctx))
  if (seen.sign === 'learnerOnly') {
    const voter = (await membersAt(endpoints, ctx)).find(isVoter)?.member.clientURLs[0]
    return voter === undefined ? seen : { ...seen, facts: { ...seen.facts, voter } }
  }
  return withGrant(seen, ctx)
}

function membersAt(endpoints: readonly string[], { connect: open, clock }: CommandContext) {
  const looker = { open, clock, limitMs }
  return knownMembers(doorsAt(endpoints, looker), looker)
}

const hasCode = (error: unknown, codes: ReadonlySet<string>): boolean =>
  error instanceof Error &&
  (('code' in error && codes.has(String(error.code))) ||
    (error instanceof AggregateError && error.errors.some((one) => hasCode(one, codes))) ||
    hasCode(error.cause, codes))

/** Names of errors of a cluster that did not get to answer. */
const timeouts: ReadonlySet<string> = new Set([
  'deadlineExceeded',
  'noLeader',
  'timeout',
  'timeoutDueToLeaderFail',
  'timeoutDueToConnectionLost',
])

const outOfTime: ReadonlySet<string> = new Set(['deadlineExceeded'])
const withoutLeader: ReadonlySet<string> = new Set(['noLeader'])

interface Failure {
  readonly endpoints: readonly string[]
  readonly facts: Seen['facts']
  readonly error: unknown
  /** What the error says by itself. */
  readonly known: readonly Seen[]
}

/** The endpoints were reached, and the answer did not come: only the members know why. */
async function seenAtMembers(
  ctx: CommandContext,
  { endpoints, facts, error, known }: Failure,
): Promise<readonly Seen[]> {
  const looker = { open: ctx.connect, clock: ctx.clock, limitMs }
  const doors = doorsAt(endpoints, looker)
  const members = await knownMembers(doors, looker)
  if (members.length === 0) {
    const views = await Promise.all(doors.values())
    const seen = [...waitingForOthers(views), ...seenAtDoors(views, facts)]
    return seen.length > 0 ? seen : known
  }
  const [reason] = agreement(members).seen.filter(({ isSpared }) => !isSpared)
  if (reason !== undefined) return [{ ...reason, facts: { ...facts, ...reason.facts } }]
  // The cluster may have got a leader meanwhile; then the error itself says it best.
  return hasCode(error, withoutLeader) ? [] : [{ sign: 'tooSlow', facts }]
}

const seenAtDoors = (views: readonly EndpointView[], facts: Seen['facts']): readonly Seen[] =>
  views.flatMap(({ endpoint: where, error }) => seenIn(error, { ...facts, where }))

/** Fills {tsctl}, {root} and {anyone} in the text of a remedy, with the flags of this cluster. */
export function withCommands(text: string, ctx: CommandContext): string {
  return text
    .replaceAll('{tsctl}', () => printedCommand([], ctx))
    .replaceAll('{root}', () => printedCommand([], as('root', ctx)))
    .replaceAll('{anyone}', () => printedCommand([], as('', ctx)))
}

/** The same cluster for another user. */
function as(
  user: string,
  { settings, env }: CommandContext,
): Pick<CommandContext, 'settings' | 'env'> {
  const all = settings.all.map((setting) =>
    setting.flag.key === 'user' ? { ...setting, value: user, origin: 'flag' as const } : setting,
  )
  return { settings: { ...settings, all }, env }
}

/** With the command that gives the permission that was missing. */
async function withGrant(seen: Seen, ctx: CommandContext): Promise<Seen> {
  const { user = '', kind, key, end } = seen.facts
  if (seen.sign !== 'permissionDenied' || kind === undefined || key === undefined) return seen
  const keys = [key, ...(end === undefined ? [] : [end])].map(shellWord).join(' ')
  const facts = { ...seen.facts, what: `${kind === 'read' ? kind : 'write'} ${keys}` }
  const role = await ownRole(user, ctx).catch(() => undefined)
  const grant = (to: string): string =>
    `{root} role grant-permission ${shellWord(to)} ${kind} ${keys}`
  if (role !== undefined) {
    return {
      ...seen,
      facts: { ...facts, whom: `to all with the role ${role}`, grant: grant(role) },
    }
  }
  const name = shellWord(user)
  const first = `{root} role add ${name} && {root} user grant-role ${name} ${name}`
  const whom = `by a role of its own, ${user}`
  return { ...seen, facts: { ...facts, whom, grant: `${first} && ${grant(user)}` } }
}

const roleLimitMs = 1000

/** Users may ask what they are. Undefined: no role yet. */
async function ownRole(name: string, ctx: CommandContext): Promise<string | undefined> {
  const { auth } = await ctx.connect()
  return (await auth.userGet({ name }, { deadlineMs: roleLimitMs })).roles[0]
}
