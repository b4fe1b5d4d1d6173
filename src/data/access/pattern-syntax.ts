// This module recognizes a key or prefix that was written as a pattern or a list. etcd takes it
// literally, so a permission or a protection with it covers no key that its author has meant.

export const describeWildcard = (key: string): string | undefined =>
  key.endsWith('*') ? 'a final * is a part of the key, not a wildcard' : undefined

/** The commas of a distinguished name, such as `cn=ann,dc=example`, are no list. */
const splitAtCommas = (key: string): string[] => (key.includes('=') ? [key] : key.split(','))

/**
 * A space separates two paths if the first ends there or the second begins there. The spaces in
 * `/My App/`, `/Sales / Europe/` and `/routes/GET /users` do not.
 */
const splitAtSpaces = (key: string): string[] =>
  key.split(/(?<=\S\/\**)\s+|(?<=^\s*\/.*\S)(?<!\/[A-Z]{3,})\s+(?=\/\S)/s)

function describeSeparator(key: string): string | undefined {
  const isList = (entries: readonly string[]): boolean => entries.length > 1
  if (isList(splitAtCommas(key))) return 'a comma is a part of the key, not a separator'
  if (isList(splitAtSpaces(key.trim()))) return 'a space is a part of the key, not a separator'
  return undefined
}

export function describeKeyList(key: string): string | undefined {
  const problem = describeSeparator(key)
  return problem && `${problem}; each key needs its own permission`
}

export interface MisreadPrefix {
  readonly problem: string
  /** The texts with which the keys that were probably meant begin, or none if that is unclear. */
  readonly meant: readonly string[]
}

/** The syntax of other tools. A list that was split at its commas has only one of two brackets. */
const otherSyntaxPatterns: readonly RegExp[] = [
  /(?<=\/)\*(?=[/.].*[^*]$|\/$)/s, // /app/*/secrets
  /^\^/, // ^/app/
  /^[["'“‘](?=["']?\/)/, // ["/app/
  /(?<=\/["']?)[\]"'”’]$/, // /app/"]
  /[;、，](?=\/)/, // /app/;/web/
  /\{(?=[^}]*(,|$))|(?<=^[^{]*)\}/, // /{app,web}/
  /\?(?![^/]*=)/, // /ap?/, but not /page?id=1
  /\[(?=[\w!^-]+\]\w|\w-\w\])/, // /[aw]pp/ and /db[1-3]/, but not /items[0] or /[prod]/
  /\((?=[^)]*\|.*\))/, // /(app|web)/
]

/** Returns undefined if `prefix` probably means what it says. */
export function readAsPattern(prefix: string): MisreadPrefix | undefined {
  const syntax = otherSyntaxPatterns.map((it) => it.exec(prefix.trim())?.[0]).find(Boolean)
  if (syntax !== undefined) return { problem: `the ${syntax} is a part of the key`, meant: [] }
  if (/^[\u200b-\u200f\u2060\ufeff]|[\u200b-\u200f\u2060\ufeff]$/.test(prefix))
    return { problem: 'an invisible character at its edge is a part of the key', meant: [] }
  // Such a space is left when `/a/, /b/` is split at its comma.
  const hasOuterSpace = prefix.trim() !== prefix
  const problem =
    describeWildcard(prefix) ??
    describeSeparator(prefix) ??
    (hasOuterSpace ? 'a space at its start or end is a part of the key' : undefined)
  if (problem === undefined) return undefined
  const entries = splitAtCommas(prefix).flatMap((entry) => splitAtSpaces(entry.trim()))
  return { problem, meant: entries.filter(Boolean).map(withoutWildcards) }
}

/** The dot of `/app/.*` belongs to a regular expression. */
export const withoutWildcards = (key: string): string =>
  key.endsWith('*') ? key.replace(/((?<=^|\/)\.)?\*.*/s, '') : key
