// This module removes `user:password@` from URLs. tsctl never uses the user info of a URL, so it is
// removed where the URL is read, and no later code can print or store it.
//
// People do not percent-encode a password, so it may contain `@`, `/`, `?`, `#` or `,`. A URL
// parser would take a part of it for the host or the path, so the host is found from the end.

/** Matches what precedes the user info. A list item may begin with a space or a quote. */
const schemePattern = /^[\s"]*(?:[A-Za-z][A-Za-z0-9+.-]*:\/\/)?/

const startsWithHostPort = (text: string): boolean =>
  /^(?:\[[^\]@]*\]|[^:/?#@]*):\d+(?:[/?#]|[\s"]*$|@(?![^@]*:\d+(?:[/?#@]|[\s"]*$)))/.test(text)

/**
 * Returns a URL or `HOST:PORT` without its user info. An `@` in the path stays, and so does a
 * suffix after the port, as in `http://host:2379@42`.
 */
export function withoutUserInfo(url: string): string {
  if (!url.includes('@') || isSocket(url)) return url
  const [scheme = ''] = schemePattern.exec(url) ?? []
  const parts = url.slice(scheme.length).split('@')
  // Without a scheme or a password, the text may be a misspelt `NAME@14:05`.
  if (!scheme.includes(':') && !parts[0]?.includes(':')) return url
  for (let index = parts.length - 1; index >= 0; index--) {
    const rest = parts.slice(index).join('@')
    if (startsWithHostPort(rest)) return scheme + rest
  }
  const isInPath = /^[^:]*\//.test(parts[0] ?? '')
  return isInPath ? url : scheme + (parts.at(-1) ?? '')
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
    isSocket(item) || startsWithHostPort(withoutUserInfo(item).replace(schemePattern, ''))
  return items.findLastIndex(isEndpoint) + 1
}

const isSocket = (url: string): boolean => /^[\s"]*unixs?:/i.test(url)
