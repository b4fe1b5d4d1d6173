// Tests the Lock and Election services. The same scenario runs against the bundled server and a
// real etcd, and locks taken through the service must be mutually exclusive with those of etcdctl
// and tsctl.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import {
  CampaignRequest,
  CampaignResponse,
  LeaderRequest,
  LeaderResponse,
  ProclaimRequest,
  ResignRequest,
} from '../../src/protocol/etcd/gen/election.js'
import { LockRequest, LockResponse, UnlockRequest } from '../../src/protocol/etcd/gen/lock.js'
import * as rpc from '../../src/protocol/etcd/gen/rpc.js'
import type { Channel, ClientStream } from '../../src/protocol/grpc/client/channel.js'
import { RpcError, statusName } from '../../src/protocol/grpc/status.js'
import { bytes } from '../support/bytes.js'
import { openPlainChannel } from '../support/network/open-plain-channel.js'
import { suiteResource } from '../support/runner/suite-resource.js'
import { describeWithEtcd, startRealEtcd } from '../support/servers/real-etcd.js'
import { suiteServer } from '../support/servers/suite-server.js'

interface Services {
  lock(name: string, lease: number, signal?: AbortSignal): Promise<string>
  unlock(key: string): Promise<string>
  campaign(name: string, lease: number, value: string, signal?: AbortSignal): Promise<string>
  proclaim(lead: Leadership, value: string): Promise<string>
  leader(name: string): Promise<string>
  resign(lead: Leadership): Promise<string>
  observe(name: string): { next(): Promise<string>; cancel(): void }
  grant(id: number, ttlSeconds?: number): Promise<void>
  revoke(id: number): Promise<void>
  keys(prefix: string): Promise<string[]>
  /** Resolves when there are exactly `count` keys under the prefix. */
  untilKeys(prefix: string, count: number): Promise<void>
  close(): Promise<void>
}

interface Leadership {
  key: string
  rev: number
  lease: number
}

/**
 * Returns a client for both services that reports responses and errors as text, without cluster or
 * member IDs.
 */
function connectServices(port: number): Services {
  const channel = openPlainChannel(port)
  const call = (path: string, request: Uint8Array, signal?: AbortSignal) =>
    channel.unary(path, request, signal ? { signal } : {}).then(
      (response) => response,
      (error: unknown) => errorText(error),
    )
  const lead = ({ key, rev, lease }: Leadership) => ({
    name: bytes(key.split('/')[0] ?? ''),
    key: bytes(key),
    rev: String(rev),
    lease: String(lease),
  })
  const range = async (prefix: string) => {
    const key = bytes(prefix)
    const request = rpc.RangeRequest.fromPartial({ key, range_end: bytes(`${prefix}~`) })
    const response = await channel.unary(
      '/etcdserverpb.KV/Range',
      rpc.RangeRequest.encode(request).finish(),
    )
    return rpc.RangeResponse.decode(response)
  }
  return {
    async lock(name, lease, signal) {
      const request = LockRequest.encode({ name: bytes(name), lease: String(lease) }).finish()
      const response = await call('/v3lockpb.Lock/Lock', request, signal)
      if (typeof response === 'string') return response
      const { key, header } = LockResponse.decode(response)
      return `${key} at ${header?.revision}`
    },
    async unlock(key) {
      const response = await call(
        '/v3lockpb.Lock/Unlock',
        UnlockRequest.encode({ key: bytes(key) }).finish(),
      )
      return typeof response === 'string' ? response : 'OK'
    },
    async campaign(name, lease, value, signal) {
      const request = { name: bytes(name), lease: String(lease), value: bytes(value) }
      const response = await call(
        '/v3electionpb.Election/Campaign',
        CampaignRequest.encode(request).finish(),
        signal,
      )
      if (typeof response === 'string') return response
      const { leader } = CampaignResponse.decode(response)
      return `${leader?.name} ${leader?.key} rev ${leader?.rev} lease ${leader?.lease}`
    },
    async proclaim(leader, value) {
      const request = ProclaimRequest.encode({ leader: lead(leader), value: bytes(value) })
      const response = await call('/v3electionpb.Election/Proclaim', request.finish())
      return typeof response === 'string' ? response : 'OK'
    },
    async leader(name) {
      const request = LeaderRequest.encode({ name: bytes(name) }).finish()
      const response = await call('/v3electionpb.Election/Leader', request)
      return typeof response === 'string' ? response : leaderText(response)
    },
    async resign(leader) {
      const request = ResignRequest.encode({ leader: lead(leader) }).finish()
      const response = await call('/v3electionpb.Election/Resign', request)
      return typeof response === 'string' ? response : 'OK'
    },
    observe(name) {
      const stream: ClientStream = channel.stream('/v3electionpb.Election/Observe')
      void stream.write(LeaderRequest.encode({ name: bytes(name) }).finish())
      stream.end()
      const responses = stream[Symbol.asyncIterator]()
      return {
        async next() {
          const { value, done } = await responses.next()
          return done ? 'ended' : leaderText(value)
        },
        cancel: () => stream.cancel(),
      }
    },
    async grant(id, ttlSeconds = 60) {
      const request = rpc.LeaseGrantRequest.encode({ ID: String(id), TTL: String(ttlSeconds) })
      await channel.unary('/etcdserverpb.Lease/LeaseGrant', request.finish())
    },
    async revoke(id) {
      const request = rpc.LeaseRevokeRequest.encode({ ID: String(id) })
      await channel.unary('/etcdserverpb.Lease/LeaseRevoke', request.finish())
    },
    async keys(prefix) {
      return (await range(prefix)).kvs.map(({ key }) => key.toString())
    },
    untilKeys: (prefix, count) => untilKeys(channel, prefix, count),
    close: () => channel.close(),
  }
}

function leaderText(response: Buffer): string {
  const { kv, header } = LeaderResponse.decode(response)
  return `${kv?.key} = ${kv?.value} at ${header?.revision}`
}

const errorText = (error: unknown): string =>
  error instanceof RpcError ? `${statusName(error.code)} ${error.details}` : String(error)

/** Waits until the prefix has `count` keys, using a watch instead of polling. */
async function untilKeys(channel: Channel, prefix: string, count: number): Promise<void> {
  const range = { key: bytes(prefix), range_end: bytes(`${prefix}~`) }
  const stream = channel.stream('/etcdserverpb.Watch/Watch')
  const create = rpc.WatchCreateRequest.fromPartial(range)
  const request = rpc.WatchRequest.fromPartial({ create_request: create })
  await stream.write(rpc.WatchRequest.encode(request).finish())
  for await (const _ of stream) {
    const response = await channel.unary(
      '/etcdserverpb.KV/Range',
      rpc.RangeRequest.encode(rpc.RangeRequest.fromPartial(range)).finish(),
    )
    if (rpc.RangeResponse.decode(response).kvs.length === count) break
  }
  stream.cancel()
}

/**
 * Runs a scenario of competing clients. Each returned line is a response that one of them received.
 */
async function runScenario(services: Services): Promise<string[]> {
  const lines: string[] = []
  const note = (what: string, result: string) => lines.push(`${what}: ${result}`)
  for (const id of [1, 2, 0x1a2b]) await services.grant(id)
  note('lock', await services.lock('L', 1))
  note('the same lease again', await services.lock('L', 1))
  const second = services.lock('L', 2)
  await services.untilKeys('L/', 2)
  const third = services.lock('L', 0x1a2b)
  await services.untilKeys('L/', 3)
  note('queue', (await services.keys('L/')).join(' '))
  note('unlock', await services.unlock('L/1'))
  note('the second', await second)
  await services.revoke(2)
  note('the third', await third)
  note('unlock what is no lock', await services.unlock('L/none'))
  note('unlock nothing', await services.unlock(''))
  note('an unknown lease', await services.lock('L', 99))
  note('no leader yet', await services.leader('E'))
  const observer = services.observe('E')
  note('campaign', await services.campaign('E', 1, 'first'))
  const [own] = (await services.keys('E/')) as [string]
  const lead = { key: own, rev: Number(/rev (\d+)/.exec(lines.at(-1) ?? '')?.[1]), lease: 1 }
  note('observed', await observer.next())
  note('leader', await services.leader('E'))
  note('proclaim', await services.proclaim(lead, 'news'))
  note('observed', await observer.next())
  note('campaign again', await services.campaign('E', 1, 'again'))
  note('observed', await observer.next())
  await services.grant(3)
  const rival = services.campaign('E', 3, 'rival')
  await services.untilKeys('E/', 2)
  note('still', await services.leader('E'))
  note('resign', await services.resign(lead))
  note('the rival', await rival)
  note('observed', await observer.next())
  note('resign again', await services.resign(lead))
  note('proclaim without leading', await services.proclaim(lead, 'x'))
  observer.cancel()
  return lines
}

describeWithEtcd('compared with a real etcd', () => {
  const etcd = suiteResource(() => startRealEtcd())
  const ours = suiteServer()

  test('both servers return the same responses in a lock and election scenario', async () => {
    const [etcdServices, ourServices] = [connectServices(etcd.port), connectServices(ours.port)]
    const [theirs, own] = await Promise.all([runScenario(etcdServices), runScenario(ourServices)])
    await Promise.all([etcdServices.close(), ourServices.close()])
    expect(own).toEqual(theirs)
    expect(own).toContain('the second: L/2 at 5')
  })

  test('etcdctl and the Lock service exclude each other', async () => {
    const services = connectServices(ours.port)
    await services.grant(11)
    const [held] = (await services.lock('shared', 11)).split(' ')
    const holder = etcdctlLock(ours.endpoint, 'shared')
    await services.untilKeys('shared/', 2)
    expect(holder.lines).toEqual([])
    await services.unlock(held ?? '')
    expect(await holder.line()).toMatch(/^shared\/[0-9a-f]+$/)
    await services.grant(12)
    const next = services.lock('shared', 12)
    await services.untilKeys('shared/', 2)
    await holder.end()
    expect(await next).toMatch(/^shared\/c at /)
    await services.close()
  })
})

function etcdctlLock(endpoint: string, name: string) {
  const env = { PATH: process.env.PATH, ETCDCTL_API: '3', ETCDCTL_ENDPOINTS: endpoint }
  const child = spawn('etcdctl', ['lock', name], { env, stdio: ['ignore', 'pipe', 'ignore'] })
  const reader = createInterface({ input: child.stdout })
  const lines: string[] = []
  reader.on('line', (line) => lines.push(line))
  return {
    lines,
    /** Returns the first line of output, waiting for it if necessary. */
    async line(): Promise<string> {
      if (lines.length === 0) await once(reader, 'line')
      return lines[0] ?? ''
    },
    async end() {
      const ended = once(child, 'exit')
      child.kill('SIGINT')
      await ended
    },
  }
}

describe('a waiting client', () => {
  const ours = suiteServer()
  let services: Services
  beforeAll(() => {
    services = connectServices(ours.port)
  })
  afterAll(() => services?.close())

  test('that cancels a lock request leaves the queue', async () => {
    for (const id of [1, 2]) await services.grant(id)
    await services.lock('L', 1)
    const controller = new AbortController()
    const waiting = services.lock('L', 2, controller.signal)
    await services.untilKeys('L/', 2)
    controller.abort()
    expect(await waiting).toMatch(/^Canceled /)
    await services.untilKeys('L/', 1)
    expect(await services.keys('L/')).toEqual(['L/1'])
  })

  test('that cancels a campaign never becomes leader', async () => {
    for (const id of [3, 4]) await services.grant(id)
    await services.campaign('E', 3, 'a')
    const controller = new AbortController()
    const waiting = services.campaign('E', 4, 'b', controller.signal)
    await services.untilKeys('E/', 2)
    controller.abort()
    await waiting
    await services.untilKeys('E/', 1)
    expect(await services.leader('E')).toMatch(/^E\/3 = a at /)
  })

  test('loses its position in the queue when its lease is revoked', async () => {
    for (const id of [5, 6]) await services.grant(id)
    await services.lock('M', 5)
    const waiting = services.lock('M', 6)
    await services.untilKeys('M/', 2)
    await services.revoke(6)
    await services.unlock('M/5')
    expect(await waiting).toBe('Unknown mutex: session is expired')
  })

  test('is given a lease if it supplies none', async () => {
    const [key = ''] = (await services.lock('N', 0)).split(' ')
    expect(key).toMatch(/^N\/[0-9a-f]{16}$|^N\/[0-9a-f]+$/)
    expect(await services.keys('N/')).toEqual([key])
  })
})
