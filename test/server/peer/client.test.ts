// Tests the HTTP requests that members send to each other, with our implementation as both client
// and server. The peer protocol tests compare the server side with a real etcd.
import http from 'node:http'
import type { AddressInfo } from 'node:net'
import { describe, expect, test } from 'vitest'
import { EtcdError } from '../../../src/protocol/etcd/rpc-errors.js'
import {
  fetchLeaseTimeToLive,
  fetchPeerHashKv,
  getFirstVersion,
  getMembers,
  getVersion,
  promoteMember,
  renewLease,
} from '../../../src/server/peer/client.js'
import type { PeerHandlers } from '../../../src/server/peer/transport.js'
import { clusterId, startTestMember } from './test-members.js'

const timeoutMs = 60_000
const unreachableUrl = 'http://127.0.0.1:1'
/** Too large for a JavaScript number to represent exactly. */
const largeId = 2n ** 64n - 3n

const member = {
  id: largeId,
  peerUrls: ['http://127.0.0.1:2380', 'http://[::1]:2380'],
  isLearner: true,
  name: 'a <b> & "c"',
  clientUrls: ['http://127.0.0.1:2379'],
}
const minimalMember = {
  id: 1n,
  peerUrls: ['http://h:1'],
  isLearner: false,
  name: '',
  clientUrls: [],
}

const startWithHandlers = (handlers: Partial<PeerHandlers>) => startTestMember({ id: 1n, handlers })
const failing = (code: EtcdError['code']) => async (): Promise<never> => {
  throw new EtcdError(code)
}

describe('the member list', () => {
  test('includes the cluster ID and keeps all digits of 64-bit IDs', async () => {
    await using peer = await startWithHandlers({ members: () => [minimalMember, member] })
    const result = await getMembers([unreachableUrl, peer.url], { timeoutMs })
    expect(result).toEqual({ clusterId, members: [minimalMember, member] })
  })

  test('fails if no URL is reachable', async () => {
    await expect(getMembers([unreachableUrl], { timeoutMs })).rejects.toThrow(
      /127\.0\.0\.1:1: .*ECONNREFUSED/,
    )
  })

  test('and other peer requests fail after their timeout', async () => {
    await using peer = await startTestMember({
      id: 1n,
      handlers: { promote: () => new Promise(() => {}) },
    })
    await expect(promoteMember(peer.url, 1n, { timeoutMs: 20 })).rejects.toThrow()
  })
})

test('the version of a member is fetched from its first reachable URL', async () => {
  const version = { etcdserver: '3.7.1', etcdcluster: 'not_decided', storage: '3.7.0' }
  await using peer = await startWithHandlers({ version: () => version })
  expect(await getVersion(peer.url, { timeoutMs })).toEqual(version)
  expect(await getFirstVersion([unreachableUrl, peer.url], timeoutMs)).toEqual(version)
  expect(await getFirstVersion([unreachableUrl], timeoutMs)).toBeUndefined()
})

describe('a promotion', () => {
  test('returns the updated member list', async () => {
    await using peer = await startWithHandlers({
      promote: async (id) => [{ ...minimalMember, id }],
    })
    expect(await promoteMember(peer.url, largeId)).toEqual([{ ...minimalMember, id: largeId }])
  })

  test.each(['memberNotFound', 'memberNotLearner', 'learnerNotReady'] as const)(
    "fails with the leader's error: %s",
    async (code) => {
      await using peer = await startWithHandlers({ promote: failing(code) })
      await expect(promoteMember(peer.url, 7n)).rejects.toEqual(new EtcdError(code))
    },
  )

  test('that fails for another reason is reported as HTTP 500', async () => {
    await using peer = await startWithHandlers({ promote: failing('unhealthy') })
    await expect(promoteMember(peer.url, 7n)).rejects.toThrow('500')
  })
})

describe('a lease', () => {
  const id = 0x7fffffffffffff01n

  test('is renewed by the leader', async () => {
    await using peer = await startWithHandlers({
      renewLease: async (leaseId) => (leaseId === id ? 60 : undefined),
    })
    expect(await renewLease(peer.url, id)).toBe(60)
    expect(await renewLease(peer.url, 1n)).toBeUndefined()
  })

  test('gets its remaining TTL and keys from the leader', async () => {
    const keys = [Buffer.from('a'), Buffer.from([0xff, 0])]
    await using peer = await startWithHandlers({
      leaseTimeToLive: async (leaseId, withKeys) =>
        leaseId === id
          ? { ttlSeconds: 60, remainingSeconds: -1, keys: withKeys ? keys : [], revision: 9 }
          : undefined,
    })
    const lease = { ttlSeconds: 60, remainingSeconds: -1, revision: 9 }
    expect(await fetchLeaseTimeToLive(peer.url, id, true)).toEqual({ ...lease, keys })
    expect(await fetchLeaseTimeToLive(peer.url, id, false)).toEqual({ ...lease, keys: [] })
    expect(await fetchLeaseTimeToLive(peer.url, 1n, true)).toBeUndefined()
  })

  test('does not take the TTL that an etcd member reports after it has lost the leadership', async () => {
    const lease = { ttlSeconds: 60, remainingSeconds: 9_223_372_036, keys: [], revision: 9 }
    await using peer = await startWithHandlers({ leaseTimeToLive: async () => lease })
    await expect(fetchLeaseTimeToLive(peer.url, id, false)).rejects.toMatchObject({
      code: 'notLeader',
    })
  })

  test.each(['notLeader', 'timeoutWaitAppliedIndex'] as const)(
    'request fails with %s if the member cannot serve as leader',
    async (code) => {
      await using peer = await startWithHandlers({
        renewLease: failing(code),
        leaseTimeToLive: failing(code),
      })
      await expect(renewLease(peer.url, id)).rejects.toEqual(new EtcdError(code))
      await expect(fetchLeaseTimeToLive(peer.url, id, true)).rejects.toEqual(new EtcdError(code))
    },
  )
})

describe('a hash request', () => {
  test('returns every field, including zeros', async () => {
    await using peer = await startWithHandlers({
      hashKv: async (revision) => ({
        revision,
        hash: 2 ** 32 - 1,
        compactRevision: revision,
        hashRevision: 0,
      }),
    })
    const hash = 2 ** 32 - 1
    for (const revision of [98, 0]) {
      const expected = { revision, hash, compactRevision: revision, hashRevision: 0 }
      expect(await fetchPeerHashKv(peer.url, revision)).toEqual(expected)
    }
  })

  test.each(['compacted', 'futureRevision'] as const)('fails with %s', async (code) => {
    await using peer = await startWithHandlers({
      hashKv: () => {
        throw new EtcdError(code)
      },
    })
    await expect(fetchPeerHashKv(peer.url, 5)).rejects.toEqual(new EtcdError(code))
  })

  test('across clusters is rejected by both server and client', async () => {
    const hash = { revision: 1, hash: 1, compactRevision: 0, hashRevision: 1 }
    let requestCount = 0
    await using peer = await startWithHandlers({
      async hashKv() {
        requestCount++
        return hash
      },
    })
    const requestHash = (id: bigint, url = peer.url) => fetchPeerHashKv(url, 0, { clusterId: id })
    expect(await requestHash(clusterId)).toEqual(hash)
    await expect(requestHash(clusterId + 1n)).rejects.toThrow('cluster ID mismatch')
    expect(requestCount).toBe(1)

    // Old etcd releases respond to any caller, and include their cluster ID in the response.
    const old = http.createServer((_, response) => {
      response.setHeader('X-Etcd-Cluster-Id', '1').end('{"header":{"revision":1},"hash":1}')
    })
    await new Promise<void>((resolve) => old.listen(0, '127.0.0.1', resolve))
    const url = `http://127.0.0.1:${(old.address() as AddressInfo).port}`
    expect((await requestHash(1n, url)).hash).toBe(1)
    await expect(requestHash(2n, url)).rejects.toThrow('cluster ID mismatch')
    old.close()
  })
})
