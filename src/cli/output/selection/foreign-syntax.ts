// This module recognizes the syntax of other tools in a condition of --where. Quotes and commas are
// valid text, so they are a mistake only if no row has that text.
import type { Column } from '../column.js'
import { UnsupportedFormatError } from '../result.js'
import type { Decode } from '../value.js'
import { conditionPattern, parseCondition } from './condition.js'
import { FieldReader } from './value-fields.js'

const quotedPattern = /^(["'])(.*)\1$/s

/** Matches a comma or `&&` that is followed by another condition. */
const separatorPattern = / ?(?:,|&&) ?(?=[\w.\\/-]+ ?!?=)/

const rules = [
  { pattern: separatorPattern, rule: 'repeat --where for several conditions' },
  { pattern: quotedPattern, rule: '--where compares quotes too' },
  { pattern: /^~|\*$/, rule: '--where has no patterns' },
]

/** Returns the rule that the author of a text may not know, if it looks like foreign syntax. */
export const findBrokenRule = (text: string): string | undefined =>
  rules.find(({ pattern }) => pattern.test(text))?.rule

/**
 * Returns a predicate for each other way to read a condition: without its quotes, or split into
 * several conditions.
 */
export function otherReadings<Row>(
  argument: string,
  columns: readonly Column<Row>[],
  decode: Decode | undefined,
): ((row: Row) => boolean)[] {
  // The fields of a guess must cause no warnings.
  const fields = new FieldReader({ decode, onWarning: () => undefined })
  const readings = [[argument], argument.split(separatorPattern)].map((it) => it.map(unquote))
  return readings.flatMap((parts) => {
    if (parts[0] === argument) return []
    try {
      const conditions = parts.map((part) => parseCondition(Buffer.from(part), columns, fields))
      return (row: Row): boolean => {
        fields.startRow()
        return conditions.every((it) => it.isEqual(it.column.value(row)) === it.wantsEqual)
      }
    } catch (error) {
      // A text such as `a=1,b=2` in a value is no list of conditions if there is no column `b`.
      if (error instanceof UnsupportedFormatError) return []
      throw error
    }
  })
}

function unquote(condition: string): string {
  const [start = ''] = conditionPattern.exec(condition) ?? []
  return start + condition.slice(start.length).replace(quotedPattern, '$2')
}
