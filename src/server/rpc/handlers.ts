// This module provides the functions with which an RPC service declares its methods and wraps its
// streams.
import type { Metadata } from '../../protocol/grpc/header-fields.js'
import { splitMessages } from '../../protocol/grpc/message-framing.js'
import {
  type Handler,
  isAborted,
  type Peer,
  type ServerStream,
  type StreamHandler,
  type UnaryHandler,
} from '../../protocol/grpc/server/server.js'
import type { Outcome } from '../apply.js'

export type MethodTable = readonly (readonly [path: string, handler: Handler])[]

export const unary = (handle: UnaryHandler): Handler => ({ kind: 'unary', handle })

export const streaming = (handle: StreamHandler): Handler => ({ kind: 'stream', handle })

interface StreamOverrides extends Partial<Pick<ServerStream, 'write' | 'writeFramed'>> {
  /** Replaces the iteration over the client's messages. */
  read?(): AsyncIterator<Buffer>
}

/** Returns a view of `stream` with some of its read or write methods replaced. */
export const overrideStream = (stream: ServerStream, overrides: StreamOverrides): ServerStream =>
  new StreamView(stream, overrides)

/** This is a class because an object literal with getters is many times slower to create. */
class StreamView implements ServerStream {
  readonly #stream: ServerStream
  readonly #overrides: StreamOverrides

  constructor(stream: ServerStream, overrides: StreamOverrides) {
    this.#stream = stream
    this.#overrides = overrides
  }

  get path(): string {
    return this.#stream.path
  }

  get peer(): Peer {
    return this.#stream.peer
  }

  get metadata(): Metadata {
    return this.#stream.metadata
  }

  get signal(): AbortSignal {
    return this.#stream.signal
  }

  get isAborted(): boolean {
    return isAborted(this.#stream)
  }

  write(...messages: Uint8Array[]): Promise<void> {
    return this.#overrides.write?.(...messages) ?? this.#stream.write(...messages)
  }

  /** If only `write` is overridden, this is undefined, because the original would bypass it. */
  get writeFramed(): ServerStream['writeFramed'] {
    const { write, writeFramed } = this.#overrides
    if (write !== undefined || writeFramed !== undefined) return writeFramed
    return this.#stream.writeFramed?.bind(this.#stream)
  }

  [Symbol.asyncIterator](): AsyncIterator<Buffer> {
    return this.#overrides.read?.() ?? this.#stream[Symbol.asyncIterator]()
  }
}

/**
 * Iterates over the client's messages, and passes each to `onMessage` first, which may throw to
 * reject it. `onError` observes the error if receiving fails. An async generator would do the same
 * with several times as many promises.
 */
export function inspectMessages(
  stream: ServerStream,
  onMessage: (message: Buffer) => void,
  onError?: (error: unknown) => void,
): AsyncIterator<Buffer> {
  const messages = stream[Symbol.asyncIterator]()
  const inspect = (result: IteratorResult<Buffer>) => {
    if (result.done !== true) onMessage(result.value)
    return result
  }
  const rethrow =
    onError &&
    ((error: unknown): never => {
      onError(error)
      throw error
    })
  return {
    next: () => messages.next().then(inspect, rethrow),
    return: async () => (await messages.return?.()) ?? { value: undefined, done: true },
  }
}

/**
 * Returns the `writeFramed` method of a stream. For a stream without one, it returns a fallback
 * that writes copies of the messages.
 */
export const framedWriter = (stream: ServerStream): NonNullable<ServerStream['writeFramed']> =>
  stream.writeFramed?.bind(stream) ??
  (({ bytes, count }) => stream.write(...splitMessages({ bytes: Buffer.from(bytes), count })))

/** Builds the method table of a service. `name` includes the package, as in `etcdserverpb.KV`. */
export const service = (name: string, methods: Readonly<Record<string, Handler>>): MethodTable =>
  Object.entries(methods).map(([method, handler]) => [`/${name}/${method}`, handler])

export type OutcomeOf<K extends Outcome['kind']> = Extract<Outcome, { kind: K }>

/**
 * Narrows an outcome to `kind`. The applier returns a fixed kind for each type of request, so a
 * mismatch is a bug.
 */
export function expectOutcome<K extends Outcome['kind']>(outcome: Outcome, kind: K): OutcomeOf<K> {
  if (outcome.kind !== kind)
    throw new Error(`internal error: ${outcome.kind} is not an outcome of kind ${kind}`)
  return outcome as OutcomeOf<K>
}
