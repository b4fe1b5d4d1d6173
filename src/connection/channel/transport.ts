// `Transport` is a connection's channel as calls and logins use it: it converts deadlines to the
// time limit of an attempt, and leaves an endpoint that cannot serve.
import { toCallSignal } from '../../platform/abort/call-signal.js'
import { ContextError } from '../../platform/abort/context-error.js'
import type { Random } from '../../platform/random.js'
import type { Secret } from '../../platform/secret.js'
import type { Clock } from '../../platform/time/clock.js'
import { apiVersion } from '../../protocol/etcd/version.js'
import type { Channel } from '../../protocol/grpc/client/channel.js'
import type { ConnectDeps } from '../connection.js'
import { NoAddressError } from '../errors.js'
import { classifyFailure, statusOf } from '../failure-rules.js'
import type { OpenedChannel } from './channel.js'

export class Transport {
  readonly clock: Clock
  readonly random: Random
  /** Cancels every call of the connection. */
  readonly signal: AbortSignal | undefined
  /** It is undefined if no endpoint is a valid address. */
  readonly channel: Channel | undefined
  readonly endpointCount: number
  /** Whether the endpoints use TLS. */
  readonly isSecure: boolean
  readonly #problems: readonly string[]

  constructor(opened: OpenedChannel, { clock, random, signal }: ConnectDeps) {
    this.clock = clock
    this.random = random
    this.signal = toCallSignal(signal)
    this.channel = opened.channel
    this.endpointCount = opened.endpointCount
    this.isSecure = opened.isSecure
    this.#problems = opened.problems
  }

  requireChannel(): Channel {
    if (this.channel !== undefined) return this.channel
    const cause = new NoAddressError(this.#problems.join('; '))
    throw new ContextError('deadlineExceeded', { cause })
  }

  /** See `Calls.switchAddress`. */
  switchAddress(failure?: unknown): void {
    if (this.endpointCount <= 1) return
    const keepsRejecting = classifyFailure(failure) === 'wrongMember'
    this.channel?.switchAddress(statusOf(failure), { keepsRejecting })
  }

  deadlineAfter(ms: number | undefined): number | undefined {
    return ms === undefined ? undefined : this.clock.now() + ms
  }

  /** Returns the time limit of an attempt. Throws if the deadline has passed. */
  timeLeft(deadline: number | undefined): { deadlineMs?: number } {
    if (deadline === undefined) return {}
    const deadlineMs = deadline - this.clock.now()
    if (deadlineMs > 0) return { deadlineMs }
    throw this.deadlineError()
  }

  deadlineError(): ContextError {
    return new ContextError('deadlineExceeded', { cause: this.channel?.lastConnectError })
  }
}

/** With `needsLeader`, a member that has no leader rejects the call or ends the stream. */
export function createMetadata(
  token: Secret | undefined,
  { needsLeader }: { needsLeader: boolean },
): Readonly<Record<string, string>> {
  return {
    'client-api-version': apiVersion,
    ...(token !== undefined && { token: token.reveal() }),
    ...(needsLeader && { hasleader: 'true' }),
  }
}
