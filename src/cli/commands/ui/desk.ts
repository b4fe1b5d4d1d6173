// desk.ts: what every screen of tsctl asks, with the parts that only commands know: how the members
// are, and what is wrong with them.

import type { MemberView } from '../../../connection/diagnosis/cluster-view.js'
import { verdictOf } from '../../../connection/diagnosis/majority.js'
import { otherClusterIn, type SourceWord } from '../../../data/keyspace/source-word.js'
import { tsctlVersion as version } from '../../../protocol/etcd/version.js'
import type { CommandContext } from '../../framework/context.js'
import { surveyed } from '../../framework/endpoints.js'
import { openedSource, withContexts } from '../../framework/sources.js'
import { atCluster } from '../../ui/model/at-cluster.js'
import { type Desks, newDesks } from '../../ui/model/desks.js'
import type { Look } from '../../ui/model/health.js'
import type { Member } from '../../ui/model/protocol.js'
import { rowsOf, type StatusRow, statusColumns } from '../status/rows.js'

/** The value of --from, and how it was typed. */
export interface From {
  readonly word: SourceWord
  readonly text: string
}

export interface DeskOptions {
  readonly from: From | undefined
  /** A key or a prefix to begin with; empty: all keys. */
  readonly path: string
  readonly canWrite: boolean
}

export async function openDesks(ctx: CommandContext, options: DeskOptions): Promise<Desks> {
  const { path, canWrite, from } = options
  return newDesks({
    ...{ ...(await beginning(ctx, from?.word)), path, canWrite, version },
    looker,
    async findings(at) {
      const { allFindings } = await import('../doctor.js')
      const findings = await allFindings(at)
      return findings.map(({ step, result, seen, remedy }) => ({ step, result, seen, remedy }))
    },
  })
}

/** Which cluster or file, and at which moment. */
async function beginning(ctx: CommandContext, from: SourceWord | undefined) {
  const word = await withContexts(ctx, from)
  if (word === undefined) return { ctx, file: undefined, at: undefined }
  const { time, revision, ...place } = word
  const at = time ?? revision?.toString()
  if (place.kind === 'cluster') {
    const other = otherClusterIn(place)
    return { ctx: other ? await atCluster(ctx, other) : ctx, file: undefined, at }
  }
  // A file that is called like this, `@` included, is meant first.
  const whole = `${place.path}@${at}`
  const isWhole = at !== undefined && (await ctx.files.exists(whole))
  const file = isWhole ? { ...place, path: whole } : place
  // What is not there is no screen.
  await (await openedSource(ctx, isWhole ? file : word)).close()
  return { ctx, file, at: isWhole ? undefined : at }
}

/** Of each member. A screen that waits shows the last answer. */
const limitMs = 1500

/** Remembers the members, for when none is there to tell. */
function looker(ctx: CommandContext): () => Promise<Look> {
  let last: readonly MemberView[] | undefined
  return async () => {
    const known = last?.map(({ member }) => member)
    const reports = await surveyed(ctx, { limitMs, known })
    const look = lookOf(reports, last)
    last = reports
    return look
  }
}

/** A busy member is late once in a while. One that is late twice has not answered for seconds. */
export function lookOf(answers: readonly MemberView[], last: readonly MemberView[] = []): Look {
  const reports = answers.map((view) => {
    const before = last.find(({ member }) => member.ID === view.member.ID)
    const isLate = view.isLate === true && before?.isLate !== true
    return { ...((isLate && before) || view), isLate }
  })
  const late = reports.filter(({ isLate }) => isLate).map(({ member }) => member.name)
  const { text, isWell } = verdictOf(reports)
  const rows = rowsOf(reports)
  const revisions = reports.map(({ answer }) => Number(answer?.status.header?.revision ?? 0))
  const revision = Math.max(0, ...revisions)
  const isDeciding = !text.includes('no majority')
  return {
    verdict: late.length > 0 ? `no answer yet from ${late.join(', ')}` : text,
    state: late.length > 0 ? 'worse' : isWell ? 'good' : isDeciding ? 'worse' : 'bad',
    revision: revision === 0 ? null : revision,
    members: rows.map(memberOf),
  }
}

/** What `status` says of it, as values. */
function memberOf(row: StatusRow): Member {
  const said = (name: string) => statusColumns.find((column) => column.name === name)?.value(row)
  const text = (name: string) => said(name)?.toString()
  const number = (name: string) => {
    const value = said(name)
    return value === undefined ? undefined : Number(value)
  }
  const [url = ''] = row.member.clientURLs
  const health = (row.answer && text('health')) ?? 'healthy'
  return {
    ...{ name: text('name') ?? '', address: url.replace(/^https?:\/\//, ''), url },
    ...{ role: text('role'), version: text('version'), problem: text('problem') },
    ...{ size: number('dbSize'), inUse: number('dbSizeInUse'), quota: number('quota') },
    ...{ raftLag: number('raftLag'), roundTripMs: row.isLate ? undefined : number('roundTripMs') },
    troubles: [...(health === 'healthy' ? [] : [health]), ...row.alarms],
  }
}
