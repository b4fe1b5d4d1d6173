// `MetricsReader` fetches the metrics of all members of a cluster. The metrics contain the ID of
// their member, so they are attributed correctly behind a tunnel or load balancer, and whatever the
// order of the endpoints is.

import type { Environment, ForwardProxy, TlsSettings } from '../../connection/connection.js'
import { hasNoId } from '../../connection/diagnosis/endpoint-query.js'
import { parseEndpoints } from '../../connection/endpoints.js'
import {
  isSameAddress,
  ownUrlsOf,
  withoutPeerUrls,
  withoutScheme,
} from '../../connection/reach-member.js'
import { errorMessage } from '../../platform/error-message.js'
import { GeneralError } from '../../platform/operating-error.js'
import type { Clock } from '../../platform/time/clock.js'
import { waitAtMost } from '../../platform/time/pause.js'
import type { Member } from '../../protocol/etcd/gen/rpc.js'
import { hexId } from '../../protocol/etcd/ids.js'
import { HttpGetError, httpGet } from '../http-get.js'
import { type MemberMetrics, parseMemberMetrics } from './member-metrics.js'

export interface MetricsReaderOptions {
  /** The endpoints of the command. They are preferred to the URLs that the members advertise. */
  readonly endpoints: readonly string[]
  /** If there are any, only these are queried, as for etcd's --listen-metrics-urls. */
  readonly metricsEndpoints: readonly string[]
  readonly tls: TlsSettings
  readonly proxy: ForwardProxy | undefined
  readonly env: Environment
  readonly clock: Clock
  /** The time limit of each request. */
  readonly timeoutMs: number
}

export interface MetricsSample {
  readonly metrics: MemberMetrics
  /** When it was requested, by `Clock.now()`. */
  readonly atMs: number
  /** When it was sent, in milliseconds since the Unix epoch by the member's clock. */
  readonly memberTime?: number | undefined
  readonly endpoint: string
}

/** The metrics of one member, or the reason why there are none. */
export interface MemberReading {
  /** The member's ID in hexadecimal. */
  readonly id: string
  readonly name: string
  readonly sample: MetricsSample | undefined
  readonly problem: string | undefined
  /** Where the member serves clients. It is not known behind a proxy. */
  readonly clientUrl?: string | undefined
  readonly isLearner?: boolean
}

type Scrape =
  | MetricsSample
  | { readonly problem: string; readonly neededScheme?: string | undefined }

/** A member with --metrics=extensive sends about 1 MB. */
const responseBytesMax = 16_000_000

/** How often to send a request for each member through a balancer that has left one out. */
const roundCountMax = 4

/** The scheme that a port needs, by the way in which a request with the other one fails. */
const schemesBySymptom: Readonly<Record<string, string>> = {
  speaksPlain: 'http',
  speaksTls: 'https',
}

export class MetricsReader {
  readonly #options: MetricsReaderOptions
  /** The endpoint at which each member was found, by its ID. */
  readonly #locations = new Map<string, string>()
  /** The endpoints at which the same member has responded to every request of a search. */
  readonly #fixedEndpoints = new Set<string>()

  constructor(options: MetricsReaderOptions) {
    this.#options = options
  }

  /** Returns one reading for each member, sorted by name. It never rejects. */
  async read(members: readonly Member[], signal?: AbortSignal): Promise<MemberReading[]> {
    const scrapes = new Map<string, Promise<Scrape>>()
    const scrapeOnce = (endpoint: string): Promise<Scrape> => {
      const address = withoutScheme(endpoint)
      const scrape = scrapes.get(address) ?? this.#scrape(endpoint, signal)
      scrapes.set(address, scrape)
      return scrape
    }
    let searched: Promise<MetricsSample[]> | undefined
    const searchOnce = (): Promise<MetricsSample[]> => {
      searched ??= this.#searchBalancers(members, scrapeOnce, signal)
      return searched
    }
    const readings = await (members.every(hasNoId)
      ? this.#readUnlisted(scrapeOnce)
      : Promise.all(
          members.map(async (member) =>
            this.#withRole(await this.#readMember(member, scrapeOnce, searchOnce), member),
          ),
        ))
    return readings.sort((a, b) => (a.name < b.name ? -1 : 1))
  }

  #withRole(reading: MemberReading, member: Member): MemberReading {
    const clientURLs = withoutPeerUrls(member.clientURLs, member.peerURLs)
    const urls = [...this.#options.endpoints, ...clientURLs]
    const clientUrl = urls.find((url) => url === reading.sample?.endpoint) ?? clientURLs[0]
    return { ...reading, clientUrl, isLearner: member.isLearner }
  }

  async #readMember(
    member: Member,
    scrape: (endpoint: string) => Promise<Scrape>,
    search: () => Promise<readonly MetricsSample[]>,
  ): Promise<MemberReading> {
    const id = hexId(member.ID)
    const name = member.name || id
    const { endpoints, metricsEndpoints } = this.#options
    const hasMetricsEndpoints = metricsEndpoints.length > 0
    const location = this.#locations.get(id)
    const candidateGroups = [
      location === undefined ? [] : [location],
      hasMetricsEndpoints ? metricsEndpoints : endpoints,
      hasMetricsEndpoints ? [] : member.clientURLs,
    ]
    for (const candidates of candidateGroups) {
      const sample = await findSample(candidates.map(scrape), id)
      if (sample === undefined) continue
      this.#locations.set(id, sample.endpoint)
      return { id, name, sample, problem: undefined }
    }
    const [expected] = [candidateGroups[0] ?? [], candidateGroups[2] ?? []].flat()
    if (expected === undefined && !hasMetricsEndpoints) {
      return { id, name, sample: undefined, problem: 'the member has not started yet' }
    }
    const sample = (await search()).find(({ metrics }) => metrics.id === id)
    if (sample !== undefined) return { id, name, sample, problem: undefined }
    const results = await Promise.all((expected ? [expected] : metricsEndpoints).map(scrape))
    const problem =
      results.find((result) => 'problem' in result)?.problem ??
      `another member responds at ${expected ?? metricsEndpoints.join(', ')}`
    return { id, name, sample: undefined, problem }
  }

  /** Repeats the request at each endpoint that may be a load balancer, until all have responded. */
  async #searchBalancers(
    members: readonly Member[],
    scrape: (endpoint: string) => Promise<Scrape>,
    signal: AbortSignal | undefined,
  ): Promise<MetricsSample[]> {
    const { endpoints, metricsEndpoints } = this.#options
    const ownUrls = members.flatMap((member) => ownUrlsOf(member, members))
    const candidates = (metricsEndpoints.length > 0 ? metricsEndpoints : endpoints).filter(
      (it) => !this.#fixedEndpoints.has(it) && !ownUrls.some((url) => isSameAddress(url, it)),
    )
    const search = async (endpoint: string): Promise<MetricsSample[]> => {
      const results = [await scrape(endpoint)]
      const samples = () => results.filter((result) => 'metrics' in result)
      // After a failure, each further round could take the whole time limit.
      for (let round = 0; round < roundCountMax && samples().length === results.length; round++) {
        results.push(...(await Promise.all(members.map(() => this.#scrape(endpoint, signal)))))
        const memberCount = new Set(samples().map(({ metrics }) => metrics.id)).size
        if (memberCount >= members.length) break
        if (memberCount === 1 && round > 0) {
          this.#fixedEndpoints.add(endpoint)
          break
        }
      }
      return samples()
    }
    return (await Promise.all(candidates.map(search))).flat()
  }

  /** A proxy and kine list no members, so each endpoint stands for the member that responds. */
  async #readUnlisted(scrape: (endpoint: string) => Promise<Scrape>): Promise<MemberReading[]> {
    const { endpoints, metricsEndpoints } = this.#options
    const readings = new Map<string, MemberReading>()
    const candidates = metricsEndpoints.length > 0 ? metricsEndpoints : endpoints
    for (const [name, pending] of candidates.map((it) => [it, scrape(it)] as const)) {
      const result = await pending
      const reading =
        'problem' in result
          ? { id: name, name, sample: undefined, problem: result.problem }
          : { id: result.metrics.id, name: result.metrics.id, sample: result, problem: undefined }
      readings.set(reading.id, reading)
    }
    return [...readings.values()]
  }

  async #scrape(endpoint: string, signal: AbortSignal | undefined): Promise<Scrape> {
    if (!this.#allowsEitherScheme(endpoint)) return this.#request(endpoint, signal)
    const assumed = parseEndpoints([endpoint], this.#options.tls).secure ? 'https' : 'http'
    const first = await this.#request(endpoint, signal)
    const needed = 'problem' in first ? first.neededScheme : undefined
    const result = needed ? await this.#request(`${needed}://${endpoint}`, signal) : first
    if (!('problem' in result)) return result
    return { problem: `${result.problem}; tried ${needed ?? assumed}://${endpoint}` }
  }

  async #request(endpoint: string, signal: AbortSignal | undefined): Promise<Scrape> {
    const { tls, proxy, env, clock, timeoutMs } = this.#options
    const url = endpoint.replace(/\/(metrics\/?)?$/, '')
    const controller = new AbortController()
    const atMs = clock.now()
    try {
      const pending = httpGet(url, '/metrics', {
        tls,
        proxy,
        env,
        clock,
        // The time limit below covers the whole request.
        idleTimeoutMs: 0,
        bytesMax: responseBytesMax,
        signal: controller.signal,
      })
      const response = await waitAtMost(pending, { clock, ms: timeoutMs, signal })
      if (response === undefined) {
        return { problem: `${url} does not respond within ${timeoutMs / 1000} s` }
      }
      if (response.status !== 200) {
        return { problem: `${url}/metrics responds with status ${response.status}` }
      }
      const metrics = parseMemberMetrics(response.text)
      if (metrics === undefined) return { problem: `${url}/metrics has no etcd metrics` }
      const memberTime = Date.parse(response.headers.date ?? '') || undefined
      return { metrics, atMs, memberTime, endpoint }
    } catch (error) {
      const scheme = error instanceof HttpGetError ? schemesBySymptom[error.symptom] : undefined
      return {
        problem: errorMessage(error),
        neededScheme: scheme,
      }
    } finally {
      controller.abort()
    }
  }

  /**
   * A metrics port often has no TLS although the client port has, so the TLS settings do not
   * determine its scheme. The request carries no password or token.
   */
  #allowsEitherScheme(endpoint: string): boolean {
    return this.#options.metricsEndpoints.includes(endpoint) && !/^(https?|unixs?):/i.test(endpoint)
  }
}

/** Returns the first sample of the member `id`, without waiting for slower endpoints. */
function findSample(
  scrapes: readonly Promise<Scrape>[],
  id: string,
): Promise<MetricsSample | undefined> {
  const matches = scrapes.map(async (pending) => {
    const result = await pending
    if ('metrics' in result && result.metrics.id === id) return result
    throw new GeneralError("the endpoint did not report this member's ID")
  })
  return Promise.any(matches).catch(() => undefined)
}
