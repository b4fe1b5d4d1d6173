// This module has the rules that `del` adds to --where. A mistyped `=` selects nothing, but a
// mistyped `!=` selects every key, so it selects only what it can compare.
import { JsonText } from '../../../data/values/json-text.js'
import { quoteGoString } from '../../../protocol/etcd/quote.js'
import { UnsupportedFormatError } from '../result.js'
import { type Equality, isWord, itemsOf } from './condition.js'
import { fieldText } from './field-text.js'
import { separatorPattern } from './other-readings.js'
import { booleanSynonyms, isMistyped, isSameWord } from './other-spelling.js'
import type { Evidence, RowTest } from './row-tests.js'

interface ExclusionDeps<Row> {
  readonly test: RowTest<Row>
  readonly evidence: Evidence
  readonly isLiteral: boolean
}

/** Narrows the test of a `!=`. Throws for a text that would hardly exclude a key. */
export function guardExclusion<Row>(
  { column, bytes }: Equality<Row>,
  { test, evidence, isLiteral }: ExclusionDeps<Row>,
): RowTest<Row> {
  const text = `${bytes}`
  const problem = describeImpossibleText({ column, bytes }) ?? (!isLiteral && describeSyntax(text))
  if (problem) throw new UnsupportedFormatError(`nothing deleted: ${problem}`)
  const keepsObjects = isWord(text)
  const spellings = [text, JSON.stringify(text), ...booleanSynonyms(text)]
  // The text may have the syntax of another language, as in `in("done")` or `^done$`.
  const words = text.match(/[\p{L}\p{M}\p{N}_.:@?=*/+-]+/gu) ?? []
  const isMeant = (actual: string): boolean =>
    words.some((word) => isMistyped(actual, word) || matchesPattern(actual, word)) ||
    (actual !== '' &&
      text.startsWith(actual) &&
      nextConditionPattern.test(text.slice(actual.length)))
  return {
    ...test,
    judge(row) {
      const value = column.value(row)
      // A missing ID is compared as 0.
      if (value === undefined && !column.kind?.isId)
        return column.describeUnreadable?.(row) ?? false
      if (keepsObjects && value instanceof JsonText && holdsObject(value))
        return `has an object in ${column.name}, but the condition has a word`
      return test.judge(row)
    },
    onSelected(row) {
      const value = column.value(row)
      for (const item of itemsOf(value, column) ?? [value]) {
        const actual = `${fieldText(item)}`
        // A similar text is another word if some key has the exact one.
        const isSame = spellings.some((it) => isSameWord(actual, it))
        if (!isSame && (evidence.hasEqualRow || !isMeant(actual))) continue
        const selected = `${column.name}!=${text} also selects ${quoteGoString(actual)}`
        const finding = { text: selected, severity: 'likelyMistake' } as const
        if (isSame) evidence.deletionMistake ??= finding
        else evidence.otherReading ??= finding
      }
    },
  }
}

/** It follows a value after any other separator, as in `done+value.n<3`, but not in a URL. */
const nextConditionPattern = /^[^\w?]+[^?=<>]+[=<>]/

const matchesPattern = (actual: string, word: string): boolean =>
  word.includes('*') && word.split(/\.?\*/).every((part) => actual.includes(part))

const holdsObject = (json: JsonText): boolean =>
  json.type === 'array' ? [...json.children().values()].some(holdsObject) : json.type === 'object'

function describeSyntax(text: string): string | undefined {
  const advice =
    /\s/.test(text) || separatorPattern.test(text)
      ? 'give each value and each condition its own --where'
      : /\$[{A-Z_]/i.test(text) && 'put a shell variable in double quotes'
  const problem = `!= would keep only the keys with the whole text ${quoteGoString(text)}`
  return advice ? `${problem}; ${advice}, or add --literal if that text is meant` : undefined
}

function describeImpossibleText({ column, bytes }: Pick<Equality<never>, 'column' | 'bytes'>) {
  const { name, kind } = column
  const form =
    (kind?.isId &&
      !/^-?0*[0-9a-f]{1,16}$/i.test(`${bytes}`) &&
      'a hexadecimal ID as --columns lease prints it, or 0 for none') ||
    (kind?.isCount && !/^(0|[1-9]\d*)$/.test(`${bytes}`) && 'only digits, without leading zeros')
  if (!form) return undefined
  return `${name} is never ${quoteGoString(bytes)}, so != would exclude no key; write ${form}`
}
