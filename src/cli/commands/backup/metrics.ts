// This module serves the Prometheus metrics of `backup follow`. The backup's current position comes
// from the running backup agent. The other values are read from the backup's files, as in `backup
// status`. They are read again every hour, because other processes verify and prune those files.
import { createServer, type Server } from 'node:http'
import type { BackupProgress } from '../../../data/backup/journal.js'
import { type BackupStatus, readBackupStatus } from '../../../data/backup/status.js'
import type { Store } from '../../../data/backup/store.js'
import type { Clock } from '../../../platform/clock.js'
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
    help: 'Up to this time the backup has everything.',
    value: ({ reachedSample }) => toSeconds(reachedSample?.time),
  },
  { name: 'revision', help: 'The last revision on disk.', value: ({ revision }) => revision },
  {
    name: 'behind_revisions',
    help: 'Revisions that the cluster was ahead when it was asked last.',
    value: ({ lagRevisions }) => lagRevisions,
  },
  {
    name: 'snapshot_timestamp_seconds',
    help: 'When the last snapshot was taken.',
    value: ({ snapshots }) => toSeconds(snapshots.at(-1)?.time),
  },
  {
    name: 'verified_timestamp_seconds',
    help: 'When the backup was compared with the cluster.',
    value: ({ verification }) => toSeconds(verification?.time),
  },
  { name: 'gaps', help: 'Spans of lost revisions.', value: ({ gaps }) => gaps.length },
  { name: 'problems', help: 'Damage that was found.', value: ({ problems }) => problems.length },
  { name: 'size_bytes', help: 'All files together.', value: ({ sizeBytes }) => sizeBytes },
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

const hourMs = 60 * 60 * 1000

type StatusProvider = () => Promise<BackupStatus | undefined>

/**
 * Returns a function that combines the agent's live position with the status read from the files,
 * which is cached for an hour and refreshed in the background.
 */
export function createStatusProvider(
  store: Store,
  { clock, getPosition }: { clock: Pick<Clock, 'wall'>; getPosition(): BackupProgress | undefined },
): StatusProvider {
  let cachedStatus: BackupStatus | undefined
  let cachedAt = { time: 0, runAfter: -1 }
  return async () => {
    const position = getPosition()
    const { runAfterRevision = -1 } = position ?? {}
    // A run is a sequence of consecutive revisions in the backup, and `runAfterRevision` is the
    // revision just before the current run. When the agent starts a new run, the backup may have
    // gained a gap, so the status is reloaded then too.
    const isStale = clock.wall() - cachedAt.time >= hourMs || runAfterRevision !== cachedAt.runAfter
    if (cachedStatus === undefined || isStale) {
      cachedAt = { time: clock.wall(), runAfter: runAfterRevision }
      const refresh = readBackupStatus(store).then((status) => {
        cachedStatus = status
      })
      if (cachedStatus === undefined) await refresh
      else refresh.catch(() => {})
    }
    if (cachedStatus === undefined || position === undefined) return cachedStatus
    const { lastRevision: revision, reachedSample, sample, snapshot } = position
    const behind = Math.max(0, (sample?.revision ?? 0) - revision)
    return {
      ...cachedStatus,
      revision,
      reachedSample,
      lagRevisions: behind,
      ...(snapshot && { snapshots: [snapshot] }),
    }
  }
}

export async function serveMetrics(
  getStatus: StatusProvider,
  { host, port }: { host: string; port: number },
): Promise<Server> {
  const server = createServer(async (request, response) => {
    const isMetricsRequest = request.method === 'GET' && request.url === '/metrics'
    const text = isMetricsRequest ? await getStatus().then(formatMetrics, () => undefined) : ''
    response.statusCode = !isMetricsRequest ? 404 : text === undefined ? 500 : 200
    response.setHeader('Content-Type', 'text/plain; version=0.0.4')
    response.end(text)
  })
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject).listen(port, host, resolve)
  }).catch((error) => {
    const message = `--metrics ${host}:${port}: ${error.message}`
    throw new CommandError(message, { exitCode: 1, cause: error })
  })
  return server
}
