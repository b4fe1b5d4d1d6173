// This module simulates one keep-alive stream on a leader, or on a follower that forwards renewals
// in batches or singly. The Lease service, the forwarding and the lessor are production code. Raft
// is a model in which confirmations and revocations take time. Some leases have expired, the client
// sometimes stops reading, and the leader fails some batches. These must hold:
//
// - When a TTL is written, the lease has that long to live, less the way from the leader and
//   `allowedAgeMs`.
// - Every request gets a response, in order.
// - A follower keeps sending batches after a failed one, unless the leader has none.
import {
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
} from '../../../src/protocol/etcd/gen/rpc.js'
import type { ServerStream } from '../../../src/protocol/grpc/server/server.js'
import { LeaderLeases } from '../../../src/server/leader-leases.js'
import {
  decodeIntegers,
  encodeAttempts,
  renewalBatchPath,
} from '../../../src/server/peer/renewal-batch.js'
import { leaseService } from '../../../src/server/rpc/lease.js'
import { Lessor } from '../../../src/storage/lease/lessor.js'
import { seededRandom } from '../../support/values/seeded-random.js'
import type { Simulate } from '../seed-runner.js'
import { createTickingClock } from '../ticking-clock.js'
import { type ModelResponse, peers } from './model-http.js'

const allowedAgeMs = 300
const leaderId = 1n
const leaderUrl = 'http://leader:2380'
const leaseCount = 12
const requestCount = 40
const routes = ['direct', 'batched', 'single'] as const

export const simulateRenewals: Simulate = (seed) => new RenewalSimulation(seed).run()

class RenewalSimulation {
  readonly #ticking = createTickingClock()
  readonly #random: (limit: number) => number
  readonly #route: (typeof routes)[number]
  /** The time of one way between two members. */
  readonly #latencyMs: number
  readonly #lessor: Lessor
  readonly #leader: LeaderLeases
  /** The lessor reads the time this far ahead while a TTL is being checked. */
  #lookAheadMs = 0
  readonly #unanswered: string[] = []
  readonly #trace: string[] = []
  readonly #statistics = { renewed: 0, forwarded: 0, expired: 0, failedBatches: 0 }
  #batchCount = 0
  #failure: string | undefined

  constructor(seed: number) {
    this.#random = seededRandom(seed)
    this.#route = routes[seed % routes.length]
    this.#latencyMs = [1, 20, 200][this.#random(3)]
    const clock = { now: () => this.#ticking.time.now + this.#lookAheadMs }
    this.#lessor = new Lessor({ clock, minTtlSeconds: 1, deleteKeys: () => {} })
    this.#leader = this.#createLeases(leaderId)
  }

  async run(): ReturnType<Simulate> {
    const { time, clock } = this.#ticking
    const lessor = this.#lessor
    this.#note(`${this.#route}, with a latency of ${this.#latencyMs} ms`)
    peers.set(leaderUrl, (path, body) => this.#forward(path, body))
    lessor.promote(0)
    for (let id = 1n; id <= leaseCount; id++) lessor.grant(id, 1 + this.#random(6))
    // When many leases expire together, the revocation of each can take seconds.
    clock.every(500, () => {
      for (const id of lessor.takeExpired())
        time.after(this.#random(4000), () => lessor.has(id) && lessor.revoke(id))
    })
    let isDone = false
    void this.#useMember()
      .catch((error) => this.#fail(`the stream has failed: ${error}`))
      .finally(() => (isDone = true))
    await time.runUntil(50_000, () => isDone)
    if (!isDone || this.#unanswered.length > 0) this.#fail('some requests have no response')
    return { failure: this.#failure, trace: this.#trace, statistics: this.#statistics }
  }

  async #useMember(): Promise<void> {
    const leases = this.#route === 'direct' ? this.#leader : this.#createLeases(2n)
    const headers = { encoded: () => Buffer.alloc(0) }
    const deps = { leases, headers, clock: this.#ticking.clock, store: {}, auth: {} }
    // A keep-alive without authentication needs only these parts of a member and of a stream.
    const handler = new Map(leaseService(deps as never)).get('/etcdserverpb.Lease/LeaseKeepAlive')
    const stream = {
      signal: new AbortController().signal,
      write: (message: Uint8Array) => this.#receive(message),
      [Symbol.asyncIterator]: () => this.#sendRequests(),
    } as unknown as ServerStream
    if (handler?.kind !== 'stream') throw new Error('LeaseKeepAlive is not a stream')
    await handler.handle(stream)
    const batchCount = this.#batchCount
    await leases.renew(0n, stream)
    if (this.#batchCount > batchCount !== (this.#route === 'batched'))
      this.#fail('the follower is wrong about whether the leader has batches')
  }

  async *#sendRequests(): AsyncGenerator<Buffer> {
    for (let count = 0; count < requestCount; count++) {
      if (this.#random(2) === 0) await this.#ticking.delay(this.#random(400))
      const ID = String(1 + this.#random(leaseCount))
      this.#note(`request for ${ID}`)
      this.#unanswered.push(ID)
      yield Buffer.from(LeaseKeepAliveRequest.encode({ ID }).finish())
    }
  }

  async #receive(message: Uint8Array): Promise<void> {
    const { ID, TTL } = LeaseKeepAliveResponse.decode(message)
    this.#note(`response for ${ID}: TTL ${TTL}`)
    if (ID !== this.#unanswered.shift()) this.#fail(`the response for ${ID} is out of order`)
    if (TTL === '0') this.#statistics.expired++
    else {
      this.#statistics[this.#route === 'direct' ? 'renewed' : 'forwarded']++
      this.#lookAheadMs = Number(TTL) * 1000 - this.#latencyMs - allowedAgeMs
      const remainingSeconds = this.#lessor.timeToLive(BigInt(ID))?.remainingSeconds ?? -1
      this.#lookAheadMs = 0
      if (remainingSeconds < 0) this.#fail(`lease ${ID} ends before its TTL of ${TTL} s`)
    }
    if (this.#random(40) === 0) await this.#ticking.delay(this.#random(2000))
  }

  #createLeases(memberId: bigint): LeaderLeases {
    const { clock, delay } = this.#ticking
    return new LeaderLeases({
      memberId,
      clock,
      lessor: this.#lessor,
      store: { revision: 1 },
      writeCheckpoint: undefined,
      membership: { member: () => ({ peerUrls: [leaderUrl] }) as never },
      node: { leader: leaderId, linearizable: () => delay(2 * this.#latencyMs) },
      requestTimeoutMs: 7000,
      electionTimeoutMs: 1000,
      peerRequestOptions: {},
    })
  }

  async #forward(path: string, body: Buffer): Promise<ModelResponse> {
    await this.#ticking.delay(this.#latencyMs)
    const response = await (path === renewalBatchPath
      ? this.#serveBatch(body)
      : this.#serveOne(body))
    await this.#ticking.delay(this.#latencyMs)
    return response
  }

  async #serveBatch(body: Buffer): Promise<ModelResponse> {
    this.#batchCount++
    if (this.#route === 'single') return { status: 404, body: Buffer.from('404 page not found') }
    if (this.#random(20) === 0) {
      this.#statistics.failedBatches++
      return { status: [400, 500, 503][this.#random(3)], body: Buffer.from('transient error') }
    }
    const attempts = await this.#leader.tryRenewAsLeader(decodeIntegers(body))
    return { status: 200, body: encodeAttempts(attempts) }
  }

  async #serveOne(body: Buffer): Promise<ModelResponse> {
    const { ID } = LeaseKeepAliveRequest.decode(body)
    const ttl = await this.#leader.renewAsLeader(BigInt(ID))
    if (ttl === undefined) return { status: 404, body: Buffer.from('lease not found') }
    const response = { header: undefined, ID, TTL: String(ttl) }
    return { status: 200, body: Buffer.from(LeaseKeepAliveResponse.encode(response).finish()) }
  }

  #note(line: string): void {
    this.#trace.push(`${this.#ticking.time.now} ${line}`)
  }

  #fail(problem: string): void {
    this.#failure ??= `${this.#route}: ${problem}, at ${this.#ticking.time.now} ms`
  }
}
