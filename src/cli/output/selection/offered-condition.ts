// This module translates a text such as `a,b` or `run*` into a condition that a message can offer.
import type { Equality } from './condition.js'
import { formatItem, splitCondition } from './condition-syntax.js'
import { tryCompile } from './match.js'
import { type Reading, splitItems, toReading, unquote } from './text-readings.js'

/**
 * Returns the advice to write the condition with `in` or `matches` that the text may stand for.
 * Returns undefined if no such condition would work when it is pasted.
 */
export function offerCondition(equality: Equality<never>): string | undefined {
  const { column, bytes, wantsEqual, position } = equality
  // `a and b` asks for both items, which no list expresses.
  if (wantsEqual && /&|\sand\s/i.test(`${bytes}`)) return undefined
  const meant = splitReadings(`${bytes}`)
  if (meant.length === 0 || meant.some((it) => !it.isRegex && splitCondition(Buffer.from(it.item))))
    return undefined
  // The other items of a list stay as they are.
  const readings =
    position?.list.flatMap((it, index) =>
      index === position.index ? meant : { item: `${it.bytes}`, pattern: undefined },
    ) ?? meant
  const condition = readings.some(({ pattern }) => pattern)
    ? `${wantsEqual ? '' : 'not '}matches ${readings.map(toExpression).join('|')}`
    : `${wantsEqual ? 'in' : 'notin'} (${readings.map(({ item }) => formatItem(item)).join(', ')})`
  const text = `${column.name} ${condition}`
  if (/[\p{Cc}\ufffd]/u.test(text)) return undefined
  return `write '${text.replaceAll("'", "'\\''")}'`
}

/** After `=~`, the whole text is one expression. */
function splitReadings(text: string): Reading[] {
  const expression = unquote(text.replace(/^~\s*/, ''))
  if (text.startsWith('~') && expression !== '' && !(tryCompile(expression) instanceof SyntaxError))
    return [{ item: expression, pattern: { stem: expression, isAnchored: false }, isRegex: true }]
  const inner = text.replace(/^[([{](.*)[)\]}]$/s, '$1')
  // In `"a","b"`, the outer quotes belong to two items.
  const list = /["']\s*,/.test(inner) ? inner : unquote(inner)
  return splitItems(list)
    .filter((it) => it !== '')
    .map(toReading)
}

function toExpression({ item, pattern, isRegex }: Reading): string {
  if (isRegex) return item
  // A condition drops a leading space, and refuses enclosing quotes.
  const escaped = (pattern?.stem ?? item).replace(/[\\^$.*+?()[\]{}|]|^[ "']/g, '\\$&')
  if (pattern === undefined) return `^${escaped}$`
  return pattern.isAnchored ? `^${escaped}` : escaped
}
