// This module words a `RecoveryPlan` as numbered steps. Each command stands on an indented line of
// its own. The files that the steps create are named by the time, so that a later recovery can
// neither overwrite nor use those of an earlier one.
import path from 'node:path'
import { formatLocalTime } from '../../../data/keyspace/sources/time-spec.js'
import type { RecoveryPlan, RecoverySituation } from '../../../data/recovery/plan.js'
import type { RankedSource, RecoverySource } from '../../../data/recovery/sources.js'
import { isExact } from '../../../data/salvage/report.js'
import { formatCount } from '../../../platform/plural.js'
import type { MemberRecord } from '../../../storage/schema.js'
import {
  type ClusterSettings,
  formatSuggestedCommand,
  type SuggestedArg,
} from '../../framework/hints/suggested-command.js'
import { dirArgs, formatRestores } from '../snapshot/restore-steps.js'
import { formatRanges } from '../snapshot/revision-ranges.js'
import type { CheckedPaths } from './checked-paths.js'

interface PlanFacts {
  readonly ctx: ClusterSettings
  readonly paths: CheckedPaths
  readonly situation: RecoverySituation
  /** Whether the endpoints of `ctx` lead to this cluster. */
  readonly hasGivenEndpoint: boolean
  /** Where the snapshot is saved. */
  readonly outputDir: string
  readonly backupProblem: string | undefined
}

type PlanOf<Kind> = Extract<RecoveryPlan, { kind: Kind }>

export function formatPlan(plan: RecoveryPlan, facts: PlanFacts): string {
  switch (plan.kind) {
    case 'replaceMember':
      return formatReplacement(plan, facts).join('\n')
    case 'collectMembers':
      return formatCollection(plan, facts).join('\n')
    case 'restoreCluster':
      return formatRestore(plan, facts).join('\n')
  }
}

function formatReplacement({ member }: PlanOf<'replaceMember'>, facts: PlanFacts): string[] {
  const running = facts.situation.members
    .filter(({ state }) => state === 'serving' || state === 'running')
    .map(({ record }) => record)
  return [
    `the cluster runs on ${listMembers(running)}, so no write is lost`,
    `replace this member${member ? '' : ', with NAME set to its name'}; ` +
      'the command keeps its old files, and prints how to start it:',
    `  ${formatAt(running, replaceArgs(member, facts.paths), facts)}`,
  ]
}

/** Returns the arguments with which the member in `paths` joins its cluster again, empty. */
export const replaceArgs = (
  member: MemberRecord | undefined,
  { path: dataDir, walDir }: CheckedPaths,
): SuggestedArg[] => [
  ...['member', 'replace', member?.id.toString(16) ?? { variable: 'NAME' }],
  ...dirArgs(path.resolve(dataDir), walDir && path.resolve(walDir)),
]

function formatCollection(plan: PlanOf<'collectMembers'>, facts: PlanFacts): string[] {
  const { others, missing, toStart, behind } = plan
  const { paths, situation, ctx } = facts
  const { walDir, copies = [], lost = [] } = paths
  const added = missing.map((member) => {
    const name = labelOf(member)
    return { name, path: `${name.replace(/[^\w.-]/g, '_')}-${stampOf(situation)}.etcd` }
  })
  const args = [
    ...['doctor', '--from', path.resolve(paths.path)],
    ...(walDir === undefined ? [] : ['--wal-dir', path.resolve(walDir)]),
    ...[...copies, ...added].flatMap((copy) => ['--member-dir', `${copy.name}=${copy.path}`]),
    ...lost.flatMap((name) => ['--lost', name]),
  ]
  const hasCluster = facts.hasGivenEndpoint || ctx.settings.context !== undefined
  const running = others.filter(({ state }) => state !== 'stopped').map(({ record }) => record)
  const situationLines = behind
    ? [
        `the cluster runs at revision ${behind.revision}, but this member had reached revision ` +
          `${behind.sourceRevision}, so the others were restored or started without their data`,
        'if their data is the right one, replace this member:',
        `  ${formatAt(running, replaceArgs(situation.local, paths), facts)}`,
      ]
    : [
        `the other members have no quorum: ${others.map(describeState).join('; ')}`,
        ...(toStart.length === 0
          ? []
          : [`start ${listMembers(toStart)} if you can, and run this command again`]),
      ]
  const isConditional = behind !== undefined || toStart.length > 0
  return [
    ...situationLines,
    `${isConditional ? 'otherwise, ' : ''}all members must be restored from the one that has ` +
      'the most data; do this on one machine only:',
    ...numbered([
      [`stop etcd on ${listMembers(missing)}`],
      [
        'copy their data directories to this machine, under the names in the next command',
        ...(walDir === undefined ? [] : ['put the WAL of each into member/wal of its copy']),
        'for a member that has lost its files, create an empty directory',
        'for a machine that will not return, write --lost NAME instead of its --member-dir',
      ],
      [
        'compare them, which prints the remaining steps:',
        `  ${formatSuggestedCommand(args, hasCluster ? ctx : undefined)}`,
      ],
    ]),
  ]
}

const stateTexts = {
  stopped: 'does not respond',
  running: 'responds',
  serving: 'responds',
  leaderless: 'has no leader',
  unknown: 'was not asked, because its URL is not known (add --endpoints)',
} as const

const describeState = ({ record, state }: RecoverySituation['members'][number]): string =>
  `${labelOf(record)} ${stateTexts[state]}`

function formatRestore({ sources, cluster }: PlanOf<'restoreCluster'>, facts: PlanFacts): string[] {
  const { ctx, paths, situation, outputDir, backupProblem } = facts
  const [best] = sources
  const target = path.join(outputDir, `recovery-${stampOf(situation)}.db`)
  const file = best ? target : { variable: 'SNAPSHOT' }
  const local = { id: situation.local?.id, path: paths.path, walDir: paths.walDir }
  const { members, leftOut } = cluster
  const isAlone = members?.length === 1 && members[0]?.id === local.id
  const all = members === undefined ? 'every member' : listMembers(members)
  const stopped = situation.members.filter(({ data }) => data !== 'lost').map((it) => it.record)
  const canCheck = facts.hasGivenEndpoint || members?.some((it) => it.clientUrls.length > 0)
  return [
    describeChoice(sources),
    ...[...sources.map(describeSource), ...(backupProblem ? [backupProblem] : [])].map(
      (line) => `- ${line}`,
    ),
    ...numbered([
      [`stop etcd on ${members ? listMembers(stopped) : all}, so that it is not restarted`],
      best ? formatSave(best.source, target, ctx) : ['set SNAPSHOT to a snapshot of this cluster'],
      [
        isAlone
          ? 'restore it, which keeps the old files:'
          : 'copy the file to every member, and restore each from it, which keeps the old files',
        ...formatRestores({ file, cluster, local }, ctx),
      ],
      [`start etcd on ${all}, with the usual flags`],
      ...(canCheck
        ? [['check the cluster:', `  ${formatAt(members ?? [], ['doctor'], facts)}`]]
        : []),
      ...(leftOut.length === 0
        ? []
        : [
            [
              `the new cluster does not have ${listMembers(leftOut)}; keep their old data from ` +
                'being started, and add new members with `member add`',
            ],
          ]),
    ]),
  ]
}

function describeChoice(sources: readonly RankedSource[]): string {
  const [best] = sources
  if (best === undefined) return 'no key could be read, so the cluster needs an earlier snapshot'
  if (best.lostRevisions === undefined)
    return 'no key could be read from a member; restore the backup only if it is of this cluster:'
  const reason = sources.length > 1 ? ', which loses least' : ''
  return `restore the cluster from ${nameOf(best.source)}${reason}:`
}

function nameOf(source: RecoverySource): string {
  if (source.kind === 'backup') return `the backup ${source.path}`
  const { name } = source
  if (source.walOwner === undefined) return `the files of ${name}`
  return `the database of ${name} and the WAL of ${source.walOwner}`
}

function describeSource({ source, lostRevisions }: RankedSource): string {
  const detail =
    source.kind === 'backup' ? formatLocalTime(source.timeMs) : formatCount(source.keyCount, 'key')
  const state = `${nameOf(source)}: revision ${source.revision}, ${detail}`
  if (lostRevisions === undefined) return `${state}; it is not known to be of this cluster`
  const losses = source.kind === 'member' ? source.losses : undefined
  const verb = losses?.revisions.length ? 'lacks or cannot verify' : 'lacks'
  const parts = [
    lostRevisions.length > 0 && `${verb} revisions ${formatRanges(lostRevisions)}`,
    losses?.revisions.at(-1)?.to === Number.POSITIVE_INFINITY && 'may lack later writes',
    losses?.auth && 'may lack users and roles',
    losses?.leases && 'may lack leases',
    losses?.v2Keys && 'lacks the keys of the v2 API',
  ].filter((part) => typeof part === 'string')
  return `${state}; it ${parts.join(', ') || 'has every write that was found'}`
}

function formatSave(source: RecoverySource, target: string, ctx: ClusterSettings): string[] {
  const save = ['snapshot', 'save', target, '--from']
  if (source.kind === 'backup') {
    const args = [...save, `${source.path}@${source.moment}`]
    const settings = /^s3:/i.test(source.path) ? ctx : undefined
    return ['save that state to a file:', `  ${formatSuggestedCommand(args, settings)}`]
  }
  const args = [
    ...[...save, path.resolve(source.path)],
    ...(source.walDir === undefined ? [] : ['--wal-dir', path.resolve(source.walDir)]),
    '--salvage',
    ...(source.uncommittedCount > 0 ? ['--include-uncommitted'] : []),
  ]
  const exit = isExact(source.losses) ? '' : '; the command repeats the losses, and exits with 7'
  return [`save that data to a file${exit}:`, `  ${formatSuggestedCommand(args)}`]
}

/** Formats a command for the operator's endpoints if they fit, and otherwise for `members`. */
function formatAt(
  members: readonly MemberRecord[],
  args: readonly SuggestedArg[],
  { ctx, hasGivenEndpoint }: PlanFacts,
): string {
  const endpoints = members.flatMap(({ clientUrls }) => clientUrls)
  return formatSuggestedCommand(args, ctx, hasGivenEndpoint ? undefined : { endpoints })
}

/** Numbers the steps, and indents the lines after the first of each. */
const numbered = (steps: readonly (readonly string[])[]): string[] =>
  steps.flatMap(([first, ...rest], index) => [
    `${index + 1}. ${first}`,
    ...rest.map((line) => `   ${line}`),
  ])

const stampOf = ({ nowMs }: RecoverySituation): string =>
  new Date(nowMs).toISOString().replace(/[-:]|\.\d+/g, '')

const labelOf = ({ id, name }: MemberRecord): string => name || id.toString(16)

function listMembers(members: readonly MemberRecord[]): string {
  const labels = members.map(labelOf)
  return [labels.slice(0, -1).join(', '), labels.at(-1)].filter(Boolean).join(' and ')
}
