// This simulated client lists all keys, in one response or as a stream of chunks, like a client
// that lists and then watches. It writes keys of its own so that a list has several chunks, and it
// consumes them slowly while other writes continue. The list must match the revision in its header.
import {
  PutRequest,
  RangeRequest,
  RangeResponse,
  RangeStreamResponse,
  TxnRequest,
} from '../../src/protocol/etcd/gen/rpc.js'
import { callStream, callUnary } from './calls.js'
import type { History } from './history.js'
import type { Ledger } from './ledger.js'
import type { RunningMember, SimulatedMember } from './simulated-member.js'
import type { VirtualTime } from './virtual-time.js'

type RandomNumber = (limit: number) => number

export interface ListerDeps {
  name: string
  time: VirtualTime
  random: RandomNumber
  history: History
  ledger: Ledger
  members(): readonly SimulatedMember[]
  note(line: () => string): void
}

/** This is more keys than fit in the first chunk of a list. */
const keyCount = 15
/** The longest pause between two calls. */
const pauseMs = 800
const timeoutMs = 2_000
/** The longest time spent processing one chunk. */
const workMs = 60

const all = Buffer.alloc(1)

export class Lister {
  readonly #deps: ListerDeps
  #count = 0
  isStopped = false
  readonly counts = { lists: 0, pieces: 0 }

  constructor(deps: ListerDeps) {
    this.#deps = deps
  }

  start(): void {
    const { time, random } = this.#deps
    time.after(random(pauseMs), () => this.#next())
  }

  #next(): void {
    if (this.isStopped) return
    const { members, random } = this.#deps
    const up = members().flatMap(({ running }) => running ?? [])
    const running = up[random(up.length)]
    if (running === undefined) this.start()
    else if (this.#count === 0 || random(4) === 0) this.#write(running)
    else this.#list(running, { inChunks: random(3) > 0, isLocal: random(4) === 0 })
  }

  /** Writes all of its keys in one transaction. */
  #write(running: RunningMember): void {
    const value = Buffer.from(`${this.#deps.name}-${this.#count++}`)
    const success = Array.from({ length: keyCount }, (_, at) => {
      const key = Buffer.from(`${this.#deps.name}-${at}`)
      return { request_put: PutRequest.fromPartial({ key, value }) }
    })
    const request = TxnRequest.encode(TxnRequest.fromPartial({ success })).finish()
    const { end } = this.#call(running)
    callUnary(running.service, 'KV/Txn', request).then(
      () => end(),
      () => end(),
    )
  }

  #list(running: RunningMember, mode: { inChunks: boolean; isLocal: boolean }): void {
    const { history, ledger, note, name } = this.#deps
    const floor = mode.isLocal ? 0 : history.newest
    const range = { key: all, range_end: all, serializable: mode.isLocal }
    const request = RangeRequest.encode(RangeRequest.fromPartial(range)).finish()
    const keyValues = new Map<string, string>()
    let revision = 0
    const take = ({ header, kvs }: RangeResponse): void => {
      for (const { key, value } of kvs) keyValues.set(key.toString(), value.toString())
      revision = Number(header?.revision ?? revision)
      this.counts.pieces++
    }
    const { end, signal } = this.#call(running)
    const response = mode.inChunks
      ? this.#listInChunks(running, { request, signal, take })
      : callUnary(running.service, 'KV/Range', request).then((bytes) =>
          take(RangeResponse.decode(bytes)),
        )
    const checkList = (): void => {
      const what = `${name}'s list of ${running.service.memberId}`
      note(() => `${what} has ${keyValues.size} keys at ${revision}`)
      history.observeRevision(revision, { floor, what })
      ledger.checkAll(keyValues, revision, what)
      this.counts.lists++
    }
    response.then(
      () => running.life.after(1, () => end(checkList)),
      () => running.life.after(1, () => end()),
    )
  }

  async #listInChunks(
    { service, life }: RunningMember,
    params: { request: Uint8Array; signal: AbortSignal; take(chunk: RangeResponse): void },
  ): Promise<void> {
    const { random } = this.#deps
    await callStream(service, 'KV/RangeStream', {
      request: params.request,
      halfCloses: true,
      signal: params.signal,
      onMessage: (message) =>
        new Promise((resolve) => {
          life.after(random(workMs), () => {
            const { range_response: chunk } = RangeStreamResponse.decode(message)
            if (chunk !== undefined) params.take(chunk)
            resolve()
          })
        }),
    })
  }

  /**
   * Tracks a call and schedules the next one when it completes, times out or the member crashes.
   */
  #call(running: RunningMember): { end(then?: () => void): void; signal: AbortSignal } {
    const controller = new AbortController()
    let isDone = false
    const end = (then: () => void = () => {}): void => {
      if (isDone) return
      isDone = true
      controller.abort()
      then()
      this.start()
    }
    this.#deps.time.after(timeoutMs, () => end())
    running.life.onEnd(() => end())
    return { end, signal: controller.signal }
  }
}
