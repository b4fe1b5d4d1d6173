// This module removes `user:password@` from URLs. tsctl never uses the user info of a URL, so it is
// removed where the URL is read, and no later code can print or store it.
//
// People do not percent-encode a password, so it may contain `@`, `/`, `?`, `#` or `,`. If a URL
// parser finds no HOST:PORT because of that, the host is found from the end.

/** Matches what precedes the user info. A list item may begin with a space or a quote. */
const schemePattern = /^[\s"]*(?:[A-Za-z][A-Za-z0-9+.-]*:\/\/)?/

const mask = '***:***@'

const startsWithHostPort = (text: string): boolean =>
  /^(?:\[[^\]@]*\]|[^:/?#@]*):\d+(?:[/?#]|[\s"]*$|@(?!.*:\d+(?:[/?#@]|[\s"]*$)))/s.test(text)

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
  const hostIndex = suffixes.findIndex(startsWithHostPort)
  if (hostIndex < 0 && /^[^:]*\//.test(first)) return url
  const suffix = suffixes.at(hostIndex) ?? ''
  // In `root:12/ab@host:2379`, the path of the host `root` may be the rest of a password.
  const rest = suffix.replace(/[/?#].*@.*:\d.*/s, '')
  if (hostIndex === 0) return scheme + rest
  // The removed text may be a misspelt `https://`, or endpoints that no commas separate. The result
  // must then remain invalid.
  const hasOtherEndpoint = /:\/\/|^[^/]*:\d+[\s;]/.test(url.slice(scheme.length, -suffix.length))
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
    const start = mayEndPassword ? urls.findLastIndex(isEndpoint) + 1 : urls.length
    const url = [...urls.splice(start), item].join(',')
    // In `http://root:12,ab@host:2379`, the first item only looks like an endpoint.
    urls.push(start > 0 && mayEndPassword ? url.replace(/^[^:]*@/, mask) : url)
  }
  return urls.map(withoutUserInfo).join(',')
}

const isEndpoint = (item: string): boolean =>
  isSocket(item) ||
  startsWithHostPort(withoutUserInfo(item).replace(schemePattern, '').replace(mask, ''))

/** Returns each `user:password@` in a text with URLs, whose scheme may be misspelt. */
export function findUrlLogins(text: string): string[] {
  if (!text.includes('@')) return []
  const [, ...urls] = text.split(/[a-z\d]:\/\/|https?(?::\/+|\/\/)/i)
  return urls.flatMap((url) => {
    // A revision or a time may follow the last `@`, as in `bucket/backup@14:05`.
    const location = url.replace(/@(?:h?\d[\d:hms -]*|\d{4}-.*|yesterday.*|today.*)$/, '')
    return /^[^/:]*:.*@/s.exec(location) ?? []
  })
}

const isSocket = (url: string): boolean => /^[\s"]*unixs?:/i.test(url)
