// This module serves the Prometheus metrics of `backup follow`. The values come from the agent's
// `BackupMonitor`, so a scrape reads no files.

import { createServer, type Server } from 'node:http'
import { lastSegment } from '../../../data/backup/chain/chain.js'
import type { BackupStatus } from '../../../data/backup/maintenance/status.js'
import { ExitCode } from '../../../platform/exit-codes.js'
import { CommandError, UsageError } from '../../framework/command.js'

interface Metric {
  name: string
  help: string
  value(status: BackupStatus): number | undefined
}

const toSeconds = (time: number | undefined): number | undefined => time && time / 1000

const metrics: readonly Metric[] = [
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
    help: 'The number of problems found in the backup files.',
    value: ({ problems }) => problems.length,
  },
  {
    name: 'size_bytes',
    help: 'The total size of the backup files.',
    value: ({ sizeBytes }) => sizeBytes,
  },
]

/** Formats a backup's status in the Prometheus text format. */
export function formatMetrics(status: BackupStatus | undefined): string {
  const lines = metrics.flatMap(({ name, help, value }) => {
    const metricValue = status && value(status)
    const fullName = `tsctl_backup_${name}`
    return metricValue === undefined
      ? []
      : [`# HELP ${fullName} ${help}`, `# TYPE ${fullName} gauge`, `${fullName} ${metricValue}`]
  })
  return `${lines.join('\n')}\n`
}

/** Parses the `HOST:PORT` value of --metrics. */
export function parseMetricsAddress(text: string): { host: string; port: number } {
  const [, host = '', port] = /^\[?([^\]]*?)\]?:(\d+)$/.exec(text) ?? []
  if (port === undefined || host === '' || Number(port) > 65_535) {
    throw new UsageError(`--metrics takes HOST:PORT, such as 127.0.0.1:9379, not ${text}`)
  }
  return { host, port: Number(port) }
}

export async function serveMetrics(
  getStatus: () => BackupStatus | undefined,
  { host, port }: { host: string; port: number },
): Promise<Server> {
  const server = createServer((request, response) => {
    const isMetricsRequest = request.method === 'GET' && request.url === '/metrics'
    response.statusCode = isMetricsRequest ? 200 : 404
    response.setHeader('Content-Type', 'text/plain; version=0.0.4')
    response.end(isMetricsRequest ? formatMetrics(getStatus()) : '')
  })
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject).listen(port, host, resolve)
  }).catch((error) => {
    const message = `--metrics ${host}:${port}: ${error.message}`
    throw new CommandError(message, { exitCode: ExitCode.failure, cause: error })
  })
  return server
}
