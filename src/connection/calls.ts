// This module sends the RPCs of a connection. It takes the auth token from a `TokenSource`, sends
// each attempt on the `Transport`, repeats it as `retry.ts` decides, and converts the final error.
// Its callers deal only in method paths and encoded messages.

import { toCallSignal } from '../platform/abort/call-signal.js'
import { LinkedAbortController } from '../platform/abort/linked-abort.js'
import type { Random } from '../platform/random.js'
import type { Secret } from '../platform/secret.js'
import type { Clock } from '../platform/time/clock.js'
import { waitAtMost } from '../platform/time/pause.js'
import { closingError } from '../protocol/grpc/status.js'
import type { TokenRequest, TokenSource } from './auth/token-source.js'
import { createMetadata, type Transport } from './channel/transport.js'
import type { CallEffect } from './codecs/method-codec.js'
import type { ConnectDeps } from './connection.js'
import type {
  CallOptions,
  CallStream,
  Calls,
  LoginOptions,
  RecoveredFailure,
  StreamOptions,
  TokenCheckOptions,
} from './contracts/calls.js'
import { pendingConfirmation } from './contracts/lease-signal.js'
import { convertCallError, isTokenMissing, withFailedCall, withUnknownOutcome } from './errors.js'
import { chooseRecovery, mayHaveBeenApplied } from './failure-rules.js'
import { withRetry } from './retry.js'

interface CallerDeps extends Pick<ConnectDeps, 'signal' | 'onError'> {
  readonly transport: Transport
  readonly tokens: TokenSource
  /** Replaces the server's error for a call without a login. */
  readonly createNoLoginError?: (() => Error) | undefined
}

/** The values that all attempts of a unary call share. */
interface UnaryCall extends TokenRequest {
  readonly path: string
  readonly request: Uint8Array
  readonly effect: CallEffect
  readonly options: CallOptions
  /** The caller's own signal. `signal` combines it with that of the connection. */
  readonly callSignal: AbortSignal | undefined
  /** Counts an attempt that is about to be sent, and returns its number. */
  countAttempt(): number
  recordUnknownOutcome(): void
}

const traitsByEffect = {
  read: { isRepeatable: true, needsLeader: false },
  repeatable: { isRepeatable: true, needsLeader: true },
  write: { isRepeatable: false, needsLeader: true },
  local: { isRepeatable: false, needsLeader: false },
} satisfies Record<CallEffect, unknown>

export class Caller implements Calls {
  readonly clock: Clock
  readonly random: Random
  readonly #transport: Transport
  readonly #tokens: TokenSource
  readonly #onError: CallerDeps['onError']
  readonly #createNoLoginError: CallerDeps['createNoLoginError']
  readonly #closeController: AbortController
  #lastStreamFailure: RecoveredFailure | undefined

  constructor({ transport, tokens, signal, onError, createNoLoginError }: CallerDeps) {
    this.clock = transport.clock
    this.random = transport.random
    this.#transport = transport
    this.#tokens = tokens
    this.#onError = onError
    this.#createNoLoginError = createNoLoginError
    this.#closeController = new LinkedAbortController(signal)
  }

  close(): void {
    this.#closeController.abort(closingError({ unprocessed: false }))
  }

  createController(...signals: readonly (AbortSignal | undefined)[]): AbortController {
    return new LinkedAbortController(this.#closeController.signal, ...signals)
  }

  async unary(
    path: string,
    request: Uint8Array,
    effect: CallEffect,
    options: CallOptions = {},
  ): Promise<Buffer> {
    const transport = this.#transport
    const { isRepeatable, needsLeader } = traitsByEffect[effect]
    const callSignal = toCallSignal(options.signal)
    // The signal of `#closeController` is not needed, because closing the channel ends its calls.
    const linked =
      callSignal && transport.signal && new LinkedAbortController(callSignal, transport.signal)
    let attemptCount = 0
    let isOutcomeUnknown = false
    const call: UnaryCall = {
      path,
      request,
      effect,
      options,
      callSignal,
      signal: linked?.signal ?? callSignal ?? transport.signal,
      deadline: transport.deadlineAfter(options.deadlineMs),
      acceptsSuspect: effect === 'read',
      countAttempt: () => ++attemptCount,
      recordUnknownOutcome() {
        isOutcomeUnknown = true
        options.onUnknownOutcome?.()
      },
    }
    try {
      return await withRetry(() => this.#sendAttempt(call), transport, {
        isRepeatable,
        needsLeader,
        isLongLived: options.isLongLived,
        deadline: call.deadline,
        signals: [callSignal, this.#closeController.signal],
        isTokenRenewable: this.isTokenRenewable,
      })
    } catch (error) {
      const converted = withFailedCall({ path, request }, this.convertError(error, options))
      throw isOutcomeUnknown ? withUnknownOutcome(converted) : converted
    } finally {
      linked?.abort()
    }
  }

  async #sendAttempt(call: UnaryCall): Promise<Buffer> {
    const { path, request, effect, options, deadline, signal, recordUnknownOutcome } = call
    const { metadata, receiveMaxBytes, onData } = options
    const { isRepeatable, needsLeader } = traitsByEffect[effect]
    const transport = this.#transport
    const token = this.#tokens.readyToken(call) ?? (await this.#tokens.waitForToken(call))
    // Every attempt checks the lease, because the machine may have slept since the call began.
    for (;;) {
      const pending = pendingConfirmation(call.callSignal) ?? pendingConfirmation(transport.signal)
      if (pending === undefined) break
      const ms = transport.timeLeft(deadline).deadlineMs
      await waitAtMost(pending, { clock: this.clock, ms, signal })
    }
    try {
      return await transport.requireChannel().unary(path, request, {
        attempt: call.countAttempt(),
        metadata: { ...createMetadata(token.text, { needsLeader }), ...metadata },
        idempotent: effect === 'read',
        isRepeatable,
        ...(effect === 'repeatable' && { isForwarded: true, onRepeat: recordUnknownOutcome }),
        ...(isRepeatable && this.#tokens.overdueOption?.(token)),
        ...(receiveMaxBytes !== undefined && { receiveMaxBytes }),
        ...(onData && { onData }),
        ...(signal && { signal }),
        ...transport.timeLeft(deadline),
      })
    } catch (error) {
      if (effect !== 'read' && mayHaveBeenApplied(error, { needsLeader })) recordUnknownOutcome()
      this.#tokens.reportFailure?.(token, error)
      throw error
    }
  }

  async stream(path: string, options: StreamOptions): Promise<CallStream> {
    const { deadlineMs, needsLeader = false, ...rest } = options
    const tokens = this.#tokens
    const deadline = this.#transport.deadlineAfter(deadlineMs)
    const request = { deadline, signal: options.signal, acceptsSuspect: false }
    const token = tokens.readyToken(request) ?? (await tokens.waitForToken(request))
    const stream = this.#transport.requireChannel().stream(path, {
      ...rest,
      metadata: createMetadata(token.text, { needsLeader }),
      // All of etcd's streams are read-only or renew a lease, so they are safe to repeat.
      isRepeatable: true,
      isForwarded: options.onRepeat !== undefined,
      ...tokens.overdueOption?.(token),
      ...this.#transport.timeLeft(deadline),
    })
    return Object.assign(stream, {
      reportFailure(error: unknown): boolean {
        tokens.reportFailure?.(token, error, { isWatch: path.endsWith('/Watch') })
        return tokens.isRenewable(error)
      },
    })
  }

  async login(options: LoginOptions): Promise<void> {
    try {
      await this.#tokens.login?.(options, this.#closeController.signal)
    } catch (error) {
      throw this.convertError(error)
    }
  }

  getToken(): Secret | undefined {
    return this.#tokens.text
  }

  async checkToken(options: TokenCheckOptions): Promise<void> {
    await this.#tokens.check?.(options)
  }

  readonly isTokenRenewable = (error: unknown): boolean => this.#tokens.isRenewable(error)

  readonly switchAddress = (failure?: unknown): void => this.#transport.switchAddress(failure)

  recoverStream(error: unknown): boolean {
    const { endpointCount } = this.#transport
    const recovery = chooseRecovery(error, { isRepeatable: true, isLongLived: true, endpointCount })
    if (recovery === 'switch') this.switchAddress(error)
    if (recovery === 'giveUp') return false
    const converted = this.convertError(error)
    if (converted instanceof Error)
      this.#lastStreamFailure = { error: converted, atMs: this.clock.now() }
    return true
  }

  getLastStreamFailure(): RecoveredFailure | undefined {
    return this.#lastStreamFailure
  }

  convertError(error: unknown, { signal }: CallOptions = {}): unknown {
    const noLoginError = isTokenMissing(error) ? this.#createNoLoginError?.() : undefined
    const converted = convertCallError(noLoginError ?? error, {
      aborted: toCallSignal(signal)?.aborted === true || this.#transport.signal?.aborted === true,
      lastConnectError: this.#transport.channel?.lastConnectError,
    })
    this.#onError?.(converted)
    return converted
  }
}
