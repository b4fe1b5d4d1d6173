// `Platform` bundles the effects that a member depends on (files, clock, randomness and log), so
// that tests can replace them.

import { type Files, systemFiles } from '../platform/files/files.js'
import {
  createLineLog,
  type Log,
  type LogFormat,
  type LogLevel,
  type ProcessLog,
} from '../platform/log.js'
import { type Random, systemRandom } from '../platform/random.js'
import { type Clock, systemClock } from '../platform/time/clock.js'

export interface Platform {
  files: Files
  clock: Clock
  random: Random
  log: Log
}

/**
 * Returns the platform of the real machine. Log lines at or above `level` are passed to `write`.
 */
export function createSystemPlatform(
  level: LogLevel,
  write: (line: string) => void,
  format: LogFormat = 'json',
): Platform & { log: ProcessLog } {
  const log = createLineLog(level, write, systemClock.wall, format)
  return { files: systemFiles, clock: systemClock, random: systemRandom, log }
}
