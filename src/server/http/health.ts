// This module implements the HTTP health endpoints. /health is the older one; it returns JSON with
// a plain-text content type, as etcd does. /livez (should the member be restarted?) and /readyz
// (can it serve requests?) each run a list of named checks.

import { errorMessage } from '../../platform/error-message.js'
import { GeneralError } from '../../platform/operating-error.js'
import { AlarmType } from '../../protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { isMemoryFull } from '../quota.js'
import type { ServiceDeps } from '../rpc/service-deps.js'
import { type Reply, textContentType, textError } from './reply.js'

/** Builds the response for /health. */
export async function buildHealthReply(deps: ServiceDeps, query: URLSearchParams): Promise<Reply> {
  const reason = await unhealthyReason(deps, query)
  if (reason === '')
    return { status: 200, type: textContentType, body: '{"health":"true","reason":""}' }
  return textError(503, `{"health":"false","reason":${JSON.stringify(reason)}}`)
}

/**
 * Returns the reason why the member is unhealthy, using etcd's text where there is one, or '' if it
 * is healthy.
 */
async function unhealthyReason(deps: ServiceDeps, query: URLSearchParams): Promise<string> {
  if (deps.node.isFenced) return 'DATA DIRECTORY LOST'
  const excluded = query.getAll('exclude')
  const isNoSpaceExcluded = excluded.includes('NOSPACE')
  if (deps.isDiskFull() && !isNoSpaceExcluded) return 'DISK FULL'
  if (isMemoryFull(deps) && !isNoSpaceExcluded) return 'MEMORY FULL'
  for (const name of ['NOSPACE', 'CORRUPT'] as const) {
    if (deps.alarms.isActive(AlarmType[name]) && !excluded.includes(name)) return `ALARM ${name}`
  }
  if (query.get('serializable') === 'true') return ''
  if (deps.node.leader === 0n) return 'RAFT NO LEADER'
  try {
    await deps.node.linearizable()
    return ''
  } catch (error) {
    return `RANGE ERROR:${errorMessage(error)}`
  }
}

/** A health check, which throws an error with the reason if it fails. */
type Check = (deps: ServiceDeps) => Promise<void> | void

const checks = {
  serializable_read: ({ node, store }) => {
    if (node.isFenced) throw new EtcdError('dataDirLost')
    store.get(Buffer.from([0]))
  },
  linearizable_read: ({ node }) => node.linearizable(),
  data_corruption: ({ alarms }) => {
    if (alarms.isActive(AlarmType.CORRUPT)) throw new GeneralError('alarm activated: CORRUPT')
  },
  non_learner: ({ isLearner }) => {
    if (isLearner()) throw new GeneralError('not supported for learner')
  },
} satisfies Record<string, Check>

type CheckName = keyof typeof checks

const probes: Readonly<Record<string, readonly CheckName[]>> = {
  livez: ['serializable_read'],
  readyz: ['data_corruption', 'serializable_read', 'linearizable_read', 'non_learner'],
}

export const isProbePath = (pathname: string): boolean => /^\/(livez|readyz)(\/|$)/.test(pathname)

/** Records the latest result of a /livez or /readyz check in the metrics. */
export type RecordCheckResult = (check: { type: string; name: string; isGood: boolean }) => void

/**
 * Builds the response for /livez, /readyz or a single check below them. Returns undefined if the
 * check does not exist.
 */
export async function buildProbeReply(
  deps: ServiceDeps,
  { pathname, searchParams }: URL,
  recordResult: RecordCheckResult,
): Promise<Reply | undefined> {
  const [, type = '', requestedCheck] = pathname.split('/')
  const probeChecks = probes[type] ?? []
  const excluded = new Set(searchParams.getAll('exclude'))
  const names = requestedCheck ? probeChecks.filter((name) => name === requestedCheck) : probeChecks
  if (names.length === 0) return undefined
  const lines: string[] = []
  let isGood = true
  for (const name of requestedCheck
    ? names
    : names.filter((checkName) => !excluded.has(checkName))) {
    const failure = await runCheck(checks[name], deps)
    recordResult({ type, name, isGood: failure === undefined })
    isGood &&= failure === undefined
    lines.push(failure === undefined ? `[+]${name} ok\n` : `[-]${name} failed: ${failure}\n`)
  }
  const details = !isGood || searchParams.has('verbose') ? lines.join('') : ''
  const body = isGood ? `${details}ok\n` : details
  return { status: isGood ? 200 : 503, type: textContentType, isNosniff: true, body }
}

async function runCheck(check: Check, deps: ServiceDeps): Promise<string | undefined> {
  try {
    await check(deps)
    return undefined
  } catch (error) {
    return errorMessage(error)
  }
}
