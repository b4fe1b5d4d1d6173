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
import type { Observation } from './diagnosis.js'
import type { ProbeDeps } from './probe.js'

export interface PortInfo {
  /** The IP address that the host name led to; undefined: to none, or to a socket file. */
  readonly ip: string | undefined
  /** From the first packet until the connection stood; undefined: it never did. */
  readonly connectMs: number | undefined
  /** The server's certificate, then those that signed it, as far as the server sends them. */
  readonly chain: readonly X509Certificate[]
  /** By its own clock, in whole seconds, and by the one here when that came. */
  readonly clock: { readonly serverMs: number; readonly localMs: number } | undefined
}

interface PortProbeDeps {
  readonly clock: Clock
  readonly lookup?: LookupFunction | undefined
  readonly tls: TlsOptions | undefined
  readonly timeoutMs: number
}

/**
 * One request that only looks: whether this is the right server is decided where commands connect.
 * `follow` sees it through, and calls `end` when it knows enough; at the latest it ends in time.
 */
async function sendProbeRequest(
  address: Address,
  { path, clock, lookup, tls, timeoutMs }: PortProbeDeps & { path: string },
  observe: (clientRequest: ClientRequest, finish: () => void) => void,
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
    const clientRequest = request(options)
    const finish = (): void => {
      timer.cancel()
      clientRequest.destroy()
      resolve()
    }
    const timer = clock.after(timeoutMs, finish)
    timer.hold?.()
    clientRequest.on('error', finish)
    observe(clientRequest, finish)
    clientRequest.end()
  })
}

/** Never fails: what could not be seen is undefined. */
async function inspectPort(address: Address, deps: PortProbeDeps): Promise<PortInfo> {
  const { clock } = deps
  const info: { -readonly [K in keyof PortInfo]: PortInfo[K] } = {
    ip: undefined,
    connectMs: undefined,
    chain: [],
    clock: undefined,
  }
  await sendProbeRequest(address, { ...deps, path: '/version' }, (clientRequest, finish) => {
    clientRequest.once('socket', (socket) => {
      let start = clock.now()
      socket.once('lookup', () => {
        start = clock.now()
      })
      socket.once('connect', () => {
        info.connectMs = clock.now() - start
        info.ip = socket.remoteAddress
      })
      socket.once('secureConnect', () => {
        if (socket instanceof TLSSocket) info.chain = chainOf(socket.getPeerX509Certificate())
      })
    })
    clientRequest.on('response', ({ headers }) => {
      const serverMs = Date.parse(headers.date ?? '')
      if (!Number.isNaN(serverMs)) info.clock = { serverMs, localMs: clock.wall() }
      finish()
    })
  })
  return info
}

/** More than any real chain has. */
const maxChainLength = 10

function chainOf(first: X509Certificate | undefined): X509Certificate[] {
  const chain: X509Certificate[] = []
  for (let next = first; next !== undefined && chain.length < maxChainLength; ) {
    chain.push(next)
    next = next.issuerCertificate
  }
  return chain
}

/** The port of an endpoint as it is typed. Fails where commands fail before they dial. */
export async function inspectEndpoint(
  endpoint: string,
  settings: TlsSettings,
  deps: Omit<PortProbeDeps, 'tls'>,
): Promise<{ address: Address; isSecure: boolean; view: PortInfo } | undefined> {
  const { addresses, secure } = parseEndpoints([endpoint], settings)
  const [address] = addresses
  if (address === undefined) return undefined
  const tls = secure ? await (await import('../tls.js')).readTls(settings) : undefined
  return { address, isSecure: secure, view: await inspectPort(address, { ...deps, tls }) }
}

/** For each question, to a port that is there. */
const timeoutMs = 1000

interface HttpProbeDeps extends ProbeDeps {
  readonly tls: TlsOptions | undefined
}

/** What makes the port useless to a client, though it answers. Undefined: nothing of this kind. */
export async function diagnoseOverHttp(
  address: Address,
  deps: HttpProbeDeps,
  facts: Observation['facts'],
): Promise<Observation | undefined> {
  const version = await fetchPath(address, '/version', deps)
  if (version === undefined) return undefined
  const { status, body } = version
  if (status >= 502 && status <= 504) {
    return { symptom: 'badGateway', facts: { ...facts, status: String(status) } }
  }
  if (!body.includes('"etcdserver"')) return undefined
  // Only members are told who the others are.
  const members = await fetchPath(address, '/members', deps)
  if (members?.status !== 200) return { symptom: 'httpProxy', facts }
  const client = clientUrl(members.body, address)
  return { symptom: 'peerPort', facts: { ...facts, ...(client && { client }) } }
}

/** Of the member at that port, else of any. */
function clientUrl(body: string, address: Address): string | undefined {
  try {
    const members: readonly { peerURLs?: string[]; clientURLs?: string[] }[] = JSON.parse(body)
    const port = 'port' in address ? `:${address.port}` : ''
    const match = members.find(({ peerURLs }) => peerURLs?.some((url) => url.endsWith(port)))
    return (match ?? members[0])?.clientURLs?.[0]
  } catch {
    return undefined
  }
}

interface ProbeResponse {
  readonly status: number
  readonly body: string
}

/** More than any of these answers has. */
const maxBodyBytes = 64 * 1024

async function fetchPath(
  address: Address,
  path: string,
  deps: HttpProbeDeps,
): Promise<ProbeResponse | undefined> {
  let result: ProbeResponse | undefined
  await sendProbeRequest(address, { ...deps, path, timeoutMs }, (clientRequest, finish) => {
    clientRequest.on('response', (response) => {
      let body = ''
      const done = (): void => {
        result = { status: response.statusCode ?? 0, body }
        finish()
      }
      response.setEncoding('utf8').on('data', (chunk: string) => {
        body += chunk
        if (body.length > maxBodyBytes) done()
      })
      response.on('end', done).on('error', finish)
    })
  })
  return result
}
