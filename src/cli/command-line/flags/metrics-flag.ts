// This module declares --metrics-endpoints for the commands that read the members' metrics.

import { listWithoutUserInfo } from '../../../platform/user-info.js'
import { parseCsvList, ValueError } from '../arguments/flag-values.js'

export const metricsEndpointsFlag = [
  '--metrics-endpoints <urls>',
  "where the members serve /metrics, if not on their client URLs (etcd's --listen-metrics-urls)",
  parseEndpointList,
] as const

function parseEndpointList(text: string): readonly string[] {
  const endpoints = parseCsvList(listWithoutUserInfo(text)).map((endpoint) => endpoint.trim())
  if (endpoints.length > 0 && !endpoints.includes('')) return endpoints
  throw new ValueError('must be a comma-separated list of URLs, such as http://10.0.0.7:2381')
}
