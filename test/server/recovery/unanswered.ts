// unanswered.ts: how a call may end when the server goes away under it, and in no other way.

import { ContextError } from '../../../src/connection/errors.js'
import { EtcdError } from '../../../src/protocol/etcd/rpc-errors.js'
import { RpcError } from '../../../src/protocol/grpc/status.js'

export const isUnanswered = (error: unknown): boolean =>
  error instanceof RpcError || error instanceof EtcdError || error instanceof ContextError
