// This module removes `user:password@` from URLs. tsctl never uses the user info of a URL, so it is
// removed where the URL is read, and no later code can print or store it.
//
// People do not percent-encode a password, so it may contain `@`, `/`, `?`, `#` or `,`. A URL
// parser would take a part of it for the host or the path, so the host is found from the end.

/** Matches what precedes the user info. A list item may begin with a space or a quote. */
const schemePattern = /^[\s"]*(?:[A-Za-z][A-Za-z0-9+.-]*:\/\/)?/

const mask = '***:***@'

const startsWithHostPort = (text: string): boolean =>
  /^(?:\[[^\]@]*\]|[^:/?#@]*):\d+(?:[/?#]|[\s"]*$|@(?![^@]*:\d+(?:[/?#@]|[\s"]*$)))/.test(text)

/**
 * Returns a URL or `HOST:PORT` without its user info. An `@` in the path stays, and so does a
 * suffix after the port, as in `http://host:2379@42`.
 */
export function withoutUserInfo(url: string): string {
  if (!url.includes('@') || isSocket(url)) return url
  const [scheme = ''] = schemePattern.exec(url) ?? []
  const hasScheme = scheme.includes(':')
  const parts = url.slice(scheme.length).split('@')
  const [first = ''] = parts
  // Without a scheme or a password, the text may be a misspelt `NAME@14:05`.
  if (!hasScheme && !first.includes(':')) return url
  const suffixes = parts.map((_, index) => parts.slice(index).join('@'))
  const hostIndex = suffixes.findLastIndex(startsWithHostPort)
  const isInPath = hostIndex < 0 && /^[^:]*\//.test(first)
  if (hostIndex === 0 || isInPath) return url
  // The text before the `@` may be a misspelt `https://`, so the endpoint must remain invalid.
  return scheme + (hasScheme ? '' : mask) + suffixes.at(hostIndex)
}

/** Like `withoutUserInfo`, but leaves a mask, so that the URL can still be refused. */
export function maskUserInfo(url: string): string {
  const rest = withoutUserInfo(url)
  return rest === url ? url : rest.replace('://', `://${mask}`)
}

/** Like `withoutUserInfo`, for URLs that are separated by commas. */
export function listWithoutUserInfo(list: string): string {
  if (!list.includes('@')) return list
  const urls: string[] = []
  for (const item of list.split(',')) {
    const mayEndPassword = item.includes('@') && !item.includes('://') && !isSocket(item)
    const start = mayEndPassword ? findUnfinishedUrl(urls) : urls.length
    urls.push([...urls.splice(start), item].join(','))
  }
  return urls.map(withoutUserInfo).join(',')
}

/** Returns the index of the first of the last items that are no endpoints by themselves. */
function findUnfinishedUrl(items: readonly string[]): number {
  const isEndpoint = (item: string): boolean =>
    isSocket(item) ||
    startsWithHostPort(withoutUserInfo(item).replace(schemePattern, '').replace(mask, ''))
  return items.findLastIndex(isEndpoint) + 1
}

/** Removes the user info from an argument of any kind, which an error message is to quote. */
export const argumentWithoutUserInfo = (text: string): string =>
  text.includes('://') ? listWithoutUserInfo(text) : text

const isSocket = (url: string): boolean => /^[\s"]*unixs?:/i.test(url)
