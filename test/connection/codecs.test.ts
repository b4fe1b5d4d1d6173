// These tests check the tables of codecs against the services in proto/.
import { expect, test } from 'vitest'
import { findMethodCodec, loadMethodCodec } from '../../src/connection/codecs.js'
import { messages, methods } from '../../src/protocol/etcd/gen/schema.js'

const unaryMethods = Object.entries(methods).filter(
  ([path, { kind }]) => path.startsWith('/etcdserverpb.') && kind === 'unary',
)

test.each(unaryMethods)('%s has the codecs of its own messages', async (path, schema) => {
  const [, service = '', first = '', rest = ''] = /\.(\w+)\/(.)(.*)/.exec(path) ?? []
  const method = first.toLowerCase() + rest
  const codec = await loadMethodCodec(service, method)
  for (const side of ['request', 'response'] as const) {
    const fields = Object.keys(codec[side].fromPartial({}) as object)
    expect(fields).toEqual(Object.keys(messages[schema[side]] ?? {}))
  }
  expect(findMethodCodec(service, method)).toBe(codec)
})

test.each([
  ['KV', 'get'],
  ['Lease', 'leaseKeepAlive'],
  ['Watch', 'watch'],
])('%s.%s is not a unary RPC', async (service, method) => {
  await expect(loadMethodCodec(service, method)).rejects.toThrow('etcd has no unary RPC')
})
