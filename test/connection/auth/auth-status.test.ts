// Tests how `isAuthEnabled` reads the rejected login of a server without the AuthStatus RPC.
import { expect, test } from 'vitest'
import { isAuthEnabled } from '../../../src/connection/auth/auth-status.js'
import { convertCallError } from '../../../src/connection/errors.js'
import { RpcError, Status, type StatusCode } from '../../../src/protocol/grpc/status.js'

const rejectWith = (code: StatusCode, text: string) => async () => {
  const state = { aborted: false, lastConnectError: undefined }
  throw convertCallError(new RpcError(code, text), state)
}

test.each([
  ['authentication is not enabled', Status.failedPrecondition, false],
  ['authentication failed, invalid user ID or password', Status.invalidArgument, true],
  ['no leader', Status.unavailable, undefined],
  ['request timed out', Status.unavailable, undefined],
])('a login that fails with "%s"', async (text, code, expected) => {
  const auth = {
    authStatus: rejectWith(Status.unimplemented, 'unknown method AuthStatus'),
    authenticate: rejectWith(code, `etcdserver: ${text}`),
  }
  expect(await isAuthEnabled(auth as never, {})).toBe(expected)
})
