// This module builds the HTTP transport for S3, STS and SSO. It adds what the AWS SDK lacks: the
// proxy variables, a CA bundle, and a timeout for transfers that stall.
import { once } from 'node:events'
import type { AgentOptions } from 'node:https'
import net from 'node:net'
import { TLSSocket } from 'node:tls'
import { NodeHttpHandler } from '@smithy/node-http-handler'
import { HttpsProxyAgent } from 'https-proxy-agent'
import { systemClock } from '../../platform/time/clock.js'
import { withoutUserInfo } from '../../platform/user-info.js'
import { BucketError } from './errors.js'
import type { Env } from './profile.js'
import { type RequestHandler, stallError, withStallTimeout } from './stall-timeout.js'
import { withoutTokenEcho } from './token-echo.js'

interface TransportOptions {
  readonly env: Env
  /** The certificates that replace the system's, in PEM format. */
  readonly ca: Buffer | undefined
  /** How long a connection may transfer no byte. A slow transfer may take any time. */
  readonly stallTimeoutMs: number
}

/** The handler returns the body of each response as a Buffer. */
export function createRequestHandler(options: TransportOptions): RequestHandler {
  // A socket moves in real time, whichever clock drives the retries.
  const timeout = { clock: systemClock, timeoutMs: options.stallTimeoutMs }
  return withoutTokenEcho(withStallTimeout(createProxyAwareHandler(options), timeout))
}

function createProxyAwareHandler({ env, ca, stallTimeoutMs }: TransportOptions): RequestHandler {
  const agentOptions = { keepAlive: true, ...(ca && { ca }) }
  const direct = new NodeHttpHandler({ httpsAgent: agentOptions })
  const proxy = env.https_proxy || env.HTTPS_PROXY
  if (!proxy) return direct
  const noProxy = env.no_proxy || env.NO_PROXY || ''
  let proxied: RequestHandler | undefined
  return {
    handle(request, requestOptions) {
      const { protocol, hostname, port = 443 } = request
      if (protocol !== 'https:' || matchesNoProxy({ hostname, port }, noProxy)) {
        return direct.handle(request, requestOptions)
      }
      // The agent is created at its first use, so that an invalid URL fails only if it matters.
      proxied ??= new NodeHttpHandler({
        httpsAgent: proxyAgent(proxy, agentOptions, stallTimeoutMs),
      })
      return proxied.handle(request, requestOptions)
    },
  }
}

/** `HttpsProxyAgent` decodes the login after it has opened a socket, and would leave that open. */
function isValidUrl(url: string): boolean {
  try {
    const { username, password } = new URL(url)
    decodeURIComponent(`${username}:${password}`)
    return true
  } catch {
    return false
  }
}

function proxyAgent(
  proxy: string,
  options: AgentOptions,
  timeoutMs: number,
): HttpsProxyAgent<string> {
  const url = proxy.includes('://') ? proxy : `http://${proxy}`
  if (!/^https?:/i.test(url) || !isValidUrl(url)) {
    const problem = 'HTTPS_PROXY must be a URL such as http://proxy.example.com:3128'
    const shown = withoutUserInfo(url)
    const isLoginInvalid = /^https?:/i.test(shown) && URL.canParse(shown)
    const detail = isLoginInvalid ? 'with its user and password percent-encoded' : `not ${shown}`
    throw new BucketError(`${problem}, ${detail}`, { code: 'EINVAL' })
  }
  const agent = new HttpsProxyAgent(url, options)
  // The constructor applies the options only to the connection to the proxy. The connection inside
  // the tunnel needs the CA bundle too.
  Object.assign(agent.options, options)
  const connect = agent.connect.bind(agent)
  agent.connect = async (...args) => waitForHandshake(await connect(...args), timeoutMs)
  return agent
}

/**
 * Node 26 fails a request with "socket hang up" if its socket has unread data. In a new tunnel,
 * that can be the server's part of the TLS handshake, so the request gets the socket only after it.
 */
async function waitForHandshake(socket: net.Socket, timeoutMs: number): Promise<net.Socket> {
  // If the proxy refused the tunnel, the socket only replays its response.
  if (!(socket instanceof TLSSocket)) return socket
  // Aborting the request cannot close a socket that it does not have yet.
  const timer = systemClock.after(timeoutMs, () => socket.destroy(stallError()))
  await once(socket, 'secureConnect').finally(() => timer.cancel())
  return socket
}

/**
 * Returns whether NO_PROXY excludes the server. An entry is `*`, a domain (which includes its
 * subdomains), an IP address or a CIDR range. A domain or an address may have a port.
 */
export function matchesNoProxy(
  { hostname, port }: { hostname: string; port: number },
  noProxy: string,
): boolean {
  const address = hostname.replace(/^\[(.*)\]$/, '$1')
  const names = [address, hostname, `${hostname}:${port}`]
  const entries = noProxy.toLowerCase().match(/[^\s,]+/g) ?? []
  return entries.some((entry) => {
    if (entry === '*') return true
    if (entry.includes('/')) return isInRange(address, entry)
    const domain = entry.replace(/^\*?\./, '')
    return names.some((name) => name === domain || name.endsWith(`.${domain}`))
  })
}

function isInRange(address: string, cidr: string): boolean {
  const [, network = '', prefixLength] = /^(.*)\/(\d+)$/.exec(cidr) ?? []
  const version = net.isIP(network)
  const bits = Number(prefixLength)
  if (version === 0 || version !== net.isIP(address) || bits > (version === 4 ? 32 : 128)) {
    return false
  }
  const family = version === 4 ? 'ipv4' : 'ipv6'
  const range = new net.BlockList()
  range.addSubnet(network, bits, family)
  return range.check(address, family)
}
