// Tests which errors without a name in etcd's API mean that a request is not implemented.
import { expect, test } from 'vitest'
import { isUnsupported } from '../../src/connection/unnamed-errors.js'
import { RpcError, Status } from '../../src/protocol/grpc/status.js'

test.each([
  [Status.unimplemented, 'serializable is not implemented by kine', true],
  [Status.unknown, 'serializable is unsupported', true],
  [Status.unknown, 'unsupported transaction: compare:<key:"a" >', true],
  [Status.unknown, 'alarm is not supported', true],
  [Status.unavailable, 'etcdserver: rpc not supported for learner', false],
])('status %i with "%s"', (code, text, expected) => {
  expect(isUnsupported(new RpcError(code, text))).toBe(expected)
})
