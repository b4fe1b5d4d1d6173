// `LoginTokenSource` connects the state machine `Login` to a channel. It sends the attempts to log
// in, and lets each call wait for them until its own deadline.
import type { Secret } from '../../platform/secret.js'
import { waitAtMost } from '../../platform/time/pause.js'
import type { CallOptions as ChannelCallOptions } from '../../protocol/grpc/client/channel.js'
import { RpcError } from '../../protocol/grpc/status.js'
import { createMetadata, type Transport } from '../channel/transport.js'
import type { LoginOptions } from '../contracts/calls.js'
import type { Token } from '../contracts/shared-login.js'
import { isUnavailable } from '../errors.js'
import { chooseRecovery } from '../failure-rules.js'
import { withRetry } from '../retry.js'
import { type AttemptOptions, isRenewable, Login, type LoginDeps } from './login.js'
import { isSimpleToken, probeToken, type TokenRequest, type TokenSource } from './token-source.js'

/** The check of a login's token may be short, because a wrong result costs only a login. */
const checkTimeout = { minMs: 500, roundTrips: 3 }

export class LoginTokenSource implements TokenSource {
  readonly #transport: Transport
  readonly #login: Login
  /** The running check of a token, which resolves with the error for an invalid one. */
  #overdueCheck: { token: Secret; error: Promise<unknown> } | undefined

  constructor(transport: Transport, deps: Omit<LoginDeps, 'send' | 'getLossCount'>) {
    this.#transport = transport
    this.#login = new Login({
      ...deps,
      send: (path, request, options) => this.#send(path, request, options),
      getLossCount: () => transport.channel?.lossCount ?? 0,
    })
  }

  get text(): Secret | undefined {
    return this.#login.state.token?.text
  }

  readyToken(): Token | undefined {
    const { name, token } = this.#login.state
    return name === 'loggedIn' ? token : undefined
  }

  async waitForToken({ deadline, signal, acceptsSuspect }: TokenRequest): Promise<Token> {
    const { clock } = this.#transport
    try {
      const ms = this.#transport.timeLeft(deadline).deadlineMs
      const token = await waitAtMost(this.#login.attemptFor(ms), { clock, ms, signal })
      if (token === undefined) throw this.#transport.deadlineError()
      return token
    } catch (error) {
      const { token } = this.#login.state
      if (acceptsSuspect && token !== undefined && isUnavailable(error)) return token
      throw error
    }
  }

  readonly isRenewable = isRenewable

  async login(
    { deadlineMs, signal, isLongLived }: LoginOptions,
    closed: AbortSignal,
  ): Promise<void> {
    if (this.#login.state.name !== 'loggedOut') return
    const transport = this.#transport
    const { clock } = transport
    const deadline = transport.deadlineAfter(deadlineMs)
    // Each attempt has all of the remaining time and waits for a leader, as etcdctl's does.
    const attempt = () => {
      const options = { timeoutMs: transport.timeLeft(deadline).deadlineMs, needsLeader: false }
      return waitAtMost(this.#login.attempt(options), { clock, ms: undefined, signal })
    }
    const signals = [signal, closed]
    await withRetry(attempt, transport, { isRepeatable: true, isLongLived, deadline, signals })
  }

  reportFailure(token: Token, error: unknown, options?: { isWatch: boolean }): void {
    this.#login.reportFailure(token, error, options)
  }

  /**
   * A member holds a call with a simple token from before a restore forever, and nothing else may
   * reveal the restore, for example behind a proxy. If the member serves other calls meanwhile, the
   * token is therefore checked, and a call with an invalid one is retried after a login.
   */
  overdueOption({ text: token }: Token): Pick<ChannelCallOptions, 'onOverdue'> | undefined {
    if (token === undefined || !isSimpleToken(token)) return undefined
    const onOverdue = async (end: (error: RpcError) => void): Promise<void> => {
      if (this.#overdueCheck?.token !== token) {
        const { minMs, roundTrips } = checkTimeout
        const timeoutMs = minMs + roundTrips * (this.#transport.channel?.roundTripMs ?? 0)
        const error = probeToken(token, this.#transport, timeoutMs).catch((error: unknown) => error)
        this.#overdueCheck = { token, error }
      }
      const check = this.#overdueCheck
      const error = await check.error
      if (this.#overdueCheck === check) this.#overdueCheck = undefined
      if (error instanceof RpcError) end(error)
    }
    return { onOverdue: (end) => void onOverdue(end) }
  }

  #send(
    path: string,
    request: Uint8Array,
    { timeoutMs, needsLeader }: AttemptOptions,
  ): Promise<Buffer> {
    const { signal, isSecure, endpointCount } = this.#transport
    return this.#transport
      .requireChannel()
      .unary(path, request, {
        metadata: createMetadata(undefined, { needsLeader }),
        // Without TLS, the password waits until the port has turned out to speak plain HTTP/2.
        idempotent: isSecure,
        isRepeatable: true,
        isForwarded: true,
        ...(signal && { signal }),
        ...(timeoutMs !== undefined && { deadlineMs: timeoutMs }),
      })
      .catch((error: unknown) => {
        // The waiting calls get an error of their own, which does not identify the server.
        if (chooseRecovery(error, { isRepeatable: true, endpointCount }) === 'switch')
          this.#transport.switchAddress(error)
        throw error
      })
  }
}
