// Tests how the error of a failed call is converted to the error that the caller sees.
import { expect, test } from 'vitest'
import { convertCallError, isTokenRejected, serverMessageOf } from '../../src/connection/errors.js'
import { EtcdError } from '../../src/protocol/etcd/rpc-errors.js'
import { RpcError, Status } from '../../src/protocol/grpc/status.js'

const unreachable = new Error('connect ECONNREFUSED 127.0.0.1:1')
const idle = { aborted: false, lastConnectError: undefined }

test('a known etcd error message becomes an EtcdError regardless of its status code', () => {
  const rpcError = new RpcError(Status.unknown, 'etcdserver: permission denied')
  const error = convertCallError(rpcError, idle)
  expect(error).toBeInstanceOf(EtcdError)
  expect(error).toMatchObject({ message: 'etcdserver: permission denied', cause: rpcError })
})

test.each([
  'etcdserver: permission not given',
  'etcdserver: request timed out, waiting for the applied index took too long',
  'something else',
])('the unrecognized message %s keeps the "rpc error" form', (details) => {
  const rpcError = new RpcError(Status.unavailable, details)
  expect(convertCallError(rpcError, idle)).toBe(rpcError)
  expect(rpcError.message).toBe(`rpc error: code = Unavailable desc = ${details}`)
})

test('a client deadline has the message of Go and the connect error as its cause', () => {
  const rpcError = new RpcError(Status.deadlineExceeded, 'over')
  const error = convertCallError(rpcError, { ...idle, lastConnectError: unreachable })
  expect(error).toMatchObject({ message: 'context deadline exceeded', cause: unreachable })
})

test.each([Status.deadlineExceeded, Status.unknown])(
  'a server deadline with code %i has the same message as a client deadline',
  (code) => {
    const rpcError = new RpcError(code, 'context deadline exceeded')
    const error = convertCallError(rpcError, idle)
    expect(error).toMatchObject({
      code: 'deadlineExceeded',
      message: rpcError.details,
      cause: rpcError,
    })
  },
)

test('an aborted call is reported as canceled', () => {
  const error = convertCallError(new RpcError(Status.canceled, 'x'), { ...idle, aborted: true })
  expect(error).toMatchObject({ message: 'context canceled', code: 'canceled' })
})

test('an error that is not an RpcError is returned unchanged', () => {
  const error = new TypeError('a mistake')
  expect(convertCallError(error, idle)).toBe(error)
})

test.each([
  ['etcdserver: invalid auth token', true],
  ['auth: invalid auth token', true],
  ['etcdserver: revision of auth store is old', true],
  ['etcdserver: user name is empty', true],
  ['etcdserver: permission denied', false],
  ['anything', false],
])('%s: is a token rejection: %j', (details, expected) => {
  expect(isTokenRejected(new RpcError(Status.unknown, details))).toBe(expected)
})

test("the server's own text is found in an error that a proxy has passed on", () => {
  const passedOn = new RpcError(Status.unknown, 'etcdserver: no leader')
  expect([passedOn, unreachable].map(serverMessageOf)).toEqual(['etcdserver: no leader', undefined])
})
