// This simulated client exercises leases. It obtains a lease, attaches a key, renews the lease for
// a while, and then revokes it or lets it expire. It checks that every read finds the key until the
// TTL has elapsed since the last renewal request, that the key is deleted once renewals stop, and
// that each response reports a revision consistent with its result.
//
// The TTL is counted from the request, because the client cannot know when the server processed it.
import assert from 'node:assert/strict'
import {
  LeaseGrantRequest,
  LeaseGrantResponse,
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  LeaseRevokeRequest,
  LeaseRevokeResponse,
  LeaseTimeToLiveRequest,
  LeaseTimeToLiveResponse,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  type ResponseHeader,
} from '../../src/protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../src/protocol/etcd/rpc-errors.js'
import { callStream, callUnary } from './calls.js'
import type { History } from './history.js'
import type { Ledger } from './ledger.js'
import type { RunningMember, SimulatedMember } from './simulated-member.js'
import type { VirtualTime } from './virtual-time.js'

type RandomNumber = (limit: number) => number

export interface LeaseClientDeps {
  name: string
  time: VirtualTime
  random: RandomNumber
  history: History
  ledger: Ledger
  members(): readonly SimulatedMember[]
  note(line: () => string): void
}

/** The longest pause between two calls. */
const pauseMs = 400
const timeoutMs = 1_500
const ttlSecondsMax = 3

/** Checks a response header against earlier ones and returns its revision. */
type ObserveHeader = (header: ResponseHeader | undefined) => number

interface HeldLease {
  readonly id: string
  readonly ttlMs: number
  readonly key: string
  /** The client renews the lease until this time. */
  readonly keepUntilMs: number
  /** Once the key has been put, it must be present in every response before this time. */
  aliveUntilMs: number
  isPut: boolean
  /** True once a revocation has been acknowledged. */
  isGivenBack: boolean
}

export class LeaseClient {
  readonly #deps: LeaseClientDeps
  #heldLease: HeldLease | undefined
  #count = 0
  isStopped = false
  readonly counts = { granted: 0, renewed: 0, givenBack: 0, ended: 0 }

  constructor(deps: LeaseClientDeps) {
    this.#deps = deps
  }

  /** Whether the client holds no lease. */
  get isIdle(): boolean {
    return this.#heldLease === undefined
  }

  start(): void {
    const { time, random } = this.#deps
    time.after(random(pauseMs), () => this.#next())
  }

  #next(): void {
    const { members, random } = this.#deps
    const up = members().flatMap(({ running }) => running ?? [])
    const running = up[random(up.length)]
    const heldLease = this.#heldLease
    if (running === undefined) this.start()
    else if (heldLease !== undefined) this.#useLease(heldLease, running)
    else if (!this.isStopped) this.#grant(running)
  }

  #useLease(heldLease: HeldLease, running: RunningMember): void {
    const { time, random } = this.#deps
    const isRenewing = time.now < heldLease.keepUntilMs && !this.isStopped
    if (!heldLease.isPut && isRenewing) this.#put(heldLease, running)
    else if (isRenewing && random(2) === 0) this.#renew(heldLease)
    else {
      const roll = random(6)
      if (roll === 0) this.#checkTimeToLive(heldLease)
      else if (roll < 4 && !isRenewing && !heldLease.isGivenBack) this.#revoke(heldLease, running)
      else this.#read(heldLease, running)
    }
  }

  #grant(running: RunningMember): void {
    const { time, random, name } = this.#deps
    const requestedMs = time.now
    const TTL = String(1 + random(ttlSecondsMax))
    const request = LeaseGrantRequest.encode({ TTL, ID: '0' }).finish()
    const keepUntilMs = time.now + 500 + random(5_000)
    const key = `${name}-${this.#count++}`
    this.#call(
      running,
      callUnary(running.service, 'Lease/LeaseGrant', request),
      (response, observe) => {
        const { header, ID: id, TTL: ttl } = LeaseGrantResponse.decode(response)
        observe(header)
        const ttlMs = Number(ttl) * 1_000
        const aliveUntilMs = requestedMs + ttlMs
        const rest = { isPut: false, isGivenBack: false }
        this.#heldLease = { id, ttlMs, key, keepUntilMs, aliveUntilMs, ...rest }
        this.counts.granted++
        return `is granted ${id} for ${ttl} s`
      },
    )
  }

  #put(heldLease: HeldLease, running: RunningMember): void {
    const { id: lease, key } = heldLease
    const fields = { key: Buffer.from(key), value: Buffer.from(key), lease }
    const request = PutRequest.encode(PutRequest.fromPartial(fields)).finish()
    this.#call(running, callUnary(running.service, 'KV/Put', request), (response, observe) => {
      heldLease.isPut = true
      observe(PutResponse.decode(response).header)
      return `put ${key}`
    })
  }

  /** Returns a leader, because only the leader tracks lease expiry. */
  #leader(): RunningMember | undefined {
    const { random, members } = this.#deps
    const leading = members().flatMap(({ running }) => {
      return running?.service.node.isLeader === true ? running : []
    })
    return leading[random(leading.length)]
  }

  #renew(heldLease: HeldLease): void {
    const { time } = this.#deps
    const running = this.#leader()
    if (running === undefined) {
      this.start()
      return
    }
    const requestedMs = time.now
    const request = LeaseKeepAliveRequest.encode({ ID: heldLease.id }).finish()
    this.#call(running, sendKeepAlive(running, request), (response) => {
      const { TTL } = LeaseKeepAliveResponse.decode(response)
      const seconds = Number(TTL)
      if (seconds === 0) this.#onGone(heldLease)
      else {
        assert.equal(seconds * 1_000, heldLease.ttlMs, 'a renewal changed the TTL of a lease')
        heldLease.aliveUntilMs = Math.max(heldLease.aliveUntilMs, requestedMs + heldLease.ttlMs)
        this.counts.renewed++
      }
      return `renews ${heldLease.id}: ${TTL} s`
    })
  }

  #revoke(heldLease: HeldLease, running: RunningMember): void {
    const request = LeaseRevokeRequest.encode({ ID: heldLease.id }).finish()
    heldLease.aliveUntilMs = 0
    this.#call(
      running,
      callUnary(running.service, 'Lease/LeaseRevoke', request),
      (response, observe) => {
        heldLease.isGivenBack = true
        this.counts.givenBack++
        const revision = observe(LeaseRevokeResponse.decode(response).header)
        this.#deps.ledger.checkDeletedAt(heldLease.key, revision)
        return `gives ${heldLease.id} back`
      },
    )
  }

  /**
   * Checks the lease's attached keys against the revision in the header, from which a caching
   * client would watch.
   */
  #checkTimeToLive(heldLease: HeldLease): void {
    const { id: ID, key } = heldLease
    const running = this.#leader()
    if (running === undefined) {
      this.start()
      return
    }
    const request = LeaseTimeToLiveRequest.encode({ ID, keys: true }).finish()
    const pending = callUnary(running.service, 'Lease/LeaseTimeToLive', request)
    this.#call(running, pending, (response, observe) => {
      const { header, keys, TTL } = LeaseTimeToLiveResponse.decode(response)
      const before = keys.length > 0 ? key : undefined
      const result = { answer: { before }, revision: observe(header) }
      if (TTL !== '-1') this.#deps.ledger.check(key, { kind: 'get' }, result)
      return `sees ${keys.length} keys of ${ID}`
    })
  }

  #read(heldLease: HeldLease, running: RunningMember): void {
    const { isGivenBack, key, isPut } = heldLease
    const request = RangeRequest.encode(RangeRequest.fromPartial({ key: Buffer.from(key) }))
    this.#call(
      running,
      callUnary(running.service, 'KV/Range', request.finish()),
      (response, observe) => {
        const { header, kvs } = RangeResponse.decode(response)
        const result = { answer: { before: kvs[0]?.value.toString() }, revision: observe(header) }
        this.#deps.ledger.check(key, { kind: 'get' }, result)
        const isPresent = kvs.length > 0
        assert(!(isPresent && isGivenBack), `${key} is there although its lease was revoked`)
        if (!isPresent && isPut) this.#onGone(heldLease)
        // An unacknowledged put may still take effect as long as the lease exists.
        else if (!isPresent && this.#isAbandoned(heldLease)) this.#heldLease = undefined
        return `${isPresent ? 'sees' : 'misses'} ${key}`
      },
    )
  }

  #isAbandoned({ keepUntilMs }: HeldLease): boolean {
    return this.isStopped || this.#deps.time.now >= keepUntilMs
  }

  #onGone(heldLease: HeldLease): void {
    const { now } = this.#deps.time
    const { key, aliveUntilMs } = heldLease
    assert(now >= aliveUntilMs, `${key} is gone at ${now}, promised until ${aliveUntilMs}`)
    this.#heldLease = undefined
    this.counts.ended++
  }

  /**
   * Handles the response to a call and schedules the next call. A call that times out is abandoned.
   */
  #call(
    running: RunningMember,
    response: Promise<Buffer>,
    onResponse: (response: Buffer, observe: ObserveHeader) => string,
  ): void {
    const { time, random, note, name, history } = this.#deps
    const floor = history.newest
    const observe: ObserveHeader = (header) => {
      const revision = Number(header?.revision)
      history.observeRevision(revision, { floor, what: `a call of ${name}` })
      return revision
    }
    let isDone = false
    const end = (then: () => string): void => {
      if (isDone) return
      isDone = true
      const line = then()
      note(() => `${name} ${line}`)
      this.start()
    }
    const abandon = (): void => end(() => 'has no answer')
    time.after(timeoutMs, abandon)
    running.life.onEnd(abandon)
    response.then(
      (bytes) => running.life.after(random(3), () => end(() => onResponse(bytes, observe))),
      (error: Error) => running.life.after(random(3), () => end(() => this.#onError(error))),
    )
  }

  #onError(error: Error): string {
    const isNoLease = error instanceof EtcdError && error.code === 'leaseNotFound'
    if (isNoLease && this.#heldLease !== undefined) this.#onGone(this.#heldLease)
    return `is refused: ${error.message}`
  }
}

async function sendKeepAlive({ service }: RunningMember, request: Uint8Array): Promise<Buffer> {
  let response: Buffer | undefined
  await callStream(service, 'Lease/LeaseKeepAlive', {
    request,
    halfCloses: true,
    signal: new AbortController().signal,
    onMessage: async (message) => {
      response = message
    },
  })
  assert(response !== undefined, 'a renewal got no response')
  return response
}
