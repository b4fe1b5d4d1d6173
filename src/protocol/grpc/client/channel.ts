// This module is the entry point of the gRPC client. A channel represents one service that has
// several addresses. Calls wait until one address is reachable, and fail over to another when that
// connection is lost.
import type { TlsOptions } from '../address.js'
import { defaultUserAgent } from '../header-fields.js'
import type { RpcError } from '../status.js'
import { SecureDialer } from '../tls/secure-dial.js'
import type { CallOptions } from './call.js'
import { type ClientStream, StreamingCall } from './client-stream.js'
import { Dialer, type DialerOptions } from './dialer.js'
import type { AvoidOptions } from './pool.js'
import { sendUnaryCall } from './unary-call.js'

export type { Address, TlsOptions } from '../address.js'
export type { CallOptions } from './call.js'
export type { ClientStream } from './client-stream.js'
export { DialError, type DialFault } from './dial-error.js'
export type { DialDiagnoser, DialDiagnosis } from './dialer.js'

export interface ChannelOptions extends Omit<DialerOptions, 'isSpread' | 'tls' | 'userAgent'> {
  /** If true, calls after the first few are balanced round-robin across all reachable addresses. */
  readonly isSpread?: boolean
  /** If set, every connection uses TLS. */
  readonly tls?: TlsOptions
  /**
   * Returns the current TLS options. It is called before each new connection, and must return the
   * same object until the options change.
   */
  readonly getCurrentTls?: (() => TlsOptions) | undefined
  readonly sendMaxBytes: number
  readonly receiveMaxBytes: number
  readonly userAgent?: string
}

export interface Channel {
  /**
   * Sends one request and resolves with the response. The call waits for a connection until its
   * deadline.
   */
  unary(path: string, request: Uint8Array, options?: CallOptions): Promise<Buffer>
  /**
   * Starts a streaming call of any kind. Send requests with `write()`, and call `end()` after the
   * last one.
   */
  stream(path: string, options?: CallOptions): ClientStream
  /**
   * A human-readable error with the last connection failure of each address, or undefined if none
   * has failed since the last successful connection.
   */
  readonly lastConnectError: Error | undefined
  /** The number of established connections that have been lost or given up. */
  readonly disconnectCount: number
  /**
   * A number that grows whenever a connection is lost or no address can be reached, but not when
   * the channel leaves one server for another.
   */
  readonly lossCount?: number
  /** The measured round-trip time to the server that was reached last, if any has responded. */
  readonly roundTripMs?: number | undefined
  /**
   * Sends later calls to another address, if one is reachable. Calls in progress stay on their
   * connection. `failure` is the error of a call, and identifies the address to leave; the default
   * is the current one.
   */
  switchAddress(failure?: RpcError, options?: AvoidOptions): void
  /** Closes all connections immediately. Calls in progress fail with status Canceled. */
  close(): Promise<void>
}

/** A `Channel` that also exposes the state of its connection. */
export interface DialingChannel extends Channel {
  readonly everConnected: boolean
  /** The limit on concurrent streams of the server that was reached last, if any was. */
  readonly streamLimit: number | undefined
  /** The formatted address of the current connection, if there is one. */
  readonly peerAddress: string | undefined
}

/**
 * Creates a channel and starts connecting. Calls can be made before the connection is established.
 */
export function openChannel(options: ChannelOptions): DialingChannel {
  const { addresses, sendMaxBytes, receiveMaxBytes } = options
  const { keepaliveTimeMs, keepaliveTimeoutMs } = options
  if (addresses.length === 0) throw new TypeError('a channel needs at least one address')
  const { clock, random } = options
  const userAgent = options.userAgent ?? defaultUserAgent
  const keepalive = { keepaliveTimeMs, keepaliveTimeoutMs }
  const tls = options.tls && createSecureDialer(options.tls, options)
  const dialer = new Dialer({
    addresses,
    isSpread: options.isSpread === true,
    isPinned: options.isPinned,
    tls,
    userAgent,
    clock,
    random,
    authority: options.authority,
    probePath: options.probePath,
    probes: options.probes,
    diagnose: options.diagnose,
    getTlsProblem: options.getTlsProblem,
    lookup: options.lookup,
    tunnel: options.tunnel,
    ...keepalive,
  })
  const deps = { sendMaxBytes, receiveMaxBytes, dialer, clock }
  return {
    unary: (path, request, callOptions = {}) => sendUnaryCall(deps, path, request, callOptions),
    stream: (path, callOptions = {}) => new StreamingCall(deps, path, callOptions),
    get lastConnectError() {
      return dialer.lastError
    },
    get disconnectCount() {
      return dialer.disconnectCount
    },
    get lossCount() {
      return dialer.lossCount
    },
    get roundTripMs() {
      return dialer.roundTripMs
    },
    get everConnected() {
      return dialer.everConnected
    },
    get streamLimit() {
      return dialer.streamLimit
    },
    get peerAddress() {
      return dialer.currentConnection?.name
    },
    switchAddress: (failure, avoidance) => dialer.switchAddress(failure, avoidance),
    close: () => dialer.close(),
  }
}

/** Returns a TLS dialer that is recreated whenever the TLS options change. */
function createSecureDialer(
  initialOptions: TlsOptions,
  { getCurrentTls, lookup, tunnel }: ChannelOptions,
): Pick<SecureDialer, 'connect'> {
  let [lastOptions, dialer] = [initialOptions, new SecureDialer(initialOptions, { lookup, tunnel })]
  if (getCurrentTls === undefined) return dialer
  return {
    connect(address, now) {
      const options = getCurrentTls()
      if (options !== lastOptions)
        [lastOptions, dialer] = [options, new SecureDialer(options, { lookup, tunnel })]
      return dialer.connect(address, now)
    },
  }
}
