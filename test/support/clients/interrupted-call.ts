// Identifies the errors with which a call may fail when the server stops during it. Any other error
// is a test failure.

import { ContextError } from '../../../src/platform/abort/context-error.js'
import { EtcdError } from '../../../src/protocol/etcd/rpc-errors.js'
import { RpcError } from '../../../src/protocol/grpc/status.js'

export const isInterruptedCall = (error: unknown): boolean =>
  error instanceof RpcError || error instanceof EtcdError || error instanceof ContextError
