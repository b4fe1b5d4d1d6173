// log.ts: one line an event, JSON as a rule, with etcd's field names: level, ts, caller, msg, then
// the event's own fields. Parts log through the interface; who writes the line is not their
// concern.
//
// Programs search the log for messages of etcd, so an event that etcd has, too, has its message,
// word by word and with nothing else in it.

export type LogLevel = 'debug' | 'info' | 'warn' | 'error' | 'fatal'

/** Values of an event's fields. A bigint is written as a bare decimal number. */
export type LogFields = Readonly<Record<string, LogValue>>
export type LogValue = string | number | bigint | boolean | undefined | readonly LogValue[]

export interface Log {
  debug(msg: string, fields?: LogFields): void
  info(msg: string, fields?: LogFields): void
  warn(msg: string, fields?: LogFields): void
  error(msg: string, fields?: LogFields): void
}

/** What only the process as a whole may say: why it ends. */
export interface ProcessLog extends Log {
  fatal(msg: string, fields?: LogFields): void
}

const severity: Record<LogLevel, number> = { debug: 0, info: 1, warn: 2, error: 3, fatal: 4 }

export type LogFormat = 'json' | 'console'

/** A log that hands each line at or above `level`, LF included, to `write`. */
export function lineLog(
  level: LogLevel,
  write: (formatLine: string) => void,
  wall: () => number,
  format: LogFormat = 'json',
): ProcessLog {
  const formatLine = format === 'json' ? jsonLine : consoleLine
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

/** The function that called `callee`, or its place. A build keeps names, but not lines. */
function callerName(callee: (msg: string) => void): string {
  const holder: { stack?: string } = {}
  const { stackTraceLimit } = Error
  Error.stackTraceLimit = 1
  Error.captureStackTrace(holder, callee)
  Error.stackTraceLimit = stackTraceLimit
  const [, name, location = 'unknown'] =
    /at (?:(.+) \()?([^()]+)\)?$/.exec(holder.stack ?? '') ?? []
  // The bundler tells functions of one name apart by a number.
  return name?.replace(/\d+$/, '') ?? location.replace(/^.*[\\/]/, '')
}

interface LineHeader {
  level: LogLevel
  ts: string
  caller: string
  msg: string
}

function jsonLine({ level, ts, caller, msg }: LineHeader, fields: LogFields): string {
  const headerFields = [`"level":"${level}"`, `"ts":"${ts}"`, `"caller":${JSON.stringify(caller)}`]
  headerFields.push(`"msg":${JSON.stringify(msg)}`)
  return `{${[...headerFields, ...formatFields(fields, '')].join(',')}}\n`
}

/** For people: tabs between the parts, and the fields as JSON behind them. */
function consoleLine({ level, ts, msg }: LineHeader, fields: LogFields): string {
  const fieldTexts = formatFields(fields, ' ')
  const columns = [ts, level, msg, ...(fieldTexts.length > 0 ? [`{${fieldTexts.join(', ')}}`] : [])]
  return `${columns.join('\t')}\n`
}

/** `space` stands behind each colon and, in lists, each comma. */
function formatFields(fields: LogFields, space: string): string[] {
  return Object.entries(fields).flatMap(([name, value]) =>
    value === undefined ? [] : [`${JSON.stringify(name)}:${space}${formatValue(value, space)}`],
  )
}

/** A log that says nothing. */
export const silentLog: Log = { debug() {}, info() {}, warn() {}, error() {} }

function formatValue(value: LogValue, space: string): string {
  if (typeof value === 'bigint') return value.toString()
  if (Array.isArray(value))
    return `[${value.map((item) => formatValue(item, space)).join(`,${space}`)}]`
  return JSON.stringify(value)
}
