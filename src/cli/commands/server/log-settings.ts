// log-settings.ts: what a server logs, where to, and in which form. Files may be rotated, as etcd
// does with the settings of its library (lumberjack): the texts of errors are etcd's.

import type { LogFormat, LogLevel } from '../../../platform/log.js'
import type { Rotation } from '../../../platform/log-file.js'
import { UsageError } from '../../framework/context.js'
import type { LogSettings } from './setting.js'

export interface LogPlan {
  level: LogLevel
  format: LogFormat
  isToStdout: boolean
  isToStderr: boolean
  files: readonly string[]
  /** Undefined: files grow. */
  rotation: Rotation | undefined
}

/** Under systemd what goes to standard error goes to the journal. */
const namesOfStderr: readonly string[] = ['default', 'stderr', 'systemd/journal']

/** @throws UsageError */
export function logPlan({ level, format, outputs, isRotated, rotation }: LogSettings): LogPlan {
  if (outputs.length > 1 && outputs.includes('default')) {
    throw new UsageError('multi logoutput for "default" is not supported yet', 1)
  }
  const files = outputs.filter((each) => each !== 'stdout' && !namesOfStderr.includes(each))
  if (isRotated && files.length !== 1) {
    const when = 'when --log-rotate-config-json is defined'
    throw new UsageError(`--log-outputs requires a single file path ${when}`, 1)
  }
  // As for etcd: who names it wants no log at all.
  const isSilent = files.includes('/dev/null')
  return {
    ...{ level, format },
    isToStdout: !isSilent && outputs.includes('stdout'),
    isToStderr: !isSilent && outputs.some((each) => namesOfStderr.includes(each)),
    files: isSilent ? [] : files,
    rotation: isRotated ? readRotation(rotation) : undefined,
  }
}

const megabyte = 1024 * 1024
const dayMs = 24 * 60 * 60 * 1000

/** @throws UsageError */
function readRotation(text: string): Rotation {
  const given = parsed(text)
  // Go takes keys in any case.
  const fields = new Map(Object.entries(given).map(([name, value]) => [name.toLowerCase(), value]))
  const count = (name: string): number => {
    const value = fields.get(name) ?? 0
    if (Number.isSafeInteger(value) && Number(value) >= 0) return Number(value)
    throw invalid(`${name} must be a whole number`)
  }
  const isOn = (name: string): boolean => {
    const value = fields.get(name) ?? false
    if (typeof value === 'boolean') return value
    throw invalid(`${name} must be true or false`)
  }
  return {
    sizeMaxBytes: (count('maxsize') || 100) * megabyte,
    ageMaxMs: count('maxage') * dayMs,
    backupsMax: count('maxbackups'),
    isLocalTime: isOn('localtime'),
    isCompressed: isOn('compress'),
  }
}

function parsed(text: string): object {
  let value: unknown
  try {
    value = JSON.parse(text === '' ? '{}' : text)
  } catch (error) {
    const { message } = error as Error
    throw new UsageError(`improperly formatted log rotation config: ${message}`, 1)
  }
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) return value
  throw invalid('not an object')
}

const invalid = (problem: string): UsageError =>
  new UsageError(`invalid log rotation config: ${problem}`, 1)
