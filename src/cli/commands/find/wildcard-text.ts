// This module notices a --value or --text that was meant as a glob, such as `*x*`. The stars can
// also be meant, so the keys decide: none has the text, but one has the part between the stars.

import { createMatcher, type Search } from '../../../data/keyspace/search/search-filter.js'
import type { KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import { type CommandContext, UsageError } from '../../command.js'
import { displayText } from '../../output/text/display-text.js'

interface WildcardObserver {
  matches(kv: KeyValueView): boolean
  /** Reports the mistake, if the keys have shown one. A check fails, because it would pass. */
  report(ctx: CommandContext): void
}

/** Returns undefined unless a text of the search is enclosed in stars. */
export function observeWildcards(search: Search): WildcardObserver | undefined {
  const valueSubstring = withoutStars(search.valueSubstring)
  const keyOrValueSubstring = withoutStars(search.keyOrValueSubstring)
  const isValuePlain = valueSubstring === search.valueSubstring
  if (isValuePlain && keyOrValueSubstring === search.keyOrValueSubstring) return undefined
  const matchesText = createMatcher(search)
  const matchesWords = createMatcher({ ...search, valueSubstring, keyOrValueSubstring })
  let hasMatch = false
  let meantKey: string | undefined
  return {
    matches(kv) {
      const isMatch = matchesText(kv)
      hasMatch ||= isMatch
      if (!hasMatch && meantKey === undefined && matchesWords(kv)) meantKey = displayText(kv.key)
      return isMatch
    },
    report(ctx) {
      if (hasMatch || meantKey === undefined) return
      const flag = isValuePlain ? '--text' : '--value'
      const problem = `${flag} has no wildcards, and ${meantKey} matches only without the stars`
      const text = `${problem}; remove them, use --value-regex, or add --literal for real stars`
      if (ctx.out.refusesLikelyMistakes) throw new UsageError(text, 'unsupportedValue')
      ctx.mistake(text)
    },
  }
}

/** A star at only one edge is often meant, as in `*.example.com` or `s3:*`. */
function withoutStars(text: Buffer | undefined): Buffer | undefined {
  const [, inner] = /^\*([^*]+)\*$/.exec(text?.toString('latin1') ?? '') ?? []
  return inner?.trim() ? Buffer.from(inner, 'latin1') : text
}
