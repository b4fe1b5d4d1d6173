// This module parses flag values as Go does, because existing scripts were written for etcdctl:
// `--rev 0x10`, `--dial-timeout 1m30s`, `--endpoints '"a,b",c'`. Each exported function can be
// passed to commander as an option's parser. It throws a `ValueError`, with Go's error text where
// Go has the same check.

import { isBucketPath, urlSchemeOf } from '../../../platform/files/url-scheme.js'
import { OperatingError } from '../../../platform/operating-error.js'
import {
  goUnits,
  type ParsedDuration,
  parseDuration,
  tsctlUnits,
} from '../../../protocol/etcd/duration.js'
import { goQuote } from './argument.js'

/**
 * An invalid flag value. The command-line parser prefixes the message with the flag and the value.
 */
export class ValueError extends OperatingError {
  readonly code = 'invalidFlagValue'
  /** Replaces the value in that prefix, if the value may contain a secret. */
  shownValue?: string
}

/**
 * What the value of a flag or argument is. A list is a fixed set of choices. A `source` is a path
 * or a context, and a `name` selects an object such as a namespace. Two kinds are for boolean
 * flags: `childCommand` announces a command after `--`, and `keyIsPrefix` makes the `key` a prefix.
 */
export type ValueKind =
  | ('key' | 'prefix' | 'rangeEnd' | 'keyIsPrefix')
  | ('path' | 'source' | 'context' | 'member' | 'columns' | 'condition' | 'sortField')
  | ('lease' | 'urls' | 'name' | 'childCommand' | 'commandName')
  | readonly string[]

/** Returns a copy of `parse` that declares the kind of its value. */
export const withKind = <Args extends unknown[], T>(kind: ValueKind, parse: (...args: Args) => T) =>
  Object.assign((...args: Args): T => parse(...args), { kind })

/** Returns a parser that declares a kind, and leaves the validation of the text to the command. */
export const textOf = (kind: ValueKind) => withKind(kind, (text: string) => text)

/**
 * What the empty string means for a flag or argument that accepts it. An empty key or prefix needs
 * no declaration, because that is `itself` for the kinds `key`, `prefix` and `rangeEnd`.
 */
type EmptyMeaning = 'itself' | 'not given' | 'off' | 'as in etcd'

/** Returns a copy of `parse` that declares what the empty string means. */
export const emptyMeans = <Args extends unknown[], T>(
  emptyMeaning: EmptyMeaning,
  parse: (...args: Args) => T,
) => Object.assign((...args: Args): T => parse(...args), { ...parse }, { emptyMeaning })

/** Parses a value, a prefix or a pattern, which may be empty. */
export const anyText = emptyMeans('itself', (text: string) => text)

/** Parses a flag that takes a prefix of keys, which may be empty. */
export const anyPrefix = emptyMeans('itself', textOf('prefix'))

/** A pattern that replaced an earlier one would hide keys from a check, or delete too many. */
export function onlyPattern(text: string, previous?: unknown): string {
  if (previous !== undefined)
    throw new ValueError(
      'only one pattern is allowed; remove one, or combine them in a regular expression',
    )
  return text
}

/** Parses a text for which the empty string is the same as omitting the flag. */
export const optionalText = emptyMeans('not given', anyText)

const booleanLiterals: Readonly<Record<string, boolean>> = {
  '1': true,
  t: true,
  T: true,
  true: true,
  TRUE: true,
  True: true,
  '0': false,
  f: false,
  F: false,
  false: false,
  FALSE: false,
  False: false,
}

/** Parses a boolean as Go's strconv.ParseBool does. */
export function parseBool(text: string): boolean {
  const value = Object.hasOwn(booleanLiterals, text) ? booleanLiterals[text] : undefined
  if (value === undefined) throw strconvError('ParseBool', text, 'invalid syntax')
  return value
}

/**
 * Returns a local path unchanged and rejects a URL. It is for files that are modified in place,
 * which S3 does not allow, and for paths that are made absolute before they are used.
 */
export const parseLocalPath = withKind('path', (text: string): string => {
  if (isBucketPath(text)) throw new ValueError('must be a local path, not an S3 URL')
  if (urlSchemeOf(text) !== undefined) throw new ValueError('must be a local path, not a URL')
  return text
})

/**
 * Parses a signed 64-bit integer in Go syntax: decimal, hexadecimal (0x), octal (0o or a leading 0)
 * or binary (0b), with optional `_` between digits.
 */
export function parseInt64(text: string): bigint {
  const [, sign = '', digits = ''] = /^([+-]?)(.*)$/s.exec(text) ?? []
  const absoluteValue = parseMagnitude('ParseInt', text, digits)
  const value = sign === '-' ? -absoluteValue : absoluteValue
  if (value !== BigInt.asIntN(64, value)) throw strconvError('ParseInt', text, 'value out of range')
  return value
}

/** Parses an unsigned 64-bit integer in the syntax of `parseInt64`, without a sign. */
export function parseUint64(text: string): bigint {
  const value = parseMagnitude('ParseUint', text, text)
  if (value !== BigInt.asUintN(64, value))
    throw strconvError('ParseUint', text, 'value out of range')
  return value
}

/** Parses an int64 that must fit in a JavaScript safe integer. */
export function parseSafeInt(text: string): number {
  const value = parseInt64(text)
  if (BigInt(Number(value)) !== value || !Number.isSafeInteger(Number(value))) {
    throw strconvError('ParseInt', text, 'value out of range')
  }
  return Number(value)
}

/** Like `parseSafeInt`, for the flags that etcdctl lacks, which need not have Go's error text. */
export function parseWholeNumber(text: string): number {
  try {
    return parseSafeInt(text)
  } catch (cause) {
    const limit = /^[1-9]\d+$/.test(text) ? ' below 2^53' : ''
    throw new ValueError(`must be a whole number${limit}`, { cause })
  }
}

/** Parses a Go uint that must fit in a JavaScript safe integer. */
export function parseSafeUint(text: string): number {
  const value = parseUint64(text)
  if (value > BigInt(Number.MAX_SAFE_INTEGER)) {
    throw strconvError('ParseUint', text, 'value out of range')
  }
  return Number(value)
}

/** Parses a signed 64-bit integer in decimal only, as etcdctl parses positional arguments. */
export function parseDecimalInt64(text: string): bigint {
  if (!/^[+-]?[0-9]+$/.test(text)) throw strconvError('ParseInt', text, 'invalid syntax')
  const value = BigInt(text.replace(/^\+/, ''))
  if (value !== BigInt.asIntN(64, value)) throw strconvError('ParseInt', text, 'value out of range')
  return value
}

const bases: readonly (readonly [prefix: RegExp, base: string, digits: RegExp])[] = [
  [/^0[xX]/, '0x', /^(_?[0-9a-fA-F])+$/],
  [/^0[bB]/, '0b', /^(_?[01])+$/],
  [/^0[oO]/, '0o', /^(_?[0-7])+$/],
  [/^0(?=.)/, '0o', /^(_?[0-7])+$/],
  [/^(?=[0-9])/, '', /^[0-9](_?[0-9])*$/],
]

function parseMagnitude(goFunction: string, text: string, digits: string): bigint {
  for (const [prefix, base, digitPattern] of bases) {
    if (!prefix.test(digits)) continue
    const rest = digits.replace(prefix, '')
    if (!digitPattern.test(rest)) break
    return BigInt(base + rest.replaceAll('_', ''))
  }
  throw strconvError(goFunction, text, 'invalid syntax')
}

const strconvError = (goFunction: string, text: string, cause: string): ValueError =>
  new ValueError(`strconv.${goFunction}: parsing ${goQuote(text)}: ${cause}`)

/** The largest Go duration: 2^63 nanoseconds, about 292 years. */
const durationMaxMs = 2 ** 63 / 1e6

/**
 * Parses a duration for the flags of etcd and etcdctl, with Go's units only: `300ms`, `1.5s`,
 * `2m3s`, `0`.
 */
export const parseGoDurationMs = (text: string): number =>
  checkedDurationMs(text, parseDuration(text, goUnits), durationMaxMs)

/**
 * Parses a duration for tsctl's own timeouts and TTLs. It also accepts `1d` and `2w`, and a bare
 * number means seconds.
 */
export function parseShortDurationMs(text: string): number {
  const withUnit = /^\d+(\.\d+)?$/.test(text) ? `${text}s` : text
  return checkedDurationMs(withUnit, parseDuration(withUnit, tsctlUnits), durationMaxMs)
}

/**
 * Parses a duration for the backup flags. The unit is required, because `--keep-for 14` must not
 * mean 14 seconds.
 */
export const parseLongDurationMs = (text: string): number =>
  checkedDurationMs(text, parseDuration(text, tsctlUnits), Number.POSITIVE_INFINITY)

/** Returns the milliseconds, or throws the error of Go's time.ParseDuration. */
function checkedDurationMs(text: string, parsed: ParsedDuration, maxMs: number): number {
  if (parsed.kind === 'valid' && Math.abs(parsed.ms) < maxMs) return parsed.ms
  const duration = `duration ${goQuote(text)}`
  if (parsed.kind === 'missingUnit') throw new ValueError(`time: missing unit in ${duration}`)
  if (parsed.kind === 'unknownUnit') {
    throw new ValueError(`time: unknown unit ${goQuote(parsed.unit)} in ${duration}`)
  }
  throw new ValueError(`time: invalid ${duration}`)
}

/** Parses a list as one CSV record. An element that contains a comma is enclosed in `"`. */
export function parseCsvList(text: string): readonly string[] {
  const items: string[] = []
  let offset = 0
  while (text !== '') {
    const isQuoted = text[offset] === '"'
    const { item, end } = isQuoted ? readQuotedItem(text, offset) : readUnquotedItem(text, offset)
    items.push(item)
    if (text[end] !== ',') return items
    offset = end + 1
  }
  return items
}

function readUnquotedItem(text: string, start: number): { item: string; end: number } {
  const item = /^[^,\r\n]*/.exec(text.slice(start))?.[0] ?? ''
  const quote = item.indexOf('"')
  if (quote >= 0) throw csvError(start + quote, 'bare " in non-quoted field')
  return { item, end: start + item.length }
}

function readQuotedItem(text: string, start: number): { item: string; end: number } {
  const [whole, item] = /^"((?:[^"]|"")*)"/.exec(text.slice(start)) ?? []
  const end = start + (whole?.length ?? 0)
  if (whole === undefined || item === undefined || /^[^,\r\n]/.test(text.slice(end))) {
    const offset = whole === undefined ? text.length : end - 1
    throw csvError(offset, 'extraneous or missing " in quoted-field')
  }
  return { item: item.replaceAll('""', '"'), end }
}

const csvError = (index: number, cause: string): ValueError =>
  new ValueError(`parse error on line 1, column ${index + 1}: ${cause}`)

/** Returns the parser of a flag whose value must be one of `choices`. `rule` explains them. */
export const parseChoice = <const Choice extends string>(
  choices: readonly Choice[],
  rule?: string,
) =>
  withKind(choices, (text: string): Choice => {
    const choice = choices.find((candidate) => candidate === text)
    if (choice !== undefined) return choice
    throw new ValueError(rule ?? `must be one of ${choices.join(', ')}`)
  })
