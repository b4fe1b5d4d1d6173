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
  const rest = suffixes.at(hostIndex) ?? ''
  // The removed text may be a misspelt `https://`, or endpoints that no commas separate. The result
  // must then remain invalid.
  const hasOtherEndpoint = /:\/\/|^[^/]*:\d+[\s;]/.test(url.slice(scheme.length, -rest.length))
  if (hasOtherEndpoint) return mask + rest
  return scheme + (hasScheme ? '' : mask) + rest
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
    const start = mayEndPassword ? findUnfinishedUrl(urls, item) : urls.length
    urls.push([...urls.splice(start), item].join(','))
  }
  return urls.map(withoutUserInfo).join(',')
}

/** Returns the index of the item in which the password begins that `next` may end. */
function findUnfinishedUrl(items: readonly string[], next: string): number {
  const isEndpoint = (item: string): boolean =>
    isSocket(item) ||
    startsWithHostPort(withoutUserInfo(item).replace(schemePattern, '').replace(mask, ''))
  const index = items.findLastIndex(isEndpoint) + 1
  // In `http://root:12,ab@host:2379`, the first item only looks like an endpoint.
  const isNumeric = /^[^@]*:\/\/[^@]*$/.test(items[index - 1] ?? '') && !/^[^@]*:/.test(next)
  return index === items.length && isNumeric ? index - 1 : index
}

/** Returns each `user:password@` in a text with URLs, whose `://` may be misspelt. */
export function findUrlLogins(text: string): string[] {
  if (!text.includes('@')) return []
  const [, ...urls] = text.split(/\b(?:https?|s3|unixs?)(?::\/+|\/\/)/i)
  return urls.flatMap((url) => {
    const rest = withoutUserInfo(`http://${url}`).slice('http://'.length)
    const login = url.slice(0, url.length - rest.length)
    // In `host:2379@14:05` and `bucket/backup@14:05`, a time follows the `@`.
    return /^[^/:]*:(?!\d+@$)/.test(login) ? [login] : []
  })
}

const isSocket = (url: string): boolean => /^[\s"]*unixs?:/i.test(url)
