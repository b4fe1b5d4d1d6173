// This module formats and parses durations in Go's syntax, such as `1h30m`. Flags, points in time
// such as `@20m`, and the client library all use it.
//
// A duration below one second is formatted in the largest unit (ns, µs or ms) that gives a nonzero
// integer part. A longer one is formatted as hours, minutes and seconds, and keeps the smaller
// units even if they are zero (1h0m0s). Fractions are exact and have no trailing zeros.

const nsPerMicro = 1_000n
const nsPerMilli = 1_000_000n
const nsPerSecond = 1_000_000_000n

export function formatGoDuration(ns: bigint): string {
  if (ns < 0n) return `-${formatGoDuration(-ns)}`
  if (ns === 0n) return '0s'
  if (ns < nsPerMicro) return `${ns}ns`
  if (ns < nsPerMilli) return `${formatDecimal(ns, nsPerMicro)}µs`
  if (ns < nsPerSecond) return `${formatDecimal(ns, nsPerMilli)}ms`
  const minutes = ns / (60n * nsPerSecond)
  const seconds = `${formatDecimal(ns % (60n * nsPerSecond), nsPerSecond)}s`
  if (minutes === 0n) return seconds
  const minutesAndSeconds = `${minutes % 60n}m${seconds}`
  return minutes < 60n ? minutesAndSeconds : `${minutes / 60n}h${minutesAndSeconds}`
}

/** Formats a duration in milliseconds, which may be fractional, like `formatGoDuration`. */
export const formatMilliseconds = (ms: number): string =>
  formatGoDuration(BigInt(Math.round(ms * 1e6)))

/** Formats `value / unit` as a decimal without trailing zeros. `unit` must be a power of ten. */
function formatDecimal(value: bigint, unit: bigint): string {
  const fractionDigits = unit.toString().length - 1
  const fraction = (value % unit).toString().padStart(fractionDigits, '0').replace(/0+$/, '')
  return fraction === '' ? `${value / unit}` : `${value / unit}.${fraction}`
}

/** The number of milliseconds in each unit, by suffix. */
type DurationUnits = Readonly<Record<string, number>>

/** The units of Go's time.ParseDuration, for the flags of etcd and etcdctl. */
export const goUnits: DurationUnits = {
  ns: 1e-6,
  us: 1e-3,
  '\u00b5s': 1e-3,
  '\u03bcs': 1e-3,
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
}

/** The units for tsctl's own flags and options, which also accept days and weeks. */
export const tsctlUnits: DurationUnits = { ...goUnits, d: 86_400_000, w: 604_800_000 }

export type ParsedDuration =
  | { readonly kind: 'valid'; readonly ms: number }
  | { readonly kind: 'invalid' | 'missingUnit' }
  | { readonly kind: 'unknownUnit'; readonly unit: string }

/** Parses Go's grammar: an optional sign, then `0` or numbers with units: `1h30m` or `1.5s`. */
export function parseDuration(text: string, msPerUnit: DurationUnits): ParsedDuration {
  let remaining = text.replace(/^[+-]/, '')
  if (remaining === '0') return { kind: 'valid', ms: 0 }
  let ms = 0
  do {
    const [part = '', number = '', unit = ''] = /^([0-9]*\.?[0-9]*)([^0-9.]*)/.exec(remaining) ?? []
    if (!/[0-9]/.test(number)) return { kind: 'invalid' }
    if (unit === '') return { kind: 'missingUnit' }
    const scale = Object.hasOwn(msPerUnit, unit) ? msPerUnit[unit] : undefined
    if (scale === undefined) return { kind: 'unknownUnit', unit }
    ms += Number(number) * scale
    remaining = remaining.slice(part.length)
  } while (remaining !== '')
  return { kind: 'valid', ms: text.startsWith('-') ? -ms : ms }
}

/**
 * Parses a duration that has a unit (one of `tsctlUnits`) and no sign into milliseconds. Returns
 * undefined for any other text, including a bare `0`.
 */
export function parseUnsignedDurationMs(text: string): number | undefined {
  if (text === '0' || /^[+-]/.test(text)) return undefined
  const parsed = parseDuration(text, tsctlUnits)
  return parsed.kind === 'valid' ? parsed.ms : undefined
}

/**
 * Converts a duration to milliseconds. It accepts a number of milliseconds or a string such as
 * '30s' or '1h30m'.
 * @throws TypeError if the string is not a valid duration.
 */
export function toMilliseconds(duration: number | string): number {
  const ms = typeof duration === 'number' ? duration : parseUnsignedDurationMs(String(duration))
  if (ms !== undefined) return ms
  throw new TypeError(`'${duration}' is not a duration; write milliseconds, or '30s', '1h30m'`)
}
