// channel.ts: the client end. A channel stands for one service behind several addresses: calls
// wait until one of them can be reached, and move to another when it goes away.
import type { TlsOptions } from '../address.js'
import { defaultUserAgent } from '../header-fields.js'
import { SecureDialer } from '../tls/secure-dial.js'
import type { CallOptions } from './call.js'
import { type ClientStream, StreamingCall } from './client-stream.js'
import { Dialer, type DialerOptions } from './dialer.js'
import { unaryCall } from './unary-call.js'

export type { Address, TlsOptions } from '../address.js'
export type { CallOptions } from './call.js'
export type { ClientStream } from './client-stream.js'
export { DialError, type DialFault } from './dial-error.js'
export type { DialDiagnoser, DialDiagnosis } from './dialer.js'

export interface ChannelOptions extends Omit<DialerOptions, 'isSpread' | 'tls' | 'userAgent'> {
  /** True: after the first few calls all addresses that answer are used in turn. */
  readonly isSpread?: boolean
  /** Present: every address is met with TLS. */
  readonly tls?: TlsOptions
  /** Asked before each connection what those are by now: the same object if nothing changed. */
  readonly renewedTls?: (() => TlsOptions) | undefined
  readonly sendMaxBytes: number
  readonly receiveMaxBytes: number
  readonly userAgent?: string
}

export interface Channel {
  /** One request, one answer. Waits for a connection until its deadline. */
  unary(path: string, request: Uint8Array, options?: CallOptions): Promise<Buffer>
  /** Any of the streaming kinds: write() and end() say when the requests are over. */
  stream(path: string, options?: CallOptions): ClientStream
  /** Why no address could be reached, for a person to read. */
  readonly lastConnectError: Error | undefined
  /** Later calls go to another address, if one answers; calls under way stay where they are. */
  switchAddress(): void
  /** Ends everything at once: calls under way fail as Canceled. */
  close(): Promise<void>
}

export interface DialingChannel extends Channel {
  readonly everConnected: boolean
  /** Name of the address in use now. */
  readonly peer: string | undefined
}

/** Starts to dial at once; calls need not wait for it. */
export function openChannel(options: ChannelOptions): DialingChannel {
  const { addresses, sendMaxBytes, receiveMaxBytes } = options
  const { keepaliveTimeMs, keepaliveTimeoutMs } = options
  if (addresses.length === 0) throw new TypeError('a channel needs at least one address')
  const { clock, random } = options
  const userAgent = options.userAgent ?? defaultUserAgent
  const keepalive = { keepaliveTimeMs, keepaliveTimeoutMs }
  const tls = options.tls && newSecureDialer(options.tls, options)
  const dialer = new Dialer({
    addresses,
    isSpread: options.isSpread === true,
    tls,
    userAgent,
    clock,
    random,
    diagnose: options.diagnose,
    lookup: options.lookup,
    ...keepalive,
  })
  const deps = { sendMaxBytes, receiveMaxBytes, dialer, clock }
  return {
    unary: (path, request, callOptions = {}) => unaryCall(deps, path, request, callOptions),
    stream: (path, callOptions = {}) => new StreamingCall(deps, path, callOptions),
    get lastConnectError() {
      return dialer.lastError
    },
    get everConnected() {
      return dialer.everConnected
    },
    get peer() {
      return dialer.current?.name
    },
    switchAddress: () => dialer.switchAddress(),
    close: () => dialer.close(),
  }
}

function newSecureDialer(
  initialOptions: TlsOptions,
  { renewedTls, lookup }: ChannelOptions,
): Pick<SecureDialer, 'connect'> {
  let [lastOptions, dialer] = [initialOptions, new SecureDialer(initialOptions, lookup)]
  if (renewedTls === undefined) return dialer
  return {
    connect(address, now) {
      const options = renewedTls()
      if (options !== lastOptions)
        [lastOptions, dialer] = [options, new SecureDialer(options, lookup)]
      return dialer.connect(address, now)
    },
  }
}
