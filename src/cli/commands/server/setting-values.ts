// This module parses the text of a server setting according to the setting's kind, such as a
// duration or a list of URLs. Choices and log levels are matched case-insensitively, because
// environment variables often have uppercase values. As a result, some values are accepted that
// etcd would reject.

import { formatMilliseconds } from '../../../protocol/etcd/duration.js'
import {
  parseBool,
  parseCsvList,
  parseGoDurationMs,
  parseLocalPath,
  parseSafeInt,
  parseSafeUint,
  ValueError,
  type ValueKind,
} from '../../command-line/arguments/flag-values.js'
import { oneOf, parseLogLevel } from '../../runtime/log/log-settings.js'
import type { FlagLookup, Setting, SettingValues, TokenConfig } from './setting.js'

interface ParseContext {
  setting: Setting
  /** The values of the other flags, for a setting whose meaning depends on them. */
  otherFlags: FlagLookup
}

type Parser<T> = (text: string, context: ParseContext) => T

/**
 * The help placeholder and the parser for each kind. Every parser throws a `ValueError` for invalid
 * text.
 */
const kinds: {
  readonly [K in keyof SettingValues]: readonly [placeholder: string, Parser<SettingValues[K]>]
} = {
  text: ['string', parseBareText],
  directory: ['string', (text) => parseLocalPath(parseBareText(text)) || undefined],
  file: ['file', (text) => parseLocalPath(parseBareText(text)) || undefined],
  urls: ['urls', parseList],
  names: ['names', parseList],
  commonNames: ['names', parseList],
  hosts: ['names', (text) => text.split(',').map((item) => item.trim())],
  int: ['int', parseSafeUint],
  signed: ['int', parseSafeInt],
  ms: ['ms', parseSafeUint],
  duration: ['duration', parseGoDurationMs],
  toggle: ['', parseBool],
  version: ['version', parseVersion],
  retention: [
    'string',
    (text, { otherFlags }) => parseRetention(text, otherFlags('auto-compaction-mode')),
  ],
  token: ['string', parseAuthToken],
  json: ['json', (text) => text],
  level: ['string', parseLogLevel],
}

/**
 * Returns the placeholder that follows the flag name in help, or an empty string for a boolean
 * flag.
 */
export function helpPlaceholder({ kind }: Setting): string {
  const name = kind === 'choice' ? 'string' : kinds[kind][0]
  return name === '' ? '' : ` <${name}>`
}

export function valueKindOf({ kind, options, isPath }: Setting): ValueKind | undefined {
  if (kind === 'directory' || kind === 'file' || isPath) return 'path'
  return kind === 'level' ? parseLogLevel.kind : options
}

/**
 * Returns the default as a user would type it, or undefined if it is empty, zero or false. The
 * default of --auth-token is written `simple`.
 */
export function formatDefault({ kind, value }: Setting): string | undefined {
  if (kind === 'token') return 'simple'
  if (!value) return undefined
  const text = kind === 'duration' ? formatMilliseconds(Number(value)) : String(value)
  return text === '' ? undefined : text
}

/**
 * Parses `text` as the value of `context.setting`.
 * @throws ValueError
 */
export function parseSettingValue(text: string, context: ParseContext): unknown {
  const { kind, options = [] } = context.setting
  return kind === 'choice' ? oneOf(text, options) : kinds[kind][1](text, context)
}

/**
 * Returns a name or path unchanged, but rejects surrounding whitespace or quotes. A data directory
 * literally named `"/data"` is never what the user intended.
 */
function parseBareText(text: string): string {
  const [strayChar] = /^[\s"'\ufeff]|[\s"'\ufeff]$/.exec(text) ?? []
  if (strayChar === undefined) return text
  const description = /["']/.test(strayChar) ? 'a quotation mark' : 'whitespace'
  throw new ValueError(`${description} at the start or end would become part of the value`)
}

/** Splits a comma-separated list of names or URLs, trimming each item and dropping empty ones. */
function parseList(text: string): readonly string[] {
  return parseCsvList(text)
    .map((item) => item.trim())
    .filter((item) => item !== '')
}

/** Parses a version such as 3.4 or 3.4.2, and returns it with a patch number of 0. */
function parseVersion(text: string): string {
  const [, numbers] = /^v?(\d+\.\d+)(\.\d+)?$/.exec(text) ?? []
  if (numbers === undefined) throw new ValueError(`${text} is not a version`)
  return `${numbers}.0`
}

/**
 * Parses the auto-compaction retention, and returns a number of revisions in revision mode and
 * milliseconds in periodic mode. In periodic mode, a number without a unit means hours.
 */
function parseRetention(text: string, mode: string | undefined): number {
  if (mode?.toLowerCase() === 'revision') return parseSafeInt(text)
  return /^\d+$/.test(text) ? parseSafeUint(text) * 60 * 60 * 1000 : parseGoDurationMs(text)
}

// The value of --auth-token is parsed as in etcd:
//
//     simple
//     jwt,sign-method=RS256,priv-key=server.key,pub-key=server.pub,ttl=10m
//
// Without a private key, tokens can be verified but not issued, unless the signing method needs
// only a shared secret.

const defaultTtl = '5m'
const jwtOptionNames = ['sign-method', 'priv-key', 'pub-key', 'ttl']

/**
 * Parses the value of --auth-token.
 * @throws ValueError
 */
export function parseAuthToken(text: string): TokenConfig {
  const [kind, ...optionTexts] = text.split(',')
  const options = new Map(optionTexts.map(parseOption))
  if (options.size < optionTexts.length) throw new ValueError('an option is specified twice')
  if (kind === 'simple') return { kind }
  if (kind !== 'jwt') throw new ValueError('the kind must be simple or jwt')
  const unknown = [...options.keys()].find((name) => !jwtOptionNames.includes(name))
  if (unknown !== undefined) throw new ValueError(`unknown option ${unknown}`)
  const signMethod = options.get('sign-method')
  if (!signMethod) throw new ValueError('sign-method is missing')
  const privateKeyFile = options.get('priv-key')
  const publicKeyFile = options.get('pub-key')
  return {
    kind,
    signMethod,
    // A TTL of zero selects the default, because the token would otherwise expire as soon as it is
    // issued.
    ttlMs: parseGoDurationMs(options.get('ttl') || defaultTtl) || parseGoDurationMs(defaultTtl),
    ...(privateKeyFile && { privateKeyFile }),
    ...(publicKeyFile && { publicKeyFile }),
  }
}

function parseOption(text: string): readonly [name: string, value: string] {
  const [name, value, ...rest] = text.split('=')
  if (name === undefined || value === undefined || rest.length > 0) {
    throw new ValueError(`${text} is not of the form name=value`)
  }
  return [name, value]
}
