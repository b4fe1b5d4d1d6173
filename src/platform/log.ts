// This module defines the `Log` interface and a logger that writes one line per event, JSON by
// default. Lines use etcd's field names: level, ts, caller and msg, followed by the event's own
// fields.
//
// Tools search the log for etcd's messages, so an event that also exists in etcd must use exactly
// the same message, with nothing added.
//
// Messages are constant, and whatever varies is a field.

export type LogLevel = 'debug' | 'info' | 'warn' | 'error' | 'fatal'

/** The fields of a log event. A bigint is written as an unquoted decimal number. */
export type LogFields = Readonly<Record<string, LogValue>>
export type LogValue = string | number | bigint | boolean | undefined | readonly LogValue[]

export interface Log {
  debug(msg: string, fields?: LogFields): void
  info(msg: string, fields?: LogFields): void
  warn(msg: string, fields?: LogFields): void
  error(msg: string, fields?: LogFields): void
}

/**
 * A `Log` that also has `fatal`. Only the entry point of the process uses it, to log its reason for
 * exiting.
 */
export interface ProcessLog extends Log {
  fatal(msg: string, fields?: LogFields): void
}

const severity: Record<LogLevel, number> = { debug: 0, info: 1, warn: 2, error: 3, fatal: 4 }

export type LogFormat = 'json' | 'console'

/**
 * Creates a log that passes each line at or above `level` to `write`, including the trailing
 * newline. `wall` returns the Unix time in milliseconds.
 */
export function createLineLog(
  level: LogLevel,
  write: (line: string) => void,
  wall: () => number,
  format: LogFormat = 'json',
): ProcessLog {
  const formatLine = format === 'json' ? formatJsonLine : formatConsoleLine
  const createLogMethod = (eventLevel: LogLevel) => {
    const log = (msg: string, fields: LogFields = {}) => {
      if (severity[eventLevel] < severity[level]) return
      const caller = format === 'json' ? callerName(log) : ''
      write(
        formatLine({ level: eventLevel, ts: new Date(wall()).toISOString(), caller, msg }, fields),
      )
    }
    return log
  }
  return {
    debug: createLogMethod('debug'),
    info: createLogMethod('info'),
    warn: createLogMethod('warn'),
    error: createLogMethod('error'),
    fatal: createLogMethod('fatal'),
  }
}

/** The number of stack frames in which a name is sought. Each one makes logging slower. */
const callerFramesMax = 6

/**
 * Returns the name of the function that called `callee`, because bundling preserves names but not
 * line numbers. Private methods do lose their names, so they are reported by the name of their
 * class. If there is no such name, the nearest caller that has one is reported.
 */
function callerName(callee: (msg: string) => void): string {
  const holder: { stack?: string } = {}
  const { stackTraceLimit } = Error
  Error.stackTraceLimit = callerFramesMax
  Error.captureStackTrace(holder, callee)
  Error.stackTraceLimit = stackTraceLimit
  const frames = (holder.stack ?? '').split('\n').slice(1)
  const className = /^[^(]*#/.test(frames[0] ?? '') ? callerClassName(callee) : undefined
  const name = className ?? frames.map(functionNameOf).find(Boolean) ?? 'unknown'
  // Remove the suffix that the bundler adds to distinguish functions with the same name.
  return name.replace(/\$?\d+$/, '')
}

/** Returns the name in a line of a stack trace, unless it is private or belongs to the runtime. */
function functionNameOf(frame: string): string | undefined {
  if (/\((node:|native|internal:|unknown|<anonymous>|index )/.test(frame)) return undefined
  return /at (?:async |new )?([\w$.]+) [([]/.exec(frame)?.[1]
}

/** Returns the class of the method that called `callee`, which the text of a stack trace omits. */
function callerClassName(callee: (msg: string) => void): string | undefined {
  const holder: { stack?: unknown } = {}
  const { prepareStackTrace } = Error
  Error.prepareStackTrace = (_error, [site]) => site?.getTypeName()
  Error.captureStackTrace(holder, callee)
  const { stack: name } = holder
  Error.prepareStackTrace = prepareStackTrace
  // An engine that does not record the receiver of a call returns no class name.
  return typeof name === 'string' && /^(?!Object$)[A-Z][\w$]+$/.test(name) ? name : undefined
}

interface LineHeader {
  level: LogLevel
  ts: string
  caller: string
  msg: string
}

function formatJsonLine({ level, ts, caller, msg }: LineHeader, fields: LogFields): string {
  const headerFields = [`"level":"${level}"`, `"ts":"${ts}"`, `"caller":${JSON.stringify(caller)}`]
  headerFields.push(`"msg":${JSON.stringify(msg)}`)
  return `{${[...headerFields, ...formatFields(fields, '')].join(',')}}\n`
}

/** Formats a human-readable line: tab-separated columns, followed by the fields as JSON. */
function formatConsoleLine({ level, ts, msg }: LineHeader, fields: LogFields): string {
  const fieldTexts = formatFields(fields, ' ')
  const columns = [ts, level, msg, ...(fieldTexts.length > 0 ? [`{${fieldTexts.join(', ')}}`] : [])]
  return `${columns.join('\t')}\n`
}

/**
 * Formats each defined field as a JSON `"name":value` pair. `space` is inserted after each colon
 * and after each comma in a list.
 */
function formatFields(fields: LogFields, space: string): string[] {
  return Object.entries(fields).flatMap(([name, value]) =>
    value === undefined ? [] : [`${JSON.stringify(name)}:${space}${formatValue(value, space)}`],
  )
}

/** A log that discards everything. */
export const silentLog: Log = { debug() {}, info() {}, warn() {}, error() {} }

function formatValue(value: LogValue, space: string): string {
  if (typeof value === 'bigint') return value.toString()
  if (Array.isArray(value))
    return `[${value.map((item) => formatValue(item, space)).join(`,${space}`)}]`
  return JSON.stringify(value)
}
