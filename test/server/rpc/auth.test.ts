// Tests that names that are not valid UTF-8 are rejected, while a valid name that contains the
// replacement character U+FFFD is accepted.
import { expect, test } from 'vitest'
import { AuthRoleAddRequest } from '../../../src/protocol/etcd/gen/rpc.js'
import type { ServerCall } from '../../../src/protocol/grpc/server/server.js'
import { withUtf8Check } from '../../../src/server/rpc/auth.js'

const response = Buffer.from('answer')
const handler = withUtf8Check(AuthRoleAddRequest, { kind: 'unary', handle: () => response })
const handleName = (name: Buffer) => {
  if (handler.kind !== 'unary') throw new Error('not the handler')
  return handler.handle(Buffer.concat([Buffer.of(0x0a, name.length), name]), {} as ServerCall)
}

test.each(['r', '', 'рöле-😀', 'with \ufffd in it'])('accepts the name %j', (name) => {
  expect(handleName(Buffer.from(name))).toBe(response)
})

test.each(['bad\xff\xc3name', '\xed\xa0\x80', 'cut \xf0\x9f\x98'])(
  'rejects the invalid UTF-8 name %j',
  (bytes) => {
    expect(() => handleName(Buffer.from(bytes, 'latin1'))).toThrow(
      'rpc error: code = Internal desc = grpc: error unmarshalling request: ' +
        'string field contains invalid UTF-8',
    )
  },
)
