// This module has the rules that `del` adds to --where. A mistyped `=` selects nothing, but a
// mistyped `!=`, `notin` or `not matches` selects every key, so it selects only what it can judge.
import { JsonText } from '../../../data/values/json-text.js'
import { quoteGoString } from '../../../protocol/etcd/quote.js'
import type { Finding } from '../columns/query-types.js'
import { type Equality, isWord } from './condition.js'
import { itemsOf } from './field-items.js'
import { fieldText } from './field-text.js'
import { type Match, searchedTexts } from './match.js'
import { offerCondition } from './offered-condition.js'
import { booleanSynonyms, isMistyped, isSameWord } from './other-spelling.js'
import type { Evidence, RowTest } from './row-tests.js'
import { SelectionError } from './selection-error.js'
import { separatorPattern } from './text-readings.js'

interface ExclusionDeps<Row> {
  readonly test: RowTest<Row>
  readonly evidence: Evidence
  readonly isLiteral: boolean
}

/** Narrows the test of a `!=`. Throws for a text that would hardly exclude a key. */
export function guardExclusion<Row>(
  equality: Equality<Row>,
  { test, evidence, isLiteral }: ExclusionDeps<Row>,
): RowTest<Row> {
  const { column, bytes, position } = equality
  const text = `${bytes}`
  const problem = describeImpossibleText(equality) ?? (!isLiteral && describeVariable(text))
  if (problem) throw new SelectionError(`nothing deleted: ${problem}`)
  // The quotes of an item show that its spaces and punctuation are meant.
  const isQuoted = position?.list[position.index]?.isQuoted
  if (!isQuoted && (/\s/.test(text) || separatorPattern.test(text)))
    evidence.doubtfulSyntax = describeSyntax(equality)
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

/** Narrows the test of a `not matches` as `guardExclusion()` does, for each of its words. */
export function guardMismatch<Row>(
  { column, expression }: Match<Row>,
  { test, evidenceOf, isLiteral }: MismatchDeps<Row>,
): RowTest<Row> {
  const problem = !isLiteral && describeVariable(expression.replace(/\\\$/g, ''))
  if (problem) throw new SelectionError(`nothing deleted: ${problem}`)
  const ignoresCase = /^\(\?[ms]*i/.test(expression)
  const fold = (text: string): string => (ignoresCase ? text.toLowerCase() : text)
  const words = wordsOf(fold(expression.replace(regexSyntaxPattern, ' '))).map((word, index) => ({
    word,
    evidence: evidenceOf(index),
  }))
  const textsOf = (row: Row): string[] => searchedTexts(column.value(row), column)
  /** The whole text is a word if the expression has another syntax, as `/done/` and `a,b` have. */
  function isMeant(actual: string, word: string): boolean {
    const actualWords = wordsOf(fold(actual))
    if (actualWords.includes(word)) return fold(actual) === word
    return actualWords.some((it) => isMistyped(it, word))
  }
  return {
    column,
    isObserving: () => words.some(({ evidence }) => !evidence.hasEqualRow),
    judge(row) {
      if (column.value(row) === undefined) return column.describeUnreadable?.(row) ?? false
      const verdict = test.judge(row)
      // Only a key that the expression keeps shows that a word is written as it was meant.
      for (const { word, evidence } of verdict === false ? words : [])
        evidence.hasEqualRow ||= textsOf(row).some((it) => fold(it).includes(word))
      return verdict
    },
    onSelected(row) {
      for (const actual of textsOf(row)) {
        for (const { word, evidence } of words) {
          const isSame = fold(actual) !== word && isSameWord(actual, word)
          if (!isSame && (evidence.hasEqualRow || !isMeant(actual, word))) continue
          evidence[isSame ? 'deletionMistake' : 'otherReading'] ??= {
            text: `${column.name} not matches ${expression} also selects ${quoteGoString(actual)}`,
            severity: 'likelyMistake',
          }
        }
      }
    },
  }
}

interface MismatchDeps<Row> extends Omit<ExclusionDeps<Row>, 'evidence'> {
  evidenceOf(index: number): Evidence
}

/** Matches the flags, the escapes and the classes of an expression, whose letters are no words. */
const regexSyntaxPattern = /\(\?[ims]+\)|\\[pP]\{.*?\}|\\.|\[(?:\\.|[^\]])*\]/gs

const wordsOf = (text: string): string[] => text.match(/\p{L}[\p{L}\p{M}\p{N}]*/gu) ?? []

/** It follows a value after any other separator, as in `done+value.n<3`, but not in a URL. */
const nextConditionPattern = /^[^\w?]+[^?=<>]+[=<>]/

const matchesPattern = (actual: string, word: string): boolean =>
  word.includes('*') && word.split(/\.?\*/).every((part) => actual.includes(part))

const holdsObject = (json: JsonText): boolean =>
  json.type === 'array' ? [...json.children().values()].some(holdsObject) : json.type === 'object'

function describeSyntax(equality: Equality<never>): Finding {
  const text = quoteGoString(equality.bytes)
  const problem = `!= would keep only the keys with the whole text ${text}, which no key has`
  const advice = offerCondition(equality) ?? 'give each condition its own --where'
  return { text: `${problem}; ${advice}`, severity: 'refused' }
}

function describeVariable(text: string): string | undefined {
  if (!/\$[{A-Z_]/i.test(text)) return undefined
  const advice = 'put a shell variable in double quotes, or add --literal if that text is meant'
  return `${quoteGoString(text)} has an unexpanded variable, so it would protect no key; ${advice}`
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
