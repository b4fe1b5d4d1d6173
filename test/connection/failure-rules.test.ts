// Tests the rules for failures, as a table and on connections to members that fail.
import { expect, test } from 'vitest'
import { convertCallError } from '../../src/connection/errors.js'
import { chooseRecovery } from '../../src/connection/failure-rules.js'
import { LeaseKeepAliveResponse } from '../../src/protocol/etcd/gen/rpc.js'
import {
  errorFromReset,
  errorFromTrailers,
  nonGrpcResponseError,
} from '../../src/protocol/grpc/client/response-status.js'
import { closingError, type RpcError } from '../../src/protocol/grpc/status.js'
import { connected } from '../support/clients/connecting.js'
import { respondInOrder, startFakeServer, status } from '../support/servers/fake-server.js'

const learnerText = 'etcdserver: rpc not supported for learner'
const learners = [status('unavailable', learnerText), status('failedPrecondition', learnerText)]
const reset = (code: number) => errorFromReset(code, { hasNoResponse: true })

const table: readonly [RpcError | undefined, read: string, write: string, stream: string][] = [
  [learners[0], 'switch', 'switch', 'switch'],
  [learners[1], 'switch', 'switch', 'switch'],
  [status('unavailable', 'etcdserver: no leader'), 'switch', 'switch', 'switch'],
  [status('unknown', 'raft proposal dropped'), 'switch', 'switch', 'switch'],
  [status('unknown', 'raft: stopped'), 'switch', 'giveUp', 'switch'],
  [status('unknown', 'context canceled'), 'switch', 'giveUp', 'switch'],
  [status('unavailable', 'etcdserver: server stopped'), 'switch', 'giveUp', 'switch'],
  [status('canceled', 'grpc: the client connection is closing'), 'switch', 'giveUp', 'switch'],
  [nonGrpcResponseError({ ':status': '200' }), 'switch', 'giveUp', 'switch'],
  [reset(8), 'switch', 'giveUp', 'switch'],
  [reset(2), 'retry', 'giveUp', 'retry'],
  [reset(7), 'retry', 'retry', 'retry'],
  [errorFromTrailers({}), 'retry', 'giveUp', 'retry'],
  [status('internal', 'a bug'), 'giveUp', 'giveUp', 'switch'],
  [closingError({ unprocessed: false }), 'giveUp', 'giveUp', 'giveUp'],
  [status('permissionDenied', 'etcdserver: permission denied'), 'giveUp', 'giveUp', 'giveUp'],
  [nonGrpcResponseError({ ':status': '404' }), 'giveUp', 'giveUp', 'giveUp'],
]

test.each(table)('after %s: read %s, write %s, stream %s', (error, ...expected) => {
  for (const form of [
    error,
    convertCallError(error, { aborted: false, lastConnectError: error }),
  ]) {
    const choose = (traits: { isRepeatable: boolean; isLongLived?: boolean }) =>
      chooseRecovery(form, { ...traits, needsLeader: true, endpointCount: 2 })
    expect([
      choose({ isRepeatable: true }),
      choose({ isRepeatable: false }),
      choose({ isRepeatable: true, isLongLived: true }),
    ]).toEqual(expected)
  }
})

const renewal = LeaseKeepAliveResponse.encode(
  LeaseKeepAliveResponse.fromPartial({ ID: '5', TTL: '60' }),
).finish()

test.each(learners)('balanced calls and renewals avoid a learner: %s', async (rejection) => {
  await using learner = await startFakeServer({
    unary: { 'KV/Put': respondInOrder(rejection) },
    streams: { 'Lease/LeaseKeepAlive': () => Promise.reject(rejection) },
  })
  await using voter = await startFakeServer({
    unary: { 'KV/Put': respondInOrder(Buffer.alloc(0)) },
    streams: {
      'Lease/LeaseKeepAlive': async (stream) => {
        for await (const _request of stream) await stream.write(renewal)
      },
    },
  })
  await using connection = await connected([voter.endpoint, learner.endpoint], { isSpread: true })
  const put = () => connection.kv.put({ key: Buffer.from('k') })
  while (learner.calls.length === 0) await put()
  for (let count = 0; count < 4; count++) {
    for await (const { TTL } of connection.keepAlive('5', { once: true })) expect(TTL).toBe('60')
    await put()
  }
  // A busy machine may outlast the avoidance once.
  expect(learner.calls.length).toBeLessThanOrEqual(2)
})
