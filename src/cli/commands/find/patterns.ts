// This module implements --name and --regex, which `find` and `del` share.
import {
  compileGlob,
  compileRegex,
  describePatternError,
  type Pattern,
} from '../../../data/keyspace/search/pattern.js'
import type { Search } from '../../../data/keyspace/search/search-filter.js'
import { emptyMeans, onlyPattern, ValueError } from '../../command-line/arguments/flag-values.js'
import { parseSeparator } from '../../runtime/sources/sources.js'

export const parseGlob = emptyMeans('itself', (text: string, previous?: unknown) => ({
  text,
  pattern: compilePattern(compileGlob, onlyPattern(text, previous)),
}))
export const parseRegex = emptyMeans('itself', (text: string, previous?: unknown) =>
  compilePattern(compileRegex, onlyPattern(text, previous)),
)

export const parseSubstring = emptyMeans('itself', onlyPattern)

function compilePattern(compile: (text: string) => Pattern, text: string): Pattern {
  try {
    return compile(text)
  } catch (error) {
    if (error instanceof SyntaxError) throw new ValueError(describePatternError(error))
    throw error
  }
}

interface KeyPatterns {
  readonly name: ReturnType<typeof parseGlob> | undefined
  readonly regex: Pattern | undefined
  readonly separator: string
}

export function toKeySearch({ name, regex, separator }: KeyPatterns): Search {
  const isWholeKey = name?.text.includes(separator)
  return {
    separator: parseSeparator(separator),
    namePattern: isWholeKey ? undefined : name?.pattern,
    keyRegexes: [isWholeKey ? name?.pattern : undefined, regex].filter((it) => it !== undefined),
  }
}
