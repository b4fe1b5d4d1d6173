// This module asks a server whether it is kine, with reads that need no permission. Each function
// returns undefined unless the server is kine, and sends nothing unless that matters for the call.

import type { CallOptions as ChannelCallOptions } from '../../protocol/grpc/client/channel.js'
import { RpcError, Status } from '../../protocol/grpc/status.js'
import type { CallOptions, Calls } from '../contracts/calls.js'
import { isCanceledByCaller, isTransientFailure } from '../failure-rules.js'
import {
  findLacking,
  inspectKine,
  isMisreadTxn,
  type Kine,
  mayMisreadRange,
  type Send,
} from './kine.js'
import { type KnownServer, observe } from './known-server.js'

export interface Call {
  readonly path: string
  readonly request: Uint8Array
  readonly options: ChannelCallOptions
}

/** `calls` adds retries to the first request, for a server that has not responded yet. */
export async function identify(
  server: KnownServer,
  { signal, deadlineMs, ...options }: CallOptions,
  calls?: Pick<Calls, 'unary'>,
): Promise<Kine | undefined> {
  const isKnown = (): boolean => server.isEtcd ?? server.kine !== undefined
  if (isKnown()) return server.kine
  const limits = { ...(signal && { signal }), ...(deadlineMs !== undefined && { deadlineMs }) }
  const send: Send = async (path, request) => {
    const response = await server.channel.unary(path, request, limits)
    observe(server, response)
    return response
  }
  try {
    // A member reports its status without a leader, and a proxy passes the header on.
    const status = ['/etcdserverpb.Maintenance/Status', Buffer.alloc(0)] as const
    const pending = calls?.unary(...status, 'read', { ...options, ...limits }) ?? send(...status)
    await pending.catch((error: unknown) => {
      // kine fails with this code if its database cannot report its size. A read decides then.
      if (!(error instanceof RpcError && error.code === Status.unknown)) throw error
    })
    const kine = isKnown() ? undefined : await inspectKine(send, server.endpoints)
    if (!isKnown()) server.kine = kine
  } catch (error) {
    // Any other failure is a rejection, and kine has no users whom it could reject.
    if (isTransientFailure(error) || isCanceledByCaller(error)) throw error
  }
  return server.kine
}

/** Identifies the server if kine would execute another transaction than the one of `call`. */
export const identifyBeforeTxn = async (server: KnownServer, { request, options }: Call) =>
  isMisreadTxn(request) ? identify(server, options) : undefined

/** Identifies the server if kine's response to `call` could have the wrong keys. */
export const identifyIfMisread = async (server: KnownServer, { path, request, options }: Call) =>
  mayMisreadRange(path, request) ? identify(server, options) : undefined

/** Identifies the server that has rejected `call`, if kine lacks what the call needs. */
export const identifyIfLacking = async (server: KnownServer, { path, request, options }: Call) =>
  findLacking(path, request) && identify(server, options).catch(() => undefined)
