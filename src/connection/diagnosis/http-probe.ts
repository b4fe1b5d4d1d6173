// This module inspects an endpoint's port with HTTP/1.1 requests instead of gRPC. It finds the
// connect latency, the certificates and the server's clock, and whether the port belongs to a proxy
// or is etcd's peer port.
import type { X509Certificate } from 'node:crypto'
import type { ClientRequest } from 'node:http'
import { isIP } from 'node:net'
import { TLSSocket } from 'node:tls'
import type { Member } from '../../protocol/etcd/gen/rpc.js'
import { type Address, formatAddress } from '../../protocol/grpc/address.js'
import { sentChain } from '../../protocol/grpc/tls/certificate-chain.js'
import type { TlsSettings } from '../connection.js'
import { parseEndpoints } from '../endpoints.js'
import { isSameAddress, withoutPeerUrls } from '../reach-member.js'
import type { Observation } from './diagnosis.js'
import type { DiagnoseDeps } from './probe.js'

export interface PortInfo {
  /**
   * The IP address that the host name resolved to. Undefined if no connection was made, for a
   * Unix socket, and through a proxy.
   */
  readonly ip: string | undefined
  /** The time taken to establish the connection, or undefined if that failed. */
  readonly connectMs: number | undefined
  /** The server's certificate followed by its issuers, as far as the server sends them. */
  readonly chain: readonly X509Certificate[]
  /**
   * The server's time from its Date header, which has a precision of one second, and the local time
   * at which it was received. Both are in Unix milliseconds.
   */
  readonly clock: { readonly serverMs: number; readonly localMs: number } | undefined
}

interface PortProbeDeps extends DiagnoseDeps {
  readonly timeoutMs: number
}

/**
 * Sends one request without verifying the server's certificate, which is checked when commands
 * connect. `observe` attaches listeners and calls `finish` when it has what it needs; otherwise the
 * request ends at the timeout.
 */
async function sendProbeRequest(
  address: Address,
  { path, clock, tls, timeoutMs, ...route }: PortProbeDeps & { path: string },
  observe: (clientRequest: ClientRequest, finish: () => void) => void,
): Promise<void> {
  const { startHttpRequest } = await import('./http-request.js')
  const tlsOptions = tls && {
    rejectUnauthorized: false,
    cert: tls.cert,
    key: tls.key,
    // SNI does not allow IP addresses.
    ...(tls.serverName && isIP(tls.serverName) === 0 && { servername: tls.serverName }),
  }
  return new Promise((resolve) => {
    const clientRequest = startHttpRequest(address, { path, route, tlsOptions })
    const finish = (): void => {
      timer.cancel()
      clientRequest.destroy()
      resolve()
    }
    const timer = clock.after(timeoutMs, finish)
    timer.hold?.()
    clientRequest.on('error', finish)
    observe(clientRequest, finish)
  })
}

/** Inspects a port. It never throws: anything that could not be determined is undefined. */
async function inspectPort(address: Address, deps: PortProbeDeps): Promise<PortInfo> {
  const { clock } = deps
  const info: { -readonly [K in keyof PortInfo]: PortInfo[K] } = {
    ip: undefined,
    connectMs: undefined,
    chain: [],
    clock: undefined,
  }
  let start = clock.now()
  const onConnect = (): void => {
    info.connectMs ??= clock.now() - start
  }
  // A TLS socket does not repeat the `connect` event of its tunnel.
  const { tunnel: open } = deps
  const tunnel = open && ((target: Address) => open(target).once('connect', onConnect))
  const options = { ...deps, tunnel, path: '/version' }
  await sendProbeRequest(address, options, (clientRequest, finish) => {
    clientRequest.once('socket', (socket) => {
      start = clock.now()
      socket.once('lookup', () => {
        start = clock.now()
      })
      socket.once('connect', () => {
        onConnect()
        info.ip = socket.remoteAddress
      })
      socket.once('secureConnect', () => {
        if (socket instanceof TLSSocket) info.chain = sentChain(socket.getPeerX509Certificate())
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

/**
 * Inspects the port of an endpoint, or returns undefined if the endpoint is invalid. Throws for
 * invalid TLS files, as commands do.
 */
export async function inspectEndpoint(
  endpoint: string,
  settings: TlsSettings,
  deps: Omit<PortProbeDeps, 'tls'>,
): Promise<{ address: Address; isSecure: boolean; portInfo: PortInfo } | undefined> {
  const { addresses, secure } = parseEndpoints([endpoint], settings)
  const [address] = addresses
  if (address === undefined) return undefined
  const tlsFiles = secure ? await import('../tls.js') : undefined
  const tls = await tlsFiles?.readTlsOptions(settings)
  return { address, isSecure: secure, portInfo: await inspectPort(address, { ...deps, tls }) }
}

/** The timeout of each request to a port that is known to be open. */
const timeoutMs = 1000

/**
 * Detects a port that responds to HTTP but is unusable for clients: a proxy or the peer port.
 * Returns undefined otherwise.
 */
export async function diagnoseOverHttp(
  address: Address,
  deps: DiagnoseDeps,
  facts: Observation['facts'],
): Promise<Observation | undefined> {
  const version = await fetchPath(address, '/version', deps)
  if (version === undefined) return undefined
  const { status, body } = version
  if (status >= 502 && status <= 504) {
    return { symptom: 'badGateway', facts: { ...facts, status: String(status) } }
  }
  if (!body.includes('"etcdserver"')) return undefined
  // Only the peer port serves /members.
  const members = await fetchPath(address, '/members', deps)
  if (members?.status !== 200) return { symptom: 'httpProxy', facts }
  return diagnosePeerPort(parseMembers(members.body), address, facts)
}

type ListedMember = Pick<Member, 'name' | 'peerURLs' | 'clientURLs'>

/** Parses the response to /members. A malformed response lists no members. */
function parseMembers(body: string): readonly ListedMember[] {
  const toUrls = (urls: unknown): string[] => (Array.isArray(urls) ? urls.map(String) : [])
  try {
    const members: readonly Partial<ListedMember>[] = JSON.parse(body)
    return members.map(({ name = '', peerURLs, clientURLs }) => ({
      name,
      peerURLs: toUrls(peerURLs),
      clientURLs: toUrls(clientURLs),
    }))
  } catch {
    return []
  }
}

/**
 * Blames the member that advertises this port to clients. Otherwise the endpoint is wrong, and the
 * remedy names a client URL, preferably one of a member with this peer port.
 */
export function diagnosePeerPort(
  members: readonly ListedMember[],
  address: Address,
  facts: Observation['facts'],
): Observation {
  const blame = ({ name }: ListedMember): Observation => ({
    symptom: 'peerPortAdvertised',
    facts: { ...facts, advertiser: name },
  })
  const isProbed = (url: string): boolean => isSameAddress(url, formatAddress(address))
  const advertiser = members.find(({ clientURLs }) => clientURLs.some(isProbed))
  if (advertiser !== undefined) return blame(advertiser)
  const port = 'port' in address ? `:${address.port}` : ''
  const owners = members.filter(({ peerURLs }) => peerURLs.some((url) => url.endsWith(port)))
  const started = [...owners, ...members].filter(({ clientURLs }) => clientURLs.length > 0)
  const [client] = withoutPeerUrls(
    started.flatMap(({ clientURLs }) => clientURLs),
    members.flatMap(({ peerURLs }) => peerURLs),
  )
  if (client === undefined && started[0] !== undefined) return blame(started[0])
  return { symptom: 'peerPort', facts: { ...facts, ...(client && { client }) } }
}

interface ProbeResponse {
  readonly status: number
  readonly body: string
}

/** The size at which reading a response stops. None of the expected responses is that large. */
const maxBodyBytes = 64 * 1024

async function fetchPath(
  address: Address,
  path: string,
  deps: DiagnoseDeps,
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
