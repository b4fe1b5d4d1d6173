// lister.ts: a client that lists all keys, whole or in pieces, as those do who then watch for what
// comes after. It has keys of its own, so that a list is long enough to have pieces, and takes its
// time for each of them; writes go on meanwhile. The list must be that of the revision in its
// header.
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
import type { Running, SimulatedMember } from './simulated-member.js'
import type { VirtualTime } from './virtual-time.js'

type RandomNumber = (limit: number) => number

export interface ListerParts {
  name: string
  time: VirtualTime
  random: RandomNumber
  history: History
  ledger: Ledger
  members(): readonly SimulatedMember[]
  note(line: () => string): void
}

/** More than the first piece of a list has. */
const keyCount = 15
/** Between two calls, at the most. */
const pauseMs = 800
const patienceMs = 2_000
/** How long it works on a piece, at the most. */
const workMs = 60

const all = Buffer.alloc(1)

export class Lister {
  readonly #parts: ListerParts
  #count = 0
  isStopped = false
  readonly counts = { lists: 0, pieces: 0 }

  constructor(parts: ListerParts) {
    this.#parts = parts
  }

  start(): void {
    const { time, random } = this.#parts
    time.after(random(pauseMs), () => this.#next())
  }

  #next(): void {
    if (this.isStopped) return
    const { members, random } = this.#parts
    const up = members().flatMap(({ running }) => running ?? [])
    const running = up[random(up.length)]
    if (running === undefined) this.start()
    else if (this.#count === 0 || random(4) === 0) this.#write(running)
    else this.#list(running, { inPieces: random(3) > 0, isLocal: random(4) === 0 })
  }

  /** All its keys at one revision. */
  #write(running: Running): void {
    const value = Buffer.from(`${this.#parts.name}-${this.#count++}`)
    const success = Array.from({ length: keyCount }, (_, at) => {
      const key = Buffer.from(`${this.#parts.name}-${at}`)
      return { request_put: PutRequest.fromPartial({ key, value }) }
    })
    const request = TxnRequest.encode(TxnRequest.fromPartial({ success })).finish()
    const { end } = this.#call(running)
    callUnary(running.service, 'KV/Txn', request).then(
      () => end(),
      () => end(),
    )
  }

  #list(running: Running, how: { inPieces: boolean; isLocal: boolean }): void {
    const { history, ledger, note, name } = this.#parts
    const floor = how.isLocal ? 0 : history.newest
    const range = { key: all, range_end: all, serializable: how.isLocal }
    const request = RangeRequest.encode(RangeRequest.fromPartial(range)).finish()
    const pairs = new Map<string, string>()
    let revision = 0
    const take = ({ header, kvs }: RangeResponse): void => {
      for (const { key, value } of kvs) pairs.set(key.toString(), value.toString())
      revision = Number(header?.revision ?? revision)
      this.counts.pieces++
    }
    const { end, signal } = this.#call(running)
    const answered = how.inPieces
      ? this.#pieces(running, { request, signal, take })
      : callUnary(running.service, 'KV/Range', request).then((bytes) =>
          take(RangeResponse.decode(bytes)),
        )
    const told = (): void => {
      const what = `${name}'s list of ${running.service.memberId}`
      note(() => `${what} has ${pairs.size} keys at ${revision}`)
      history.hear(revision, { floor, what })
      ledger.checkAll(pairs, revision, what)
      this.counts.lists++
    }
    answered.then(
      () => running.life.after(1, () => end(told)),
      () => running.life.after(1, () => end()),
    )
  }

  async #pieces(
    { service, life }: Running,
    asked: { request: Uint8Array; signal: AbortSignal; take(piece: RangeResponse): void },
  ): Promise<void> {
    const { random } = this.#parts
    await callStream(service, 'KV/RangeStream', {
      request: asked.request,
      isShort: true,
      signal: asked.signal,
      onMessage: (message) =>
        new Promise((resolve) => {
          life.after(random(workMs), () => {
            const { range_response: piece } = RangeStreamResponse.decode(message)
            if (piece !== undefined) asked.take(piece)
            resolve()
          })
        }),
    })
  }

  /** One call after the other: what is not over in time is given up. */
  #call(running: Running): { end(then?: () => void): void; signal: AbortSignal } {
    const hangUp = new AbortController()
    let isOver = false
    const end = (then: () => void = () => {}): void => {
      if (isOver) return
      isOver = true
      hangUp.abort()
      then()
      this.start()
    }
    this.#parts.time.after(patienceMs, () => end())
    running.life.mourn(() => end())
    return { end, signal: hangUp.signal }
  }
}
