// This module gathers for `doctor --from` what a recovery depends on: the data of the members, the
// context's backup, and which members respond. `planRecovery` decides, and `formatPlan` words it.
import path from 'node:path'
import { examineMember } from '../../../data/examination/examine-member.js'
import {
  type MemberSituation,
  planRecovery,
  type RecoveryPlan,
} from '../../../data/recovery/plan.js'
import { type Exclusion, queryCluster } from '../../../data/recovery/query-members.js'
import { readBackupSources } from '../../../data/recovery/read-backup.js'
import {
  combineSources,
  type ReadMembers,
  readMembers,
} from '../../../data/recovery/read-members.js'
import type { BackupSource, MemberSource } from '../../../data/recovery/sources.js'
import { errorMessage } from '../../../platform/error-message.js'
import { absolutePath } from '../../../platform/files/absolute-path.js'
import { OperatingError } from '../../../platform/operating-error.js'
import { hexId } from '../../../protocol/etcd/ids.js'
import type { MemberRecord } from '../../../storage/schema.js'
import { type CommandContext, UsageError } from '../../command.js'
import { createQueryDeps } from '../../runtime/cluster/member-timeout.js'
import { withSpinner } from '../../runtime/terminal/progress-line.js'
import type { CheckedPaths } from './checked-paths.js'
import { checkForDamage } from './damage.js'
import { formatPlan, labelOf } from './recovery-steps.js'

export interface PlannedRecovery {
  readonly plan: RecoveryPlan
  /** The steps, as lines of text. Each command is on an indented line of its own. */
  readonly steps: string
  readonly exclusion: Exclusion | undefined
}

export async function planMemberRecovery(
  ctx: CommandContext,
  paths: CheckedPaths,
): Promise<PlannedRecovery> {
  const { copies = [], lost = [] } = paths
  const { stored, backup, sources } = await withSpinner(ctx, 'Planning a recovery', async () => {
    const stored = await readMembers(paths, copies, ctx)
    const backup = await readContextBackup(ctx, stored)
    const single = [...(await markIntact(ctx, stored.sources)), ...backup.sources]
    const combined = await combineSources(single, stored.newestLog, ctx)
    return { stored, backup, sources: [...single, ...combined] }
  })
  // The members are queried last, so that no source is newer than a cluster that works.
  const names = copies.map(({ name }) => name)
  const { members, local, exclusion, ...endpoints } = await queryCluster(
    { ...stored, local: stored.local ?? findOnlyUnnamed(stored.members, [...names, ...lost]) },
    hasNamedCluster(ctx) ? await ctx.endpoints() : [],
    createQueryDeps(ctx, paths),
  )
  checkNames([...names, ...lost], [...stored.members, ...members.map(({ record }) => record)])
  const dataOf = (record: MemberRecord): MemberSituation['data'] => {
    if (lost.some((name) => isNamed(record, name))) return 'lost'
    const isRead = record.id === local?.id || names.some((name) => isNamed(record, name))
    return isRead ? 'read' : 'notRead'
  }
  const nowMs = ctx.clock.wall()
  const situation = {
    members: members.map((member) => ({ ...member, data: dataOf(member.record) })),
    local,
    // Files without a WAL have their path as their name.
    sources: sources.map((it) =>
      it.kind === 'member' && it.name === paths.path && local?.name
        ? { ...it, name: local.name }
        : it,
    ),
    nowMs,
  }
  const plan = planRecovery(situation)
  const steps = formatPlan(plan, {
    ctx,
    paths,
    situation,
    ...endpoints,
    outputDir: await chooseOutputDir(ctx, paths),
    problems: [
      ...stored.unreadable.map((name) => `the files of ${name}: no key could be read from them`),
      ...(backup.problem === undefined ? [] : [backup.problem]),
    ],
    withoutWal: stored.withoutWal,
  })
  return { plan, steps, exclusion }
}

/** The check reads all files again, so it is limited to the sources that may be tied. */
async function markIntact(
  ctx: CommandContext,
  sources: readonly MemberSource[],
): Promise<MemberSource[]> {
  const marked: MemberSource[] = []
  for (const source of sources) {
    const mayTie = sources.some((it) => it !== source && it.appliedIndex === source.appliedIndex)
    marked.push(mayTie ? { ...source, isIntact: await isIntact(ctx, source) } : source)
  }
  return marked
}

async function isIntact(
  { files, random }: CommandContext,
  { path: dataDir, walDir }: MemberSource,
): Promise<boolean> {
  try {
    const member = await examineMember({ dataDir, walDir }, { files, random })
    return checkForDamage(member).every(({ result }) => result === 'ok')
  } catch (error) {
    // A salvage can read files that the examination rejects.
    if (error instanceof OperatingError) return false
    throw error
  }
}

/** Returns the working directory, unless a salvage would refuse it as a part of its source. */
export async function chooseOutputDir(
  { files }: CommandContext,
  { path: source, walDir = source, copies = [] }: Pick<CheckedPaths, 'path' | 'walDir' | 'copies'>,
): Promise<string> {
  const workDir = await files.realPath('.')
  for (const dir of [source, walDir, ...copies.map((copy) => copy.path)]) {
    const real = await files.realPath(dir).catch(() => absolutePath(dir))
    if (`${workDir}${path.sep}`.startsWith(real + path.sep)) return path.dirname(real)
  }
  return '.'
}

/** The default endpoint is not named by the operator, and may be that of another cluster. */
export const hasNamedCluster = ({ settings }: CommandContext): boolean =>
  settings.all.some(
    ({ flag, origin }) => ['endpoints', 'discoverySrv'].includes(flag.key) && origin !== 'default',
  )

/** A backup that cannot be read does not prevent a recovery from the other sources. */
async function readContextBackup(
  ctx: CommandContext,
  stored: ReadMembers,
): Promise<{ sources: BackupSource[]; problem?: string }> {
  const location = (ctx.settings.context ?? ctx.settings.guardContext)?.backupLocation
  if (location === undefined) return { sources: [] }
  try {
    const sources = await readBackupSources(location, stored, ctx)
    if (sources.length > 0) return { sources }
    return { sources, problem: `the backup ${location}: it has nothing to restore` }
  } catch (error) {
    const problem = `the backup ${location}: it cannot be read (${errorMessage(error)})`
    return { sources: [], problem }
  }
}

const isNamed = ({ id, name, peerUrls }: MemberRecord, text: string): boolean =>
  [name, hexId(id), ...peerUrls].includes(text)

/** Files without a WAL do not name their member, but the operator names only the others. */
function findOnlyUnnamed(members: readonly MemberRecord[], names: readonly string[]) {
  const unnamed = members.filter((member) => !names.some((name) => isNamed(member, name)))
  return unnamed.length === 1 ? unnamed[0] : undefined
}

function checkNames(names: readonly string[], members: readonly MemberRecord[]): void {
  const unknown = names.find((name) => !members.some((member) => isNamed(member, name)))
  if (unknown === undefined || members.length === 0) return
  const labels = new Set(members.map(labelOf))
  throw new UsageError(`the cluster has no member ${unknown}; it has ${[...labels].join(', ')}`)
}
