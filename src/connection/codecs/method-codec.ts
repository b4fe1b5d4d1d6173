// This module describes a unary RPC: its message codecs, and whether it may be retried.

import type { Random } from '../../platform/random.js'
import type { Clock } from '../../platform/time/clock.js'
import type { MessageFns } from '../../protocol/etcd/gen/rpc.js'

/**
 * The effect of a call, which determines how it is sent and retried:
 *
 *   effect       meaning                              may be sent twice   requires a leader
 *   read         changes nothing                      yes                 no
 *   repeatable   an idempotent write                  yes                 yes
 *   write        any other write                      no                  yes
 *   local        changes one member (Defragment)      no                  no
 *
 * A write is idempotent only if its response, too, is right when it is repeated.
 * "Requires a leader" means that the call carries the metadata `hasleader`.
 */
export type CallEffect = 'read' | 'repeatable' | 'write' | 'local'

export interface MethodCodec<Request = unknown, Response = unknown> {
  readonly request: MessageFns<Request>
  readonly response: MessageFns<Response>
  readonly effect: CallEffect
  /**
   * The enum fields of the request, at any depth, which may be given by name instead of by number.
   */
  readonly enums: EnumFields | undefined
  /** Replaces the single call, for a method whose effect depends on the request or its history. */
  execute?(request: Request, options: ExecuteOptions, deps: ExecuteDeps): Promise<Response>
}

/** The `CallOptions` that `execute` may read or change. It passes the others on. */
export interface ExecuteOptions {
  deadlineMs?: number | undefined
  isRepeatable?: boolean | undefined
  onUnknownOutcome?: (() => void) | undefined
}

export interface ExecuteDeps {
  readonly clock: Clock
  readonly random: Random
  /** Calls a method of the same service, without its `execute`. */
  send<Response>(method: string, request: object, options: ExecuteOptions): Promise<Response>
}

/** Maps the name of each enum field to its enum, which in turn maps value names to numbers. */
export type EnumFields = Readonly<Record<string, Readonly<Record<string, number>>>>

/** Returns a factory for the codecs of methods with this effect. */
const codec =
  (effect: CallEffect) =>
  <Request, Response>(
    request: MessageFns<Request>,
    response: MessageFns<Response>,
    enums?: EnumFields,
  ): MethodCodec<Request, Response> => ({ request, response, effect, enums })

export const read = codec('read')
export const write = codec('write')
export const local = codec('local')

/** The methods of one service, named as in the RPC clients of the npm package etcd3. */
export type ServiceCodecs = Readonly<Record<string, MethodCodec>>

/**
 * Replaces enum names in a message with their numbers, since etcd3 users may write `sort_order:
 * 'Descend'` or 'DESCEND'. Other values are unchanged.
 */
export function withEnumNumbers(message: unknown, fields: EnumFields): unknown {
  if (Array.isArray(message)) return message.map((item) => withEnumNumbers(item, fields))
  if (message === null || typeof message !== 'object' || Buffer.isBuffer(message)) return message
  const result: Record<string, unknown> = {}
  for (const [field, value] of Object.entries(message)) {
    const numbers = fields[field]
    if (numbers === undefined) result[field] = withEnumNumbers(value, fields)
    else if (Array.isArray(value)) result[field] = value.map((name) => enumNumber(name, numbers))
    else result[field] = enumNumber(value, numbers)
  }
  return result
}

function enumNumber(value: unknown, numbers: Readonly<Record<string, number>>): unknown {
  if (typeof value !== 'string') return value
  const normalized = normalizeEnumName(value)
  const match = Object.entries(numbers).find(([name]) => normalizeEnumName(name) === normalized)
  if (match === undefined) throw new TypeError(`${value} is not one of ${Object.keys(numbers)}`)
  return match[1]
}

/** Normalizes an enum name, so that NotEqual and NOT_EQUAL compare equal. */
const normalizeEnumName = (name: string): string => name.replaceAll('_', '').toUpperCase()
