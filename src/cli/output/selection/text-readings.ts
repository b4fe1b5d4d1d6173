// This module reads the text of `=` as another language would: with quotes, lists and patterns.

/** The last three are those of a Chinese or Japanese keyboard. */
export const separatorPattern = /[,;&|\n，；、]/

const itemEndPattern = new RegExp(String.raw`${separatorPattern.source}|\s(?:and|or)\s`, 'i')

/** Prometheus begins a pattern with `~`. A lone `*` is no pattern. */
const quotedPattern = /^(?:~\s*)?["'“„‘«「](.*)["'”“’»」]$/s
const patternSyntax = /^(\*?)([^*].*)\*$|^~\s*\^?(\w.*?)\$?$/s

export const unquote = (text: string): string => text.replace(quotedPattern, '$1')

export const splitItems = (text: string): string[] =>
  text.split(itemEndPattern).map((it) => unquote(it.trim()))

/** One of the texts or patterns that the right side of `=` may stand for. */
export interface Reading {
  readonly item: string
  /** If the item is a pattern, a value must have its stem, at the start or anywhere. */
  readonly pattern: { readonly stem: string; readonly isAnchored: boolean } | undefined
  /** Whether the item is a regular expression already. */
  readonly isRegex?: boolean
}

export function toReading(item: string): Reading {
  const [isPattern, leadingStar, start, part] = patternSyntax.exec(item) ?? []
  const pattern = { stem: start ?? part ?? '', isAnchored: !(leadingStar || part) }
  return { item, pattern: isPattern ? pattern : undefined }
}
