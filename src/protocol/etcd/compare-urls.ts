// This module compares the peer URLs of members as etcd does: by their text, and only if that
// differs, by the addresses of their hosts. As in etcd, `localhost` is not resolved.
import { lookup } from 'node:dns/promises'
import { isIP } from 'node:net'
import { errorMessage } from '../../platform/error-message.js'
import type { Log } from '../../platform/log.js'
import { OperatingError } from '../../platform/operating-error.js'
import type { Clock } from '../../platform/time/clock.js'
import { pause } from '../../platform/time/pause.js'
import { type MemberUrl, parseMemberUrl } from './member-url.js'

export interface ResolveDeps {
  readonly clock: Clock
  readonly log?: Log | undefined
  readonly signal?: AbortSignal | undefined
  /** Returns the addresses of a host. The default is the system's resolver. */
  readonly lookUp?: (host: string) => Promise<string[]>
}

/** A pod's name can appear in DNS after its process has started. These are etcd's times. */
const resolveTimeoutMs = 30_000
const retryDelayMs = 1000

class ResolveError extends OperatingError {
  readonly code = 'unresolvedHost'
}

/** Returns how two lists of URLs differ, in etcd's words, or undefined if they are equivalent. */
export type CompareUrls = (
  left: readonly string[],
  right: readonly string[],
) => Promise<string | undefined>

/** All calls of the result share one timeout for names that cannot be resolved. */
export function createUrlComparison(deps: ResolveDeps): CompareUrls {
  const deadlineMs = deps.clock.now() + resolveTimeoutMs
  return async (left, right) => {
    if (left.length !== right.length)
      return `len(${formatGoList(left)}) != len(${formatGoList(right)})`
    if (haveSameTexts(left, right)) return undefined
    const canMatch = haveSameTexts(left.map(withoutHost), right.map(withoutHost))
    // No address makes up for another port, so that mistake is reported without retries.
    const resolveAll = async (urls: readonly string[]): Promise<string[][]> => {
      const resolved: string[][] = []
      for (const url of urls) resolved.push(await resolveUrl(url, canMatch ? deadlineMs : 0, deps))
      return resolved.sort()
    }
    try {
      return findMismatch(await resolveAll(left), await resolveAll(right))
    } catch (error) {
      if (error instanceof ResolveError) return error.message
      throw error
    }
  }
}

export const haveSameTexts = (left: readonly string[], right: readonly string[]): boolean =>
  left.toSorted().join() === right.toSorted().join()

/** Resolvers order the addresses of a host differently, so any of them counts. */
function findMismatch(left: string[][], right: string[][]): string | undefined {
  const findUnmatched = (urls: string[][], others: string[][]): string[] | undefined =>
    urls.find((forms) => !others.flat().some((url) => forms.includes(url)))
  const onlyLeft = findUnmatched(left, right)
  const onlyRight = findUnmatched(right, left)
  if (onlyLeft === undefined && onlyRight === undefined) return undefined
  return `resolved urls: "${(onlyLeft ?? left[0])?.[0]}" != "${(onlyRight ?? right[0])?.[0]}"`
}

const isResolvable = ({ scheme, host }: MemberUrl): boolean =>
  scheme.startsWith('http') && host !== 'localhost' && host !== ''

function withoutHost(text: string): string {
  const url = parseMemberUrl(text)
  return isResolvable(url) ? `${url.scheme}://*:${Number(url.port)}` : text
}

/** Returns the URL with each address of its host. */
async function resolveUrl(text: string, deadlineMs: number, deps: ResolveDeps): Promise<string[]> {
  const { clock, log, signal, lookUp = lookUpWithSystem } = deps
  const url = parseMemberUrl(text)
  if (!isResolvable(url)) return [text]
  for (;;) {
    try {
      const addresses = isIP(url.host) ? [url.host] : await lookUp(url.host)
      return addresses.map((it) => `${url.scheme}://${formatAddress(it)}:${Number(url.port)}`)
    } catch (cause) {
      const error = errorMessage(cause)
      if (clock.now() >= deadlineMs)
        throw new ResolveError(`failed to resolve "${text}" (${error})`, { cause })
      log?.warn('failed to resolve URL Host', { url: text, 'retry-interval': '1s', error })
      await pause(deps, retryDelayMs, { signal })
    }
  }
}

const lookUpWithSystem = async (host: string): Promise<string[]> =>
  (await lookup(host, { all: true })).map(({ address }) => address)

/** An IPv6 address has many spellings. `URL` returns the shortest, but accepts no zone. */
function formatAddress(address: string): string {
  if (isIP(address) === 4) return address
  return address.includes('%') ? `[${address}]` : new URL(`http://[${address}]`).hostname
}

const formatGoList = (texts: readonly string[]): string =>
  `[${texts.map((text) => JSON.stringify(text)).join(' ')}]`
