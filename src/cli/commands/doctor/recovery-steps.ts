// This module words a `RecoveryPlan` as numbered steps. Each command stands on an indented line of
// its own. The files that the steps create are named by the time, so that a later recovery can
// neither overwrite nor use those of an earlier one.
import path from 'node:path'
import { formatLocalTime } from '../../../data/keyspace/sources/time-spec.js'
import {
  type Doubt,
  isRunning,
  type RecoveryPlan,
  type RecoverySituation,
} from '../../../data/recovery/plan.js'
import type { QueriedCluster } from '../../../data/recovery/query-members.js'
import type { BackupSource, RankedSource, RecoverySource } from '../../../data/recovery/sources.js'
import { isExact } from '../../../data/salvage/report.js'
import { absolutePath } from '../../../platform/files/absolute-path.js'
import { isBucketPath } from '../../../platform/files/url-scheme.js'
import { formatCount } from '../../../platform/plural.js'
import { formatTimestamp } from '../../../platform/time/file-timestamp.js'
import { hexId } from '../../../protocol/etcd/ids.js'
import type { MemberRecord } from '../../../storage/schema.js'
import { displayText } from '../../output/text/display-text.js'
import type { ClusterSettings } from '../../runtime/suggested/cluster-args.js'
import {
  formatSuggestedCommand,
  type SuggestedArg,
} from '../../runtime/suggested/suggested-command.js'
import { dirArgs, formatRestores, hasSeparateWal } from '../snapshot/restore-steps.js'
import { formatRanges } from '../snapshot/revision-ranges.js'
import type { CheckedPaths } from './checked-paths.js'
import { formatCommandAtMembers } from './other-members.js'

interface PlanFacts extends Pick<QueriedCluster, 'hasGivenEndpoint' | 'hasLiveEndpoint'> {
  readonly ctx: ClusterSettings
  readonly paths: CheckedPaths
  readonly situation: RecoverySituation
  /** Where the snapshot is saved. */
  readonly outputDir: string
  /** Lines about the sources that could not be used. */
  readonly problems: readonly string[]
  /** The names of the other members whose WAL is lost. */
  readonly withoutWal: readonly string[]
}

type PlanOf<Kind> = Extract<RecoveryPlan, { kind: Kind }>

export function formatPlan(plan: RecoveryPlan, facts: PlanFacts): string {
  switch (plan.kind) {
    case 'replaceMember':
      return formatReplacement(plan, facts).join('\n')
    case 'queryAgain':
      return formatQuery(plan, facts).join('\n')
    case 'collectMembers':
      return formatCollection(plan, facts).join('\n')
    case 'restoreCluster':
      return formatRestore(plan, facts).join('\n')
  }
}

const runningOf = ({ situation }: PlanFacts): MemberRecord[] =>
  situation.members.filter(isRunning).map(({ record }) => record)

function formatReplacement(plan: PlanOf<'replaceMember'>, facts: PlanFacts): string[] {
  const { member, isVerified } = plan
  const running = runningOf(facts)
  return [
    `the cluster runs on ${listMembers(running)}${isVerified ? ', so no write is lost' : ''}`,
    member?.name === '' && member.peerUrls.length > 0
      ? 'this member has not started since it was added; start it as printed then, or add it again:'
      : `replace this member${member ? '' : ', with NAME set to its name'}; ` +
        'the command keeps its old files, and prints how to start it:',
    `  ${formatAtRunning(replaceArgs(member, facts.paths), facts)}`,
  ]
}

/** Returns the arguments with which the member in `paths` joins its cluster again, empty. */
export const replaceArgs = (
  member: MemberRecord | undefined,
  { path: dataDir, walDir }: CheckedPaths,
): SuggestedArg[] => [
  ...['member', 'replace', member ? hexId(member.id) : { variable: 'NAME' }],
  ...dirArgs(absolutePath(dataDir), walDir && absolutePath(walDir)),
]

function formatQuery({ problem }: PlanOf<'queryAgain'>, facts: PlanFacts): string[] {
  const running = runningOf(facts)
  return [
    `${listMembers(running)} respond, but their keys could not be read (${problem})`,
    'correct or add --user, or --cacert, --cert and --key, if that is the cause, and then run:',
    `  ${formatAtRunning(doctorArgs(facts.paths), facts)}`,
  ]
}

export const doctorArgs = ({
  path: dataDir,
  walDir,
  copies = [],
  lost = [],
}: CheckedPaths): string[] => [
  ...['doctor', '--from', absolutePath(dataDir)],
  ...(walDir === undefined ? [] : ['--wal-dir', absolutePath(walDir)]),
  ...copies.flatMap((copy) => ['--member-dir', `${copy.name}=${copy.path}`]),
  ...lost.flatMap((name) => ['--lost', name]),
]

const describeDoubt = (doubt: Doubt): string =>
  doubt.kind === 'missing'
    ? 'may lack writes that this member has, because it was restored, or has lost data'
    : `lacks or has created again ${doubt.count} of this member's newest keys, such as ` +
      `${displayText(doubt.key)}; either clients have deleted them, or the cluster has lost data`

/** Only the operator can know which of two histories is the right one. */
function formatDoubt(doubt: Doubt | undefined, facts: PlanFacts): string[] {
  if (doubt === undefined) return []
  const running = runningOf(facts)
  return [
    `the cluster runs on ${listMembers(running)}, but ${describeDoubt(doubt)}`,
    'if the running cluster has the right keys, replace this member:',
    `  ${formatAtRunning(replaceArgs(facts.situation.local, facts.paths), facts)}`,
    'otherwise, follow these steps, which discard what the cluster has written since',
  ]
}

const hasNeverHadKey = ({ source }: RankedSource): boolean =>
  source.kind !== 'backup' && source.revision <= 1 && source.losses.revisions.length === 0

/** A restore from this member would only discard the keys of the running cluster. */
const formatUnusedMember = (facts: PlanFacts): string[] => [
  `the cluster runs on ${listMembers(runningOf(facts))}, and this member's files have no key`,
  'it may have been started without --initial-cluster-state=existing; replace it:',
  `  ${formatAtRunning(replaceArgs(facts.situation.local, facts.paths), facts)}`,
]

function formatCollection(plan: PlanOf<'collectMembers'>, facts: PlanFacts): string[] {
  const { others, missing, toStart, doubt } = plan
  const { paths, situation, ctx } = facts
  const { copies = [] } = paths
  const time = formatTimestamp(situation.nowMs)
  const added = missing.map((member) => {
    const name = labelOf(member)
    return { name, path: `${name.replace(/[^\w.-]/g, '_')}-${time}.etcd` }
  })
  const args = doctorArgs({ ...paths, copies: [...copies, ...added] })
  const hasCluster = facts.hasGivenEndpoint || ctx.settings.context !== undefined
  const alternatives = [
    others.some(({ state }) => state === 'separate') &&
      'if that cluster is the recovered one, add this member to it, empty, with `member add`',
    toStart.length > 0 && `start ${listMembers(toStart)} if you can, and run this command again`,
  ].filter((line) => typeof line === 'string')
  const noQuorum = `the other members have no quorum: ${others.map(describeState).join('; ')}`
  const condition = alternatives.length > 0 && doubt === undefined ? 'otherwise, ' : ''
  return [
    ...(doubt ? formatDoubt(doubt, facts) : [noQuorum, ...alternatives]),
    `${condition}all members must be restored from the one that has the most data; ` +
      'do this on one machine only:',
    ...numbered([
      [`stop etcd on ${listMembers(missing)}`],
      [
        'copy their data directories to this machine, under the names in the next command',
        ...(situation.local ? [] : ['leave out the --member-dir of the member on this machine']),
        ...(hasSeparateWal(paths) ? ['put the WAL of each into member/wal of its copy'] : []),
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
  separate: 'runs in another cluster',
  unknown: 'was not queried, because its URL is not known (add --endpoints)',
} as const

const describeState = ({ record, state }: RecoverySituation['members'][number]): string =>
  `${labelOf(record)} ${stateTexts[state]}`

function formatRestore(plan: PlanOf<'restoreCluster'>, facts: PlanFacts): string[] {
  const { sources, cluster, doubt } = plan
  const { ctx, paths, situation, outputDir, problems, withoutWal } = facts
  const [best] = sources
  if (doubt && best && problems.length === 0 && sources.every(hasNeverHadKey))
    return formatUnusedMember(facts)
  const target = path.join(outputDir, `recovery-${formatTimestamp(situation.nowMs)}.db`)
  const file = best ? target : { variable: 'SNAPSHOT' }
  const local = { id: situation.local?.id, path: paths.path, walDir: paths.walDir }
  const { members, leftOut } = cluster
  const isAlone = members?.length === 1 && members[0]?.id === local.id
  const all = members === undefined ? 'every member' : listMembers(members)
  const stopped = situation.members.filter(({ data }) => data !== 'lost').map((it) => it.record)
  const canCheck = facts.hasGivenEndpoint || members?.some((it) => it.clientUrls.length > 0)
  return [
    ...formatDoubt(doubt, facts),
    ...(situation.members.length === 0 ? unknownClusterLines : []),
    describeChoice(sources),
    ...[...sources.map(describeSource), ...problems].map((line) => `- ${line}`),
    ...numbered([
      [`stop etcd on ${members ? listMembers(stopped) : all}, so that it is not restarted`],
      best ? formatSave(best.source, target, ctx) : ['set SNAPSHOT to a snapshot of this cluster'],
      [
        isAlone
          ? 'restore it, which keeps the old files:'
          : 'copy the file to every member, and restore each from it, which keeps the old files',
        ...formatRestores({ file, cluster, local, withoutWal }, ctx),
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

const unknownClusterLines = [
  'these files do not name their cluster; if other members run, add their --endpoints',
  'if another member has its data directory, run this command on that one instead',
  'follow the steps below only if no member has any data',
]

function describeChoice(sources: readonly RankedSource[]): string {
  const [best] = sources
  if (best === undefined) return 'no key could be read, so the cluster needs an earlier snapshot'
  if (best.lostRevisions === undefined)
    return 'no key could be read from a member; restore the backup only if it is of this cluster:'
  const reason = sources.length > 1 ? ', which loses least' : ''
  return `restore the cluster from ${nameOf(best.source)}${reason}:`
}

function nameOf(source: RecoverySource): string {
  if (source.kind === 'backup') return `the backup ${source.name}`
  const { name } = source
  if (source.walOwner === undefined) return `the files of ${name}`
  return `the database of ${name} and the WAL of ${source.walOwner}`
}

function describeSource({ source, lostRevisions, lacksEntries }: RankedSource): string {
  const detail =
    source.kind === 'backup' ? formatLocalTime(source.timeMs) : formatCount(source.keyCount, 'key')
  const state = `${nameOf(source)}: revision ${source.revision}, ${detail}`
  if (source.kind === 'backup' && source.relation === 'otherHistory') {
    return (
      `${state}; it is another history, because the cluster was restored or has started again ` +
      `without its data; if it is the right one, save ${momentOf(source)} in step 2`
    )
  }
  if (lostRevisions === undefined) return `${state}; it is not known to be of this cluster`
  const losses = source.kind === 'member' ? source.losses : undefined
  const verb = losses?.revisions.length ? 'lacks or cannot verify' : 'lacks'
  const parts = [
    lostRevisions.length > 0 && `${verb} revisions ${formatRanges(lostRevisions)}`,
    losses?.revisions.at(-1)?.to === Number.POSITIVE_INFINITY && 'may lack later writes',
    lacksEntries && lostRevisions.length === 0 && 'may lack later changes of users and leases',
    losses?.auth && 'may lack users and roles',
    losses?.leases && 'may lack leases',
    losses?.v2Keys && 'lacks the keys of the v2 API',
  ].filter((part) => typeof part === 'string')
  return `${state}; it ${parts.join(', ') || 'has every write that was found'}`
}

const momentOf = ({ path: location, moment }: BackupSource): string => `${location}@${moment}`

function formatSave(source: RecoverySource, target: string, ctx: ClusterSettings): string[] {
  // Members that are restored from different files of one name would differ without an error.
  const save = ['snapshot', 'save', target, '--if-absent', '--from']
  if (source.kind === 'backup') {
    const args = [...save, momentOf(source)]
    const settings = isBucketPath(source.path) ? ctx : undefined
    return ['save that state to a file:', `  ${formatSuggestedCommand(args, settings)}`]
  }
  const args = [
    ...[...save, absolutePath(source.path)],
    ...(source.walDir && hasSeparateWal(source) ? ['--wal-dir', absolutePath(source.walDir)] : []),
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
  return hasGivenEndpoint
    ? formatSuggestedCommand(args, ctx)
    : formatCommandAtMembers(args, members, ctx)
}

/** The operator's endpoints may name only the member that has failed. */
const formatAtRunning = (args: readonly SuggestedArg[], facts: PlanFacts): string =>
  formatAt(runningOf(facts), args, { ...facts, hasGivenEndpoint: facts.hasLiveEndpoint })

/** Numbers the steps, and indents the lines after the first of each. */
const numbered = (steps: readonly (readonly string[])[]): string[] =>
  steps.flatMap(([first, ...rest], index) => [
    `${index + 1}. ${first}`,
    ...rest.map((line) => `   ${line}`),
  ])

export const labelOf = ({ id, name }: MemberRecord): string => name || hexId(id)

function listMembers(members: readonly MemberRecord[]): string {
  const labels = members.map(labelOf)
  return [labels.slice(0, -1).join(', '), labels.at(-1)].filter(Boolean).join(' and ')
}
