// A condition has no quotes, lists or patterns. This module finds the rows that would match if it
// had, which shows a mistake unless another row has the whole text.
import { quoteGoString } from '../../../protocol/etcd/quote.js'
import type { Finding } from '../columns/query-types.js'
import type { Value } from '../columns/value.js'
import { createEquality, type Equality } from './condition.js'
import { fieldText } from './field-text.js'

/** The last three are those of a Chinese or Japanese keyboard. */
export const separatorPattern = /[,;&|\n，；、]/

const itemEndPattern = new RegExp(String.raw`${separatorPattern.source}|\s(?:and|or)\s`, 'i')

/** Prometheus begins a pattern with `~`. A lone `*` is no pattern. */
const quotedPattern = /^~?["'“„‘«「](.*)["'”“’»」]$/s
const patternSyntax = /^(\*?)([^*].*)\*$|^~\^?(\w.*?)\$?$/s

const unquote = (text: string): string => text.replace(quotedPattern, '$1')

/** Returns a test of the values, or undefined if the text has only one reading, as most have. */
export function createReadingFinder({ column, bytes }: Equality<never>) {
  const text = `${bytes}`
  const items = unquote(text).split(itemEndPattern).concat(text.split(itemEndPattern))
  const readings = [unquote(text), ...items.map((it) => unquote(it.trim()))].flatMap((item) => {
    const pattern = patternSyntax.exec(item)
    if (item === '' || (item === text && pattern === null)) return []
    const [, leadingStar, start, part] = pattern ?? []
    const stem = start ?? part ?? ''
    const { isEqual } = createEquality(column, { operator: '=', typed: Buffer.from(item) })
    const isCondition = item.startsWith(`${column.name}=`) || /^value\.[^=<>]+[=<>]/.test(item)
    function matches(value: Value): boolean {
      if (pattern === null) return isCondition || isEqual(value)
      return `${fieldText(value)}`[leadingStar || part ? 'includes' : 'startsWith'](stem)
    }
    return { matches, finding: describe(text, { item, isPattern: pattern !== null }) }
  })
  if (readings.length === 0) return undefined
  return (value: Value): Finding | undefined => readings.find((it) => it.matches(value))?.finding
}

function describe(text: string, { item, isPattern }: { item: string; isPattern: boolean }) {
  const isQuoted = !isPattern && item === unquote(text)
  const rule =
    isPattern || text.startsWith('~')
      ? 'a condition has no patterns'
      : isQuoted
        ? 'a condition compares quotes too'
        : item === text.trim()
          ? 'a condition compares white space too'
          : 'a condition has no alternatives, and each further condition needs its own flag'
  const problem = `no row has the text ${quoteGoString(text)}; ${rule}`
  return { text: problem, severity: isQuoted ? 'refusedAtOnce' : 'refused' } as const
}
