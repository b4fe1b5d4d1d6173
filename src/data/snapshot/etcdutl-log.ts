// This module provides the log that the CLI writes when it is invoked as etcdutl. etcdutl reports
// what it did only in its log, so scripts search standard error for those lines. Under any other
// name, the CLI prints messages for an interactive user instead.

import { createLineLog, type Log } from '../../platform/log.js'
import type { Clock } from '../../platform/time/clock.js'

interface EtcdutlLogDeps {
  readonly program: string
  readonly clock: Clock
  /** Writes to standard error. */
  writeStderr(text: string): void
}

/** Returns the log, or undefined unless the program was invoked as etcdutl. */
export function createEtcdutlLog(deps: EtcdutlLogDeps): Log | undefined {
  if (deps.program !== 'etcdutl') return undefined
  return createLineLog('info', (line) => deps.writeStderr(line), deps.clock.wall, 'console')
}
