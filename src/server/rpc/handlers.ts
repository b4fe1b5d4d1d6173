// handlers.ts: how a service writes down its methods.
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

/** The same stream with another way to write or read. Its fields are looked up when asked for. */
export function overrideStream(
  stream: ServerStream,
  overrides: Partial<Pick<ServerStream, 'write' | 'writeFramed' | typeof Symbol.asyncIterator>>,
): ServerStream {
  // Who changes one way to write has to change the other as well, or does without.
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

/** writeFramed() of any stream: one that does without it gets copies of the messages. */
export const framedWriter = (stream: ServerStream): NonNullable<ServerStream['writeFramed']> =>
  stream.writeFramed?.bind(stream) ??
  (({ bytes, count }) => stream.write(...splitMessages({ bytes: Buffer.from(bytes), count })))

/** `name`: the service with its package, as in etcdserverpb.KV. */
export const service = (name: string, methods: Readonly<Record<string, Handler>>): MethodTable =>
  Object.entries(methods).map(([method, handler]) => [`/${name}/${method}`, handler])

export type OutcomeOf<K extends Outcome['kind']> = Extract<Outcome, { kind: K }>

/** The applier gives each kind of request its own kind of outcome. */
export function expectOutcome<K extends Outcome['kind']>(outcome: Outcome, kind: K): OutcomeOf<K> {
  if (outcome.kind !== kind) throw new Error(`${outcome.kind} is no outcome of kind ${kind}`)
  return outcome as OutcomeOf<K>
}
