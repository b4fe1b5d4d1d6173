// This module formats the commands that restore every member of a cluster from one snapshot file.
import path from 'node:path'
import type { NewCluster } from '../../../data/recovery/plan.js'
import { type MemberFlags, memberFlagsOf } from '../../../data/recovery/replace/kept-members.js'
import { absolutePath } from '../../../platform/files/absolute-path.js'
import { isBucketPath } from '../../../platform/files/url-scheme.js'
import type { ClusterSettings } from '../../runtime/suggested/cluster-args.js'
import {
  formatSuggestedCommand,
  type SuggestedArg,
} from '../../runtime/suggested/suggested-command.js'

/** The member whose data directory is on this machine. */
export interface LocalMember {
  readonly id: bigint | undefined
  readonly path: string
  readonly walDir?: string | undefined
}

interface Restore {
  readonly file: SuggestedArg
  readonly cluster: NewCluster
  readonly local: LocalMember | undefined
  /** The names of the other members for which the operator has confirmed that the WAL is lost. */
  readonly withoutWal?: readonly string[]
}

/** Returns lines that say where each command runs, each followed by its indented command. */
export function formatRestores(restore: Restore, ctx: ClusterSettings): string[] {
  const { file, cluster, local, withoutWal = [] } = restore
  const { members, startRevision } = cluster
  const isInBucket = typeof file === 'string' && isBucketPath(file)
  const format = (source: SuggestedArg, args: readonly SuggestedArg[]): string => {
    const shared = ['--start-revision', `${startRevision}`]
    const all = ['snapshot', 'restore', source, '--replace', ...args, ...shared]
    // Only a bucket needs the settings of the running command.
    return `  ${formatSuggestedCommand(all, isInBucket ? ctx : undefined)}`
  }
  const copy = typeof file === 'string' && !isInBucket ? path.basename(file) : file
  const hasWalDir = local !== undefined && hasSeparateWal(local)
  const otherDirs = dirArgs(
    { variable: 'DATA_DIR' },
    hasWalDir ? { variable: 'WAL_DIR' } : undefined,
  )
  const variables = hasWalDir ? 'DATA_DIR and WAL_DIR' : 'DATA_DIR'
  if (members === undefined) {
    const args = [
      ...['--name', { variable: 'NAME' }, '--initial-cluster', { variable: 'CLUSTER' }],
      ...['--initial-advertise-peer-urls', { variable: 'PEER_URL' }],
    ]
    return [
      `on every member, with NAME, PEER_URL, CLUSTER and ${variables} set as in its etcd flags:`,
      format(copy, [...otherDirs, ...args]),
    ]
  }
  return members.flatMap((member) => {
    const args = memberArgs(memberFlagsOf(member, members))
    if (local === undefined || member.id !== local.id) {
      const where = `on ${member.name}, with ${variables} set as in its etcd flags:`
      const confirmsLoss = !hasWalDir && withoutWal.includes(member.name)
      const lostWal = ['--wal-dir', { variable: 'DATA_DIR', between: ['', '/member/wal'] }]
      return [where, format(copy, [...otherDirs, ...(confirmsLoss ? lostWal : []), ...args])]
    }
    const walDir = local.walDir && absolutePath(local.walDir)
    const command = format(file, [...dirArgs(absolutePath(local.path), walDir), ...args])
    return members.length === 1 ? [command] : [`on ${member.name}, this machine:`, command]
  })
}

/** A --wal-dir that names the default folder only confirms that the WAL is lost. */
export const hasSeparateWal = ({ path: dataDir, walDir }: Omit<LocalMember, 'id'>): boolean =>
  walDir !== undefined && absolutePath(walDir) !== absolutePath(dataDir, 'member', 'wal')

export const dirArgs = (
  dataDir: SuggestedArg,
  walDir: SuggestedArg | undefined,
): SuggestedArg[] => ['--data-dir', dataDir, ...(walDir === undefined ? [] : ['--wal-dir', walDir])]

export const memberArgs = (flags: MemberFlags): string[] => [
  ...['--name', flags.name, '--initial-cluster', flags.initialCluster],
  ...['--initial-advertise-peer-urls', flags.initialAdvertisePeerUrls],
]
