// This module injects faults between a test server and its clients, so that a test can check how
// its client handles them. Faults select RPCs by a method name such as 'Put' or 'KV/Put'; '*'
// matches all methods.

import type { Clock } from '../../platform/time/clock.js'
import { toMilliseconds } from '../../protocol/etcd/duration.js'
import type { Handler, ServerCall, ServerStream } from '../../protocol/grpc/server/server.js'
import { RpcError, type StatusCode, statusName } from '../../protocol/grpc/status.js'
import { overrideStream, streaming, unary } from '../../server/rpc/handlers.js'

/** Describes the error that `Faults.fail` injects. */
export interface Failure {
  /** The gRPC status, such as 14, 'UNAVAILABLE' or 'Unavailable'. Default: Unavailable. */
  code?: StatusCode | string
  message?: string
  /** The number of calls that fail. Default: 1. */
  times?: number
}

/** The faults that a test can inject between a server and its clients. */
export interface Faults {
  /** Drops every client connection. The server keeps listening. */
  dropConnections(): void
  /** Holds back all new calls and all stream responses until `resume` is called. */
  pause(): void
  resume(): void
  /** Delays each call of `method` by `duration`. A duration of 0 removes the delay. */
  latency(method: string, duration: number | string): void
  /** Makes the next call of `method` fail, or the next `failure.times` calls. */
  fail(method: string, failure?: Failure): void
  /** Removes all injected faults. */
  clear(): void
}

interface PendingFailure {
  method: string
  error: RpcError
  remaining: number
}

export class FaultInjector implements Faults {
  readonly #clock: Clock
  readonly #latencies = new Map<string, number>()
  #failures: PendingFailure[] = []
  #pauseGate: { opened: Promise<void>; open: () => void } | undefined
  #dropConnections: () => void = () => {}

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /**
   * Sets the function that drops connections, which is available only after the server has started.
   */
  setDropConnections(drop: () => void): void {
    this.#dropConnections = drop
  }

  dropConnections(): void {
    this.#dropConnections()
  }

  pause(): void {
    if (this.#pauseGate !== undefined) return
    let open = (): void => {}
    const opened = new Promise<void>((resolve) => {
      open = resolve
    })
    this.#pauseGate = { opened, open }
  }

  resume(): void {
    this.#pauseGate?.open()
    this.#pauseGate = undefined
  }

  latency(method: string, duration: number | string): void {
    const ms = toMilliseconds(duration)
    if (ms > 0) this.#latencies.set(method, ms)
    else this.#latencies.delete(method)
  }

  fail(method: string, { code = 'Unavailable', message, times = 1 }: Failure = {}): void {
    const status = parseStatusCode(code)
    const text = message ?? `the test injected a failure into ${method}`
    this.#failures.push({ method, error: new RpcError(status, text), remaining: times })
  }

  clear(): void {
    this.resume()
    this.#latencies.clear()
    this.#failures = []
  }

  /** Wraps a gRPC handler so that the injected faults apply to it. */
  readonly wrap = (path: string, handler: Handler): Handler => {
    if (handler.kind === 'unary') {
      return unary((request, call) => {
        if (!this.#isActive) return handler.handle(request, call)
        return this.#applyFaults(path, call).then(() => handler.handle(request, call))
      })
    }
    return streaming(async (stream) => {
      if (this.#isActive) await this.#applyFaults(path, stream)
      await handler.handle(this.#pausable(stream))
    })
  }

  get #isActive(): boolean {
    return this.#pauseGate !== undefined || this.#latencies.size > 0 || this.#failures.length > 0
  }

  async #applyFaults(path: string, call: ServerCall): Promise<void> {
    const failure = this.#failures.find(({ method }) => matchesMethod(method, path))
    if (failure !== undefined) {
      failure.remaining--
      if (failure.remaining <= 0)
        this.#failures = this.#failures.filter((candidate) => candidate !== failure)
      throw failure.error
    }
    for (const [method, ms] of this.#latencies) {
      if (matchesMethod(method, path)) await this.#wait(ms, call.signal)
    }
    await this.#pauseGate?.opened
    call.signal.throwIfAborted()
  }

  #wait(ms: number, signal: AbortSignal): Promise<void> {
    if (signal.aborted) return Promise.resolve()
    return new Promise((resolve) => {
      const timer = this.#clock.after(ms, resolve)
      timer.hold?.()
      signal.addEventListener('abort', () => {
        timer.cancel()
        resolve()
      })
    })
  }

  #pausable(stream: ServerStream): ServerStream {
    return overrideStream(stream, {
      write: (...messages) => {
        if (this.#pauseGate === undefined) return stream.write(...messages)
        return this.#pauseGate.opened.then(() => stream.write(...messages))
      },
    })
  }
}

const matchesMethod = (name: string, path: string): boolean =>
  name === '*' || path === name || path.endsWith(`/${name}`) || path.endsWith(`.${name}`)

function parseStatusCode(code: StatusCode | string): StatusCode {
  if (typeof code === 'number') return code
  const normalize = (text: string) => text.replaceAll('_', '').toUpperCase()
  const status = errorCodes.find(
    (candidate) => normalize(statusName(candidate)) === normalize(code),
  )
  if (status === undefined) throw new TypeError(`'${code}' is not a gRPC status`)
  return status
}

/** All gRPC status codes except 0 (OK). */
const errorCodes: readonly StatusCode[] = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16]
