// cluster.ts: the steps of a call that take the whole cluster: who may ask, whether the members can
// decide, and how long they take for it. Each is asked once, through the connection that every
// command would have.

import type { Connection } from '../../../connection/connect.js'
import {
  doorsAt,
  doorsOf,
  knownMembers,
  type Looker,
  type MemberView,
} from '../../../connection/diagnosis/cluster-view.js'
import type { Seen } from '../../../connection/diagnosis/diagnosis.js'
import { seenIn } from '../../../connection/diagnosis/evidence.js'
import { agreement, fullness, waitingForOthers } from '../../../connection/diagnosis/majority.js'
import { serversWords } from '../../../connection/errors.js'
import { GuardError } from '../../../connection/guard.js'
import type { StatusResponse } from '../../../protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../../protocol/etcd/rpc-errors.js'
import type { CommandContext } from '../../framework/context.js'
import type { EndpointReport } from './endpoint.js'
import { type Finding, fine, wrong } from './finding.js'

export async function clusterFindings(
  ctx: CommandContext,
  reports: readonly EndpointReport[],
  looker: Looker,
): Promise<readonly Finding[]> {
  const [refusal] = reports.flatMap(({ refusals }) => refusals)
  if (refusal !== undefined) return [wrong(refusal)]
  const views = reports.map(({ view }) => view)
  const members = await knownMembers(doorsOf(views), looker)
  const { voterCount, answeringCount, toleratedCount, leader, ...agreed } = agreement(members)
  const seen = members.length === 0 ? waitingForOthers(views) : agreed.seen
  const findings: Finding[] = []
  if (members.length > 0 && voterCount === 0 && seen.length === 0) {
    findings.push(fine('quorum', 'this server does not list its members'))
  } else if (answeringCount === voterCount && voterCount > 0) {
    const more = toleratedCount === 0 ? 'none' : String(toleratedCount)
    findings.push(fine('quorum', `all ${voterCount} members answer, and ${more} may fail`))
  }
  if (leader !== undefined) findings.push(fine('leader', leader))
  const user = ctx.globals.user.replace(/:.*/s, '')
  const facts = { where: reports.map(({ endpoint }) => endpoint).join(', '), user }
  findings.push(...seen.map((one) => wrong(located(one, facts))))
  // Nobody decides: there is nothing more to be had.
  if (findings.some(({ result }) => result === 'failure')) return findings
  try {
    const connection = await ctx.connect()
    const asking = { ctx, connection, facts, members }
    const parts = await Promise.all([
      identity(asking),
      alarms(asking),
      keptHistory(connection, views.find(({ answer }) => answer)?.answer?.status, looker.limitMs),
    ])
    // By themselves, and on a connection that stands: their time is what counts.
    const times = [...(await timed(asking, 'read')), ...(await timed(asking, 'write'))]
    return await lookedAtAgain([...findings, ...parts.flat(), ...times], reports, looker)
  } catch (error) {
    return await lookedAtAgain(withReasons(findings, whyNot(error, facts)), reports, looker)
  }
}

/** A full disk was seen already, with the name of its member; now a call has failed for it. */
function withReasons(findings: readonly Finding[], reasons: readonly Finding[]): Finding[] {
  const isDisk = ({ problem }: Finding): boolean => problem === 'diskFull'
  if (!findings.some(isDisk) || !reasons.some(isDisk)) return [...findings, ...reasons]
  return findings.map((one) => (isDisk(one) ? { ...one, result: 'failure' } : one))
}

const located = (seen: Seen, facts: Seen['facts']): Seen => ({
  ...seen,
  facts: { ...facts, ...seen.facts },
})

/** Members name a leader for a while after they have lost it. What took too long may say that. */
async function lookedAtAgain(
  findings: readonly Finding[],
  reports: readonly EndpointReport[],
  looker: Looker,
): Promise<readonly Finding[]> {
  if (!findings.some(({ problem }) => problem === 'tooSlow')) return findings
  const endpoints = reports.map(({ endpoint }) => endpoint)
  const { seen } = agreement(await knownMembers(doorsAt(endpoints, looker), looker))
  const facts = { where: endpoints.join(', ') }
  const reasons = seen.filter(({ isSpared }) => !isSpared).map((one) => wrong(located(one, facts)))
  if (reasons.length === 0) return findings
  const others = findings.filter(({ problem, step }) => problem !== 'tooSlow' && step !== 'leader')
  return [...others, ...reasons]
}

interface Asking {
  readonly ctx: CommandContext
  readonly connection: Connection
  readonly facts: Seen['facts']
  readonly members: readonly MemberView[]
}

/** A failure that the table does not know is mostly one of time: the connection stands. */
function whyNot(error: unknown, facts: Seen['facts']): Finding[] {
  const seen = seenIn(error, facts)
  if (seen.length > 0) return seen.map((one) => wrong(one))
  const detail = serversWords(error)
  if (detail === undefined) return [wrong({ sign: 'tooSlow', facts })]
  return [wrong({ sign: 'other', facts: { ...facts, detail } })]
}

/** Kine says so of what Kubernetes does not need. */
const isUnsupported = (error: unknown): boolean =>
  /not supported|unsupported|not implemented/.test(serversWords(error) ?? '')

async function identity({ connection, facts }: Asking): Promise<Finding[]> {
  const limit = { deadlineMs: questionMs }
  const { auth } = connection
  const { user: name = '' } = facts
  const isEnabled = await isAuthOn(auth, limit)
  if (isEnabled === undefined) return [fine('login', 'this version does not say')]
  if (!isEnabled) {
    return name === '' ? [fine('login', 'not needed')] : [wrong({ sign: 'authOff', facts })]
  }
  const login = fine('login', name === '' ? 'accepted' : `accepted as ${name}`)
  if (name === '') return [login]
  try {
    const { roles } = await auth.userGet({ name }, limit)
    if (roles.includes('root')) return [login, fine('permissions', 'all, by the role root')]
    const answers = await Promise.all(roles.map((role) => auth.roleGet({ role }, limit)))
    const count = answers.reduce((sum, { perm }) => sum + perm.length, 0)
    if (count === 0) return [login, wrong({ sign: 'permissionDenied', facts })]
    return [login, fine('permissions', `${count}, by the roles ${roles.join(', ')}`)]
  } catch (error) {
    return [login, ...whyNot(error, facts)]
  }
}

/** Etcd 3.4 has no call for it, but says so to whoever wants to log in. */
async function isAuthOn(auth: Connection['auth'], limit: { deadlineMs: number }) {
  try {
    return (await auth.authStatus(limit)).enabled
  } catch {
    const refusal = await auth
      .authenticate({ name: '', password: '' }, limit)
      .catch((error) => error)
    if (!(refusal instanceof EtcdError)) return undefined
    return refusal.code !== 'authNotEnabled'
  }
}

/** Nobody has a key of this name; no step writes it. */
const key = Buffer.from('\0tsctl doctor')

/** Etcd itself calls a request slow from there on. */
const slowMs = 100

/**
 * The write is a transaction whose condition never holds: no version is below zero. It deletes
 * instead of putting, so that the quota has nothing against it, even in a database that is full,
 * and raises no alarm. As it could write, it takes the way through the log.
 */
const questions = {
  read: ({ kv }: Connection, limit: { deadlineMs: number }) => kv.range({ key }, limit),
  write: ({ kv }: Connection, limit: { deadlineMs: number }) =>
    kv.txn(
      {
        compare: [{ key, target: compareVersion, result: compareLess, version: '0' }],
        success: [{ request_delete_range: { key } }],
      },
      limit,
    ),
}

/** Numbers of the API: Compare.CompareTarget and Compare.CompareResult. */
const compareVersion = 0
const compareLess = 2

/** No person waits for longer to hear that it takes long. */
const questionMs = 5000

async function timed({ ctx, connection, facts }: Asking, what: 'read' | 'write') {
  const start = ctx.clock.now()
  try {
    await questions[what](connection, { deadlineMs: questionMs })
  } catch (error) {
    if (error instanceof GuardError) return [fine(what, 'not tried: the context forbids it')]
    const seen = seenIn(error, facts)
    // To refuse it, the members have agreed on who may do it: it went all the way.
    if (isUnsupported(error))
      return [fine(what, `this server does not take it: ${serversWords(error)}`)]
    if (!seen.some(({ sign }) => sign === 'permissionDenied')) return whyNot(error, facts)
  }
  const ms = (ctx.clock.now() - start).toFixed(1)
  if (Number(ms) <= slowMs) return [fine(what, `${ms} ms`)]
  const sign = what === 'read' ? 'slowRead' : 'slowWrite'
  return [wrong({ sign, facts: { ...facts, ms } })]
}

async function alarms({ connection, facts, members }: Asking): Promise<Finding[]> {
  const limit = { deadlineMs: questionMs }
  const answer = await connection.maintenance.alarm({ action: 0 }, limit).catch((error) => {
    if (!isUnsupported(error)) throw error
    return undefined
  })
  if (answer === undefined) return [fine('alarms', 'this server has none')]
  const kinds = new Set(answer.alarms.map(({ alarm }) => alarm))
  const found: Finding[] = []
  if (kinds.has(1)) found.push(wrong(fullness(members)))
  if (kinds.has(2)) found.push(wrong({ sign: 'corrupt', facts }))
  return found.length > 0 ? found : [fine('alarms', 'none')]
}

/** Counts of revisions that are asked for. */
const counts = [10_000, 100_000, 1_000_000, 10_000_000]

/** Kubernetes makes as many in a day or two, and compacts every five minutes. */
const manyCount = 1_000_000

async function keptHistory(
  { kv }: Connection,
  status: StatusResponse | undefined,
  deadlineMs: number,
): Promise<Finding[]> {
  const now = Number(status?.header?.revision ?? 0)
  const isKept = async (count: number): Promise<boolean | undefined> => {
    if (count >= now) return false
    const request = { key: Buffer.from('\0'), revision: String(now - count), serializable: true }
    try {
      await kv.range(request, { deadlineMs })
      return true
    } catch (error) {
      return error instanceof EtcdError && error.code === 'compacted' ? false : undefined
    }
  }
  const answers = await Promise.all(counts.map(isKept))
  if (answers.includes(undefined)) return [fine('history', 'this user may not see it')]
  const most = counts.findLast((_, index) => answers[index]) ?? 0
  if (most >= manyCount) {
    return [wrong({ sign: 'longHistory', facts: { count: most.toLocaleString('en') } })]
  }
  const next = counts.find((count) => count > most) ?? most
  return [fine('history', `fewer than ${next.toLocaleString('en')} old revisions`)]
}
