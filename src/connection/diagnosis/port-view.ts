// port-view.ts: looks at the port of an endpoint from below gRPC, by requests of HTTP/1.1: how far
// it is, what certificates it shows, what time it is there, and whether it is that of a proxy or
// the one at which members meet.
import type { X509Certificate } from 'node:crypto'
import type { ClientRequest, RequestOptions } from 'node:http'
import type { LookupFunction } from 'node:net'
import { TLSSocket } from 'node:tls'
import type { Clock } from '../../platform/clock.js'
import type { Address, TlsOptions } from '../../protocol/grpc/client/channel.js'
import type { TlsSettings } from '../connection.js'
import { parseEndpoints } from '../endpoints.js'
import type { Seen } from './diagnosis.js'
import type { ProbeParts } from './probe.js'

export interface PortView {
  /** The IP address that the host name led to; undefined: to none, or to a socket file. */
  readonly ip: string | undefined
  /** From the first packet until the connection stood; undefined: it never did. */
  readonly connectMs: number | undefined
  /** The server's certificate, then those that signed it, as far as the server sends them. */
  readonly chain: readonly X509Certificate[]
  /** By its own clock, in whole seconds, and by the one here when that came. */
  readonly clock: { readonly thereMs: number; readonly hereMs: number } | undefined
}

interface PortParts {
  readonly clock: Clock
  readonly lookup?: LookupFunction | undefined
  readonly tls: TlsOptions | undefined
  readonly limitMs: number
}

/**
 * One request that only looks: whether this is the right server is decided where commands connect.
 * `follow` sees it through, and calls `end` when it knows enough; at the latest it ends in time.
 */
async function lookOverHttp(
  address: Address,
  { path, clock, lookup, tls, limitMs }: PortParts & { path: string },
  follow: (asking: ClientRequest, end: () => void) => void,
): Promise<void> {
  const { request } = await (tls === undefined ? import('node:http') : import('node:https'))
  const options: RequestOptions & Record<string, unknown> = {
    ...('path' in address ? { socketPath: address.path } : address),
    path,
    agent: false,
    ...(lookup !== undefined && { lookup }),
    ...(tls !== undefined && { rejectUnauthorized: false, cert: tls.cert, key: tls.key }),
  }
  return new Promise((resolve) => {
    const asking = request(options)
    const end = (): void => {
      limit.cancel()
      asking.destroy()
      resolve()
    }
    const limit = clock.after(limitMs, end)
    limit.hold?.()
    asking.on('error', end)
    follow(asking, end)
    asking.end()
  })
}

/** Never fails: what could not be seen is undefined. */
async function portView(address: Address, parts: PortParts): Promise<PortView> {
  const { clock } = parts
  const seen: { -readonly [K in keyof PortView]: PortView[K] } = {
    ...{ ip: undefined, connectMs: undefined, chain: [], clock: undefined },
  }
  await lookOverHttp(address, { ...parts, path: '/version' }, (asking, end) => {
    asking.once('socket', (socket) => {
      let start = clock.now()
      socket.once('lookup', () => {
        start = clock.now()
      })
      socket.once('connect', () => {
        seen.connectMs = clock.now() - start
        seen.ip = socket.remoteAddress
      })
      socket.once('secureConnect', () => {
        if (socket instanceof TLSSocket) seen.chain = chainOf(socket.getPeerX509Certificate())
      })
    })
    asking.on('response', ({ headers }) => {
      const thereMs = Date.parse(headers.date ?? '')
      if (!Number.isNaN(thereMs)) seen.clock = { thereMs, hereMs: clock.wall() }
      end()
    })
  })
  return seen
}

/** More than any real chain has. */
const chainMax = 10

function chainOf(first: X509Certificate | undefined): X509Certificate[] {
  const chain: X509Certificate[] = []
  for (let next = first; next !== undefined && chain.length < chainMax; ) {
    chain.push(next)
    next = next.issuerCertificate
  }
  return chain
}

/** The port of an endpoint as it is typed. Fails where commands fail before they dial. */
export async function endpointPort(
  endpoint: string,
  settings: TlsSettings,
  parts: Omit<PortParts, 'tls'>,
): Promise<{ address: Address; isSecure: boolean; view: PortView } | undefined> {
  const { addresses, secure } = parseEndpoints([endpoint], settings)
  const [address] = addresses
  if (address === undefined) return undefined
  const tls = secure ? await (await import('../tls.js')).readTls(settings) : undefined
  return { address, isSecure: secure, view: await portView(address, { ...parts, tls }) }
}

/** For each question, to a port that is there. */
const limitMs = 1000

interface LookParts extends ProbeParts {
  readonly tls: TlsOptions | undefined
}

/** What makes the port useless to a client, though it answers. Undefined: nothing of this kind. */
export async function seenOverHttp(
  address: Address,
  parts: LookParts,
  facts: Seen['facts'],
): Promise<Seen | undefined> {
  const version = await page(address, '/version', parts)
  if (version === undefined) return undefined
  const { status, body } = version
  if (status >= 502 && status <= 504) {
    return { sign: 'badGateway', facts: { ...facts, status: String(status) } }
  }
  if (!body.includes('"etcdserver"')) return undefined
  // Only members are told who the others are.
  const members = await page(address, '/members', parts)
  if (members?.status !== 200) return { sign: 'httpProxy', facts }
  const client = clientUrl(members.body, address)
  return { sign: 'peerPort', facts: { ...facts, ...(client && { client }) } }
}

/** Of the member at that port, else of any. */
function clientUrl(body: string, address: Address): string | undefined {
  try {
    const members: readonly { peerURLs?: string[]; clientURLs?: string[] }[] = JSON.parse(body)
    const port = 'port' in address ? `:${address.port}` : ''
    const own = members.find(({ peerURLs }) => peerURLs?.some((url) => url.endsWith(port)))
    return (own ?? members[0])?.clientURLs?.[0]
  } catch {
    return undefined
  }
}

interface Page {
  readonly status: number
  readonly body: string
}

/** More than any of these answers has. */
const bodyBytesMax = 64 * 1024

async function page(address: Address, path: string, parts: LookParts): Promise<Page | undefined> {
  let found: Page | undefined
  await lookOverHttp(address, { ...parts, path, limitMs }, (asking, end) => {
    asking.on('response', (response) => {
      let body = ''
      const done = (): void => {
        found = { status: response.statusCode ?? 0, body }
        end()
      }
      response.setEncoding('utf8').on('data', (piece: string) => {
        body += piece
        if (body.length > bodyBytesMax) done()
      })
      response.on('end', done).on('error', end)
    })
  })
  return found
}
