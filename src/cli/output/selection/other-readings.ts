// The text of `=` has no quotes, lists or patterns. This module finds the rows that would match if
// it had, which shows a mistake unless another row has the whole text.
import { quoteGoString } from '../../../protocol/etcd/quote.js'
import type { Finding } from '../columns/query-types.js'
import type { Value } from '../columns/value.js'
import { createEquality, type Equality } from './condition.js'
import { splitCondition } from './condition-syntax.js'
import { isValuePath, segmentNumberOf } from './field-names.js'
import { fieldText } from './field-text.js'
import { offerCondition } from './offered-condition.js'
import { type Reading, splitItems, toReading, unquote } from './text-readings.js'

/** Returns a test of the values, or undefined if the text has only one reading, as most have. */
export function createReadingFinder(equality: Equality<never>) {
  const { column, bytes } = equality
  const text = `${bytes}`
  const items = [...splitItems(unquote(text)), ...splitItems(text)]
  const readings = [unquote(text), ...items].flatMap((item) => {
    const { pattern } = toReading(item)
    if (item === '' || (item === text && pattern === undefined)) return []
    const { isEqual } = createEquality(column, { operator: '=', typed: Buffer.from(item) })
    const isOwnCondition = isCondition(item, column.name)
    function matches(value: Value): boolean {
      if (pattern === undefined) return isOwnCondition || isEqual(value)
      return `${fieldText(value)}`[pattern.isAnchored ? 'startsWith' : 'includes'](pattern.stem)
    }
    return { item, pattern, matches }
  })
  if (readings.length === 0) return undefined
  return (value: Value): Finding | undefined => {
    const reading = readings.find((it) => it.matches(value))
    return reading && describe(equality, reading)
  }
}

/** Returns whether an item is a condition on a path or on the column `name`. */
function isCondition(item: string, name: string): boolean {
  const field = splitCondition(Buffer.from(item))?.field
  if (field === undefined) return false
  return field === name || isValuePath(field) || segmentNumberOf(field) !== undefined
}

function describe(equality: Equality<never>, { item, pattern }: Reading): Finding {
  const text = `${equality.bytes}`
  const problem = `no row has the text ${quoteGoString(text)}`
  const isQuoted = pattern === undefined && item === unquote(text)
  const severity = isQuoted ? 'refusedAtOnce' : 'refused'
  const isPattern = pattern !== undefined || text.startsWith('~')
  if (!isPattern && (isQuoted || item === text.trim())) {
    const compared = isQuoted ? 'quotes' : 'white space'
    return { text: `${problem}; a condition compares ${compared} too`, severity }
  }
  const rule = isPattern ? 'a text has no patterns' : 'a text has no alternatives'
  const advice = offerCondition(equality) ?? 'each further condition needs its own flag'
  return { text: `${problem}; ${rule}; ${advice}`, severity }
}
