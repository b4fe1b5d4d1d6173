// This module defines the Prometheus metrics of `backup follow`. The values come from the agent's
// `BackupMonitor`, so a scrape reads no files.

import { lastSegment } from '../../../data/backup/chain/chain.js'
import type { BackupStatus } from '../../../data/backup/maintenance/status.js'
import { formatGauges, type Gauge } from '../../runtime/agents/metrics-server.js'

const toSeconds = (time: number | undefined): number | undefined => time && time / 1000

const metrics: readonly Gauge<BackupStatus>[] = [
  {
    name: 'reached_timestamp_seconds',
    help: 'The time up to which the backup is complete; 0 if its newest revision is unrestorable.',
    value: ({ reachedSample, failure }) => (failure ? 0 : toSeconds(reachedSample?.time)),
  },
  {
    name: 'upload_interval_seconds',
    help: 'The interval between uploads to a bucket. It is 0 for a folder.',
    value: ({ chain }) => toSeconds(lastSegment(chain)?.header.uploadIntervalMs ?? 0),
  },
  {
    name: 'restorable',
    help: 'Whether the newest state can be restored.',
    value: ({ failure }) => (failure ? 0 : 1),
  },
  { name: 'revision', help: 'The last revision on disk.', value: ({ revision }) => revision },
  {
    name: 'behind_revisions',
    help: 'How many revisions the backup lagged behind the cluster at the last poll.',
    value: ({ lagRevisions }) => lagRevisions,
  },
  {
    name: 'snapshot_timestamp_seconds',
    help: 'When the last snapshot was taken.',
    value: ({ snapshots }) => toSeconds(snapshots.at(-1)?.time),
  },
  {
    name: 'verified_timestamp_seconds',
    help: 'When the backup was last compared with the cluster.',
    value: ({ verification }) => toSeconds(verification?.time),
  },
  {
    name: 'gaps',
    help: 'The number of ranges of lost revisions.',
    value: ({ gaps }) => gaps.length,
  },
  {
    name: 'problems',
    help: 'The number of problems found in the backup files, plus 1 if the cluster started empty.',
    value: ({ problems }) => problems.length,
  },
  {
    name: 'size_bytes',
    help: 'The total size of the backup files.',
    value: ({ sizeBytes }) => sizeBytes,
  },
]

/** Formats a backup's status in the Prometheus text format. */
export const formatMetrics = (status: BackupStatus | undefined): string =>
  formatGauges('tsctl_backup_', metrics, status)
