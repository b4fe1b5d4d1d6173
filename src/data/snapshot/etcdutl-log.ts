// tool-log.ts: the log of etcdutl. What it did stands there and nowhere else, so scripts search
// standard error for its lines. Under other names the tool speaks to a person instead.
import type { Clock } from '../../platform/clock.js'
import { type Log, lineLog } from '../../platform/log.js'

interface EtcdutlLogDeps {
  readonly program: string
  readonly clock: Clock
  /** To standard error. */
  warn(text: string): void
}

/** Undefined under other names than etcdutl. */
export function createEtcdutlLog(deps: EtcdutlLogDeps): Log | undefined {
  if (deps.program !== 'etcdutl') return undefined
  return lineLog('info', (line) => deps.warn(line), deps.clock.wall, 'console')
}
