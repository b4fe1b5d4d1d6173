// This module turns the log flags of the server or an agent into a log level, a format and a set of
// outputs. Log rotation takes the same settings as etcd's rotation library (lumberjack), and the
// error messages are etcd's.

import type { LogFormat, LogLevel } from '../../../platform/log.js'
import type { LogRotation } from '../../../platform/log-file.js'
import { dayMs } from '../../../platform/time/durations.js'
import { UsageError } from '../../command.js'
import { ValueError, withKind } from '../../command-line/arguments/flag-values.js'

/** The values of the log flags. */
export interface LogSettings {
  level: LogLevel
  format: LogFormat
  outputs: readonly string[]
  isRotated: boolean
  /** The JSON of --log-rotation-config-json. */
  rotation: string
}

export interface LogConfig {
  level: LogLevel
  format: LogFormat
  isToStdout: boolean
  isToStderr: boolean
  files: readonly string[]
  /** The rotation settings, or undefined if log files grow without limit. */
  rotation: LogRotation | undefined
  /**
   * Whether the user chose a format or an output explicitly. If so, the log is not converted to the
   * short form on a terminal.
   */
  isExplicit: boolean
}

/** The output names that mean standard error. Under systemd, standard error goes to the journal. */
const stderrNames: readonly string[] = ['default', 'stderr', 'systemd/journal']

/**
 * Validates the log settings and resolves the outputs.
 * @throws UsageError
 */
export function resolveLogConfig(
  { level, format, outputs, isRotated, rotation }: LogSettings,
  { isExplicit = false } = {},
): LogConfig {
  if (outputs.length > 1 && outputs.includes('default')) {
    throw new UsageError('multi logoutput for "default" is not supported yet', 'failure')
  }
  const files = outputs.filter((output) => output !== 'stdout' && !stderrNames.includes(output))
  if (isRotated && files.length !== 1) {
    const condition = 'when --log-rotate-config-json is defined'
    throw new UsageError(`--log-outputs requires a single file path ${condition}`, 'failure')
  }
  // As in etcd, naming /dev/null disables all logging.
  const isSilent = files.includes('/dev/null')
  return {
    level,
    format,
    isExplicit,
    isToStdout: !isSilent && outputs.includes('stdout'),
    isToStderr: !isSilent && outputs.some((output) => stderrNames.includes(output)),
    files: isSilent ? [] : files,
    rotation: isRotated ? parseRotation(rotation) : undefined,
  }
}

const megabyte = 1024 * 1024

/**
 * Parses the JSON of --log-rotation-config-json.
 * @throws UsageError
 */
function parseRotation(text: string): LogRotation {
  const json = parseJsonObject(text)
  // Go matches JSON field names case-insensitively.
  const fields = new Map(Object.entries(json).map(([name, value]) => [name.toLowerCase(), value]))
  const integerField = (name: string): number => {
    const value = fields.get(name) ?? 0
    if (Number.isSafeInteger(value) && Number(value) >= 0) return Number(value)
    throw invalidRotationError(`${name} must be a whole number`)
  }
  const booleanField = (name: string): boolean => {
    const value = fields.get(name) ?? false
    if (typeof value === 'boolean') return value
    throw invalidRotationError(`${name} must be true or false`)
  }
  return {
    sizeMaxBytes: (integerField('maxsize') || 100) * megabyte,
    ageMaxMs: integerField('maxage') * dayMs,
    backupsMax: integerField('maxbackups'),
    isLocalTime: booleanField('localtime'),
    isCompressed: booleanField('compress'),
  }
}

function parseJsonObject(text: string): object {
  let value: unknown
  try {
    value = JSON.parse(text === '' ? '{}' : text)
  } catch (error) {
    const { message } = error as Error
    throw new UsageError(`improperly formatted log rotation config: ${message}`, 'failure')
  }
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) return value
  throw invalidRotationError('not an object')
}

const invalidRotationError = (problem: string): UsageError =>
  new UsageError(`invalid log rotation config: ${problem}`, 'failure')

const levels = ['debug', 'info', 'warn', 'error', 'panic', 'fatal'] as const

/**
 * Parses a log level. `warning` is accepted for `warn`, and etcd's `panic` and `dpanic` map to
 * `error`.
 */
export const parseLogLevel = withKind(levels, (text: string): LogLevel => {
  const level = oneOf(text.replace(/^dpanic$/i, 'panic').replace(/^warning$/i, 'warn'), levels)
  return level === 'panic' ? 'error' : level
})

const formats: readonly LogFormat[] = ['json', 'console']

export const parseLogFormat = withKind(formats, (text: string) => oneOf(text, formats))

/** Returns the allowed value that equals `text`, ignoring case. */
export function oneOf<T extends string>(text: string, allowed: readonly T[]): T {
  const match = allowed.find((item) => item.toLowerCase() === text.toLowerCase())
  if (match === undefined) throw new ValueError(`${text} is not one of ${allowed.join(', ')}`)
  return match
}
