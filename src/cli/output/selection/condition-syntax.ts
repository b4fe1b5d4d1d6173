// This module splits the text of a condition into its field, its operator and its right side, and
// splits the list of `in`. It knows nothing of columns.
import { quoteGoString } from '../../../protocol/etcd/quote.js'
import { SelectionError } from './selection-error.js'

export interface ConditionParts {
  readonly kind: 'equality' | 'comparison' | 'list' | 'match'
  readonly field: string
  readonly operator: string
  readonly isNegated: boolean
  /** The right side. It is bytes, because a key need not be text. */
  readonly typed: Buffer
}

/**
 * These match the field, the spaces after it and the operator. A field that ends with part of
 * another operator, as in `value.n~=5`, is a mistake and not a name.
 */
const patterns = {
  list: /^([^=<>]*?[^=!<>~ \t])([ \t]+)((?:not[ \t]*)?in)(?=[ \t]*\()/,
  match: /^([^=<>]*?[^=!<>~ \t])([ \t]+)((?:not[ \t]+)?matches)(?=[ \t]|$)/,
  comparison: /^([^=<>]*[^=!<>~ \t])([ \t]*)([<>]=?)/,
  equality: /^([^=]*[^=!<>~ \t])([ \t]*)(!?==?)/,
} as const

/**
 * Splits a condition at its first operator, or returns undefined if it has none. With
 * `allowsAngles`, `value.a>b=c` tests the field `a>b`.
 */
export function splitCondition(
  argument: Buffer,
  { allowsAngles = false } = {},
): ConditionParts | undefined {
  const text = argument.toString()
  const found = (Object.keys(patterns) as ConditionParts['kind'][]).flatMap((kind) => {
    const [start, field = '', spaces, operator = ''] = patterns[kind].exec(text) ?? []
    if (start === undefined) return []
    const dropped = spaces ? text.slice(start.length).search(/[^ \t]|$/) : 0
    const typed = argument.subarray(Buffer.byteLength(start) + dropped)
    return { kind, field, operator, isNegated: /^(!|not)/.test(operator), typed }
  })
  const [first, second] = found.sort((a, b) => a.field.length - b.field.length)
  return allowsAngles && first?.kind === 'comparison' ? (second ?? first) : first
}

export interface ListItem {
  readonly bytes: Buffer
  readonly isQuoted: boolean
}

/** Matches an item and the character after it. In latin1, `\s` would match a part of `à`. */
const itemPattern = /[ \t\r\n]*(?:"((?:[^"]|"")*)"|([^ \t\r\n,()"]*))[ \t\r\n]*([,)])/gy

/** Parses `(a, "b c")`. Throws `SelectionError` for anything else. */
export function parseList(list: Buffer, argument: Buffer): ListItem[] {
  const text = list.toString('latin1').slice('('.length)
  const items: ListItem[] = []
  for (const { 0: whole, 1: quoted, 2: plain = '', 3: end, index } of text.matchAll(itemPattern)) {
    const bytes = Buffer.from(quoted?.replaceAll('""', '"') ?? plain, 'latin1')
    if (bytes.length === 0)
      throw invalidCondition(argument, 'an item of its list is empty; is a shell variable unset?')
    items.push({ bytes, isQuoted: quoted !== undefined })
    if (end === ',') continue
    if (/^[ \t\r\n]*$/.test(text.slice(index + whole.length))) return items
    throw invalidCondition(
      argument,
      'nothing may follow its list; give each condition its own flag',
    )
  }
  const quoting = 'an item with a space, a comma, a parenthesis or a quote needs double quotes'
  throw invalidCondition(argument, `write its list as (a, b, "c d"); ${quoting}`)
}

/** Returns an item as `parseList()` reads it. */
export const formatItem = (item: string): string =>
  /[\s,()"]/.test(item) ? `"${item.replaceAll('"', '""')}"` : item

export const invalidCondition = (argument: Buffer, advice: string): Error =>
  new SelectionError(`invalid condition ${quoteGoString(argument)}; ${advice}`)
