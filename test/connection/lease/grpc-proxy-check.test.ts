// Tests a keep-alive with a token whose renewals fail without an error of etcd.
import { expect, test } from 'vitest'
import { UnsupportedError } from '../../../src/connection/errors.js'
import { findProxyError } from '../../../src/connection/lease/grpc-proxy-check.js'
import { Secret } from '../../../src/platform/secret.js'
import { MemberListResponse } from '../../../src/protocol/etcd/gen/rpc.js'
import { failure, onManualClock } from '../../support/clients/connecting.js'
import { startFakeServer, status } from '../../support/servers/fake-server.js'

const token = new Secret('header.claims.signature')
const lost = () => Promise.reject(status('unavailable', 'connection lost'))

const listOf = (fields: Parameters<typeof MemberListResponse.fromPartial>[0]) => async () =>
  MemberListResponse.encode(MemberListResponse.fromPartial(fields)).finish()
const proxyList = listOf({ members: [{ name: 'proxy' }] })
const memberList = listOf({ header: { member_id: '1' }, members: [{ ID: '1' }] })

test.each([
  ['a proxy', token, proxyList, true],
  ['a member', token, memberList, false],
  ['a server that does not respond', token, lost, false],
  ['a proxy, without a token', undefined, proxyList, false],
])('judges whether the cause is %s', async (_name, sent, unary, isBlamed) => {
  const error = await findProxyError({ getToken: () => sent, unary }, new AbortController().signal)
  expect(error instanceof UnsupportedError).toBe(isBlamed)
})

test('a keep-alive reports the proxy at once, and throws that error when the TTL ends', async () => {
  await using server = await startFakeServer({
    unary: { 'Cluster/MemberList': proxyList },
    streams: { 'Lease/LeaseKeepAlive': lost },
  })
  const { connection, clock } = await onManualClock(server.endpoint, { token: token.reveal() })
  await using _closing = connection
  const onError = (error: unknown) => {
    if (error instanceof UnsupportedError) clock.advance(60_000)
  }
  const renewals = connection.keepAlive('5', { ttlSeconds: 60, onError })
  const error = await failure(renewals[Symbol.asyncIterator]().next())
  expect(`${error}`).toContain('etcd grpc-proxy did not renew the lease')
})
