// This module formats the command that restores a failed member as a new one-member cluster.
import path from 'node:path'
import type { MemberRecord } from '../../../storage/schema.js'
import {
  type ClusterSettings,
  formatSuggestedCommand,
} from '../../framework/hints/suggested-command.js'

interface Restore {
  /** A snapshot or a backup. */
  readonly source: string
  /** The damaged data directory, beside which the new one is created. */
  readonly oldDataDir: string | undefined
  readonly oldWalDir: string | undefined
  readonly member: Pick<MemberRecord, 'name' | 'peerUrls'> | undefined
}

/** Clients may have seen revisions that the restored state lacks, so none is used again. */
const bumpArgs = ['--bump-revision', '1000000000', '--mark-compacted']

export function formatRestoreCommand(
  { source, oldDataDir, oldWalDir, member }: Restore,
  ctx: ClusterSettings,
): string {
  const dataDir = oldDataDir === undefined ? 'restored.etcd' : `${path.resolve(oldDataDir)}.new`
  const { name = '', peerUrls = [] } = member ?? {}
  const memberArgs =
    name === '' || peerUrls.length === 0
      ? []
      : [
          ...[
            '--name',
            name,
            '--initial-cluster',
            peerUrls.map((url) => `${name}=${url}`).join(','),
          ],
          ...['--initial-advertise-peer-urls', peerUrls.join(',')],
        ]
  // etcd would replay the old WAL on the restored database.
  const walArgs = oldWalDir === undefined ? [] : ['--wal-dir', `${path.resolve(oldWalDir)}.new`]
  const args = [
    'snapshot',
    'restore',
    source,
    '--data-dir',
    dataDir,
    ...walArgs,
    ...memberArgs,
    ...bumpArgs,
  ]
  // Only a bucket needs the settings of the running command.
  return formatSuggestedCommand(args, /^s3:/i.test(source) ? ctx : undefined)
}
