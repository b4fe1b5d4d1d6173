// This module provides the functions with which an RPC service declares its methods and wraps its
// streams.
import { splitMessages } from '../../protocol/grpc/message-framing.js'
import type {
  Handler,
  ServerStream,
  StreamHandler,
  UnaryHandler,
} from '../../protocol/grpc/server/server.js'
import type { Outcome } from '../apply.js'

export type MethodTable = readonly (readonly [path: string, handler: Handler])[]

export const unary = (handle: UnaryHandler): Handler => ({ kind: 'unary', handle })

export const streaming = (handle: StreamHandler): Handler => ({ kind: 'stream', handle })

/**
 * Returns a view of `stream` with some of its read or write methods replaced. `metadata` and
 * `signal` are still read lazily.
 */
export function overrideStream(
  stream: ServerStream,
  overrides: Partial<Pick<ServerStream, 'write' | 'writeFramed' | typeof Symbol.asyncIterator>>,
): ServerStream {
  // If `write` is overridden, the original `writeFramed` would bypass it, so it is dropped unless
  // it is overridden too.
  const writeFramed = overrides.write === undefined ? stream.writeFramed?.bind(stream) : undefined
  return {
    ...(writeFramed && { writeFramed }),
    path: stream.path,
    peer: stream.peer,
    get metadata() {
      return stream.metadata
    },
    get signal() {
      return stream.signal
    },
    write: (...messages) => stream.write(...messages),
    [Symbol.asyncIterator]: () => stream[Symbol.asyncIterator](),
    ...overrides,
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
  if (outcome.kind !== kind) throw new Error(`${outcome.kind} is not an outcome of kind ${kind}`)
  return outcome as OutcomeOf<K>
}
