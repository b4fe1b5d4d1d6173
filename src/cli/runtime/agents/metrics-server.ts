// This module implements --metrics for an agent: it serves gauges in the Prometheus text format.

import { createServer, type Server } from 'node:http'
import { CommandError, UsageError } from '../../command.js'

export interface Gauge<Status> {
  name: string
  help: string
  value(status: Status): number | undefined
}

/** Formats the gauges that have a value. Each name gets `namePrefix`. */
export function formatGauges<Status>(
  namePrefix: string,
  gauges: readonly Gauge<Status>[],
  status: Status | undefined,
): string {
  const lines = gauges.flatMap(({ name, help, value }) => {
    const metricValue = status && value(status)
    const fullName = namePrefix + name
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
  format: () => string,
  { host, port }: { host: string; port: number },
): Promise<Server> {
  const server = createServer((request, response) => {
    const isMetricsRequest = request.method === 'GET' && request.url?.split('?')[0] === '/metrics'
    response.statusCode = isMetricsRequest ? 200 : 404
    response.setHeader('Content-Type', 'text/plain; version=0.0.4')
    response.end(isMetricsRequest ? format() : '')
  })
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject).listen(port, host, resolve)
  }).catch((error) => {
    const message = `--metrics ${host}:${port}: ${error.message}`
    throw new CommandError(message, { cause: error })
  })
  return server
}
