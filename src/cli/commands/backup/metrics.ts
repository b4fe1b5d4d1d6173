// metrics.ts: how a backup is, for Prometheus. How far it reaches the follower knows. The rest is
// read from the files once an hour, as `backup status` does: others verify and prune them.
import { createServer, type Server } from 'node:http'
import type { Reach } from '../../../data/backup/journal.js'
import { type BackupStatus, backupStatus } from '../../../data/backup/status.js'
import type { Store } from '../../../data/backup/store.js'
import type { Clock } from '../../../platform/clock.js'
import { CommandError, UsageError } from '../../framework/context.js'

interface Metric {
  name: string
  help: string
  value(status: BackupStatus): number | undefined
}

const seconds = (time: number | undefined): number | undefined => time && time / 1000

const metrics: readonly Metric[] = [
  {
    name: 'reached_timestamp_seconds',
    help: 'Up to this time the backup has everything.',
    value: ({ reached }) => seconds(reached?.time),
  },
  { name: 'revision', help: 'The last revision on disk.', value: ({ revision }) => revision },
  {
    name: 'behind_revisions',
    help: 'Revisions that the cluster was ahead when it was asked last.',
    value: ({ behind }) => behind,
  },
  {
    name: 'snapshot_timestamp_seconds',
    help: 'When the last snapshot was taken.',
    value: ({ snapshots }) => seconds(snapshots.at(-1)?.time),
  },
  {
    name: 'verified_timestamp_seconds',
    help: 'When the backup was compared with the cluster.',
    value: ({ proof }) => seconds(proof?.time),
  },
  { name: 'gaps', help: 'Spans of lost revisions.', value: ({ gaps }) => gaps.length },
  { name: 'problems', help: 'Damage that was found.', value: ({ problems }) => problems.length },
  { name: 'size_bytes', help: 'All files together.', value: ({ sizeBytes }) => sizeBytes },
]

export function metricsText(status: BackupStatus | undefined): string {
  const lines = metrics.flatMap(({ name, help, value }) => {
    const found = status && value(status)
    const full = `tsctl_backup_${name}`
    return found === undefined
      ? []
      : [`# HELP ${full} ${help}`, `# TYPE ${full} gauge`, `${full} ${found}`]
  })
  return `${lines.join('\n')}\n`
}

/** `HOST:PORT`, as --metrics takes it. */
export function addressOf(text: string): { host: string; port: number } {
  const [, host = '', port] = /^\[?([^\]]*?)\]?:(\d+)$/.exec(text) ?? []
  if (port === undefined || host === '' || Number(port) > 65_535) {
    throw new UsageError(`--metrics takes HOST:PORT, such as 127.0.0.1:9379, not ${text}`)
  }
  return { host, port: Number(port) }
}

const hourMs = 60 * 60 * 1000

type Status = () => Promise<BackupStatus | undefined>

export function knownStatus(
  store: Store,
  { clock, reach: reachNow }: { clock: Pick<Clock, 'wall'>; reach(): Reach | undefined },
): Status {
  let read: BackupStatus | undefined
  let readAt = { time: 0, runAfter: -1 }
  return async () => {
    const reach = reachNow()
    const { runAfter = -1 } = reach ?? {}
    // A new run may follow a gap.
    const isOld = clock.wall() - readAt.time >= hourMs || runAfter !== readAt.runAfter
    if (read === undefined || isOld) {
      readAt = { time: clock.wall(), runAfter }
      const reading = backupStatus(store).then((status) => {
        read = status
      })
      if (read === undefined) await reading
      else reading.catch(() => {})
    }
    if (read === undefined || reach === undefined) return read
    const { last: revision, reached, heard, snapshot } = reach
    const behind = Math.max(0, (heard?.revision ?? 0) - revision)
    return { ...read, revision, reached, behind, ...(snapshot && { snapshots: [snapshot] }) }
  }
}

export async function serveMetrics(
  status: Status,
  { host, port }: { host: string; port: number },
): Promise<Server> {
  const server = createServer(async (request, response) => {
    const isAsked = request.method === 'GET' && request.url === '/metrics'
    const text = isAsked ? await status().then(metricsText, () => undefined) : ''
    response.statusCode = !isAsked ? 404 : text === undefined ? 500 : 200
    response.setHeader('Content-Type', 'text/plain; version=0.0.4')
    response.end(text)
  })
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject).listen(port, host, resolve)
  }).catch((error) => {
    const problem = `--metrics ${host}:${port}: ${error.message}`
    throw new CommandError(problem, { exitCode: 1, cause: error })
  })
  return server
}
