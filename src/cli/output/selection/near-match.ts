// This module finds a value that shows `=` or `!=` to be a likely mistake, if no row has the text.
import { JsonText } from '../../../data/values/json-text.js'
import { quoteGoString } from '../../../protocol/etcd/quote.js'
import type { Finding } from '../columns/query-types.js'
import type { Value } from '../columns/value.js'
import { displayText } from '../text/display-text.js'
import { createEquality, type Equality, isWord } from './condition.js'
import { itemsOf } from './field-items.js'
import { containerType } from './field-path.js'
import { fieldText } from './field-text.js'
import {
  booleanSynonyms,
  createMistypedTest,
  createNearMatchFinder,
  isSameWord,
} from './other-spelling.js'

const likelyMistake = (text: string): Finding => ({ text, severity: 'likelyMistake' })

/** Returns a function that gives the finding for a value which the user may regard as equal. */
export function createNearMatchCheck({ column, bytes, wantsEqual }: Equality<never>) {
  const { name } = column
  const typed = `${bytes}`
  const findNearMatch = createNearMatchFinder(typed)
  // A text that begins with a slash then matches only at the start of a key.
  const segments = name === 'key' && /[^/]/.test(typed) && `/${typed.replace(/\/$/, '')}/`
  const jsonString = column.isStoredValue && isWord(typed) && JSON.stringify(typed)
  const synonyms = (column.isStoredValue ? booleanSynonyms(typed) : []).map((it) =>
    createEquality(column, { operator: '=', typed: Buffer.from(it) }),
  )
  const hasForms = typed.normalize('NFC') !== typed.normalize('NFD') || /^-?\d+\.0+$/.test(typed)
  // `isSameWord()` is too slow for every row. A scalar that stays `JsonText` is a number like 1.0.
  const mayHaveOtherForm = (value: Value): boolean =>
    value instanceof JsonText
      ? value.type === 'scalar'
      : hasForms || (typeof value === 'string' && value.endsWith(' ') && typed !== '')
  const findInItems = (value: Value) =>
    (itemsOf(value, column) ?? [value])
      .map((it) => (typeof it === 'string' || it instanceof Uint8Array) && findNearMatch(it))
      .find(Boolean)
  return (value: Value): Finding | undefined => {
    if (value === undefined && typed === 'null') {
      // In jq, a missing field is null.
      const advice = wantsEqual ? `${name}= to select` : `${name}!= to leave out`
      const text = `some rows lack ${name}, and a missing field is not null; write ${advice} them`
      return { text, severity: 'warning' }
    }
    if (segments && value instanceof Uint8Array && `/${fieldText(value)}/`.includes(segments))
      return likelyMistake(`a condition compares whole keys, such as ${displayText(value)}`)
    if (jsonString && typeof value === 'object' && fieldText(value).includes(jsonString))
      return likelyMistake(`${name} has ${jsonString} only inside JSON; name the field that has it`)
    const synonym = synonyms.find((it) => it.isEqual(value))
    const difference =
      (typeof value === 'string'
        ? findNearMatch(value)
        : typeof value === 'object' && findInItems(value)) ||
      (synonym && `its spelling; write ${synonym.bytes}`) ||
      (mayHaveOtherForm(value) && isSameWord(`${fieldText(value)}`, typed) && 'its spelling')
    if (!difference) return undefined
    return likelyMistake(
      `${name} of a row differs from ${displayText(bytes)} only by ${difference}`,
    )
  }
}

/** Returns a function that gives the finding for a value of which the text is a misspelling. */
export function createMisspellingCheck({ column, bytes }: Equality<never>) {
  // A fixed word has been checked already, and similar IDs are different IDs.
  if (bytes.length === 0 || column.kind?.words || column.kind?.isId) return undefined
  const isSimilar = createMistypedTest(`${bytes}`)
  return (value: Value): Finding | undefined => {
    for (const item of itemsOf(value, column) ?? [value]) {
      if (containerType(item) !== undefined || !isSimilar(fieldText(item))) continue
      const problem = `no row has the text ${quoteGoString(bytes)} in ${column.name}`
      return likelyMistake(`${problem}, but one has ${quoteGoString(fieldText(item))}`)
    }
    return undefined
  }
}
