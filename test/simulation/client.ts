// This client of a simulated cluster puts, reads, deletes, swaps and compacts. It makes one call at
// a time, directly on the handlers of a random member. A call that times out is abandoned, but may
// still take effect later.
import {
  CompactionRequest,
  Compare_CompareResult,
  Compare_CompareTarget,
  DeleteRangeRequest,
  DeleteRangeResponse,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  type ResponseHeader,
  TxnRequest,
  TxnResponse,
} from '../../src/protocol/etcd/gen/rpc.js'
import type { ServiceDeps } from '../../src/server/rpc/service-deps.js'
import { callUnary } from './calls.js'
import type { History } from './history.js'
import { abbreviatePadding, type Ledger } from './ledger.js'
import type { Call, CallResult } from './linearizable.js'
import type { RunningMember, SimulatedMember } from './simulated-member.js'
import type { VirtualTime } from './virtual-time.js'

type RandomNumber = (limit: number) => number

export interface ClientDeps {
  name: string
  time: VirtualTime
  random: RandomNumber
  history: History
  ledger: Ledger
  keys: readonly string[]
  /**
   * Values are padded to this length. A value larger than a disk sector can be written partially.
   */
  valueBytes: number
  members(): readonly SimulatedMember[]
  note(line: () => string): void
}

/** The timeouts that a client chooses from. A short one makes it move to another member early. */
const timeoutChoicesMs = [300, 1_500, 4_000]
/** The longest pause between two calls. */
const thinkMs = 60
/** The percentage of responses that are lost on their way to the client. */
const lostPercent = 2

export class SimulatedClient {
  readonly #deps: ClientDeps
  /** The last observed value of each key, used as the expected value of a swap. */
  readonly #seen = new Map<string, string | undefined>()
  readonly #timeoutMs: number
  #count = 0
  isStopped = false
  /** The number of acknowledged writes. */
  acknowledgedWrites = 0

  constructor(deps: ClientDeps) {
    this.#deps = deps
    this.#timeoutMs = timeoutChoicesMs[deps.random(timeoutChoicesMs.length)] ?? 0
  }

  start(): void {
    const { time, random } = this.#deps
    time.after(random(thinkMs), () => this.#next())
  }

  #next(): void {
    if (this.isStopped) return
    const { members, random, keys } = this.#deps
    const up = members().flatMap(({ running }) => running ?? [])
    const running = up[random(up.length)]
    const key = keys[random(keys.length)]
    if (running === undefined || key === undefined) {
      this.start()
      return
    }
    if (random(60) === 0) this.#compact(running)
    this.#call(running, key, this.#choose(key))
  }

  #choose(key: string): Call {
    const { random, name, valueBytes } = this.#deps
    const roll = random(100)
    const value = `${name}-${this.#count++}`.padEnd(valueBytes, '.')
    if (roll < 40) return { kind: 'put', value }
    if (roll < 75) return { kind: 'get' }
    if (roll < 82) return { kind: 'delete' }
    return { kind: 'swap', expected: this.#seen.get(key), value }
  }

  #call(running: RunningMember, key: string, call: Call): void {
    const { time, random, history, note, name } = this.#deps
    const operation = history.begin(key, call)
    let isDone = false
    const end = (response?: CallResponse): void => {
      if (isDone) return
      isDone = true
      note(() =>
        abbreviatePadding(
          `${name} ${Object.values(call).join(' ')} ${key} → ${formatResponse(response)}`,
        ),
      )
      if (response !== undefined) this.#recordResponse(operation, response)
      this.start()
    }
    const isLost = random(100) < lostPercent
    time.after(this.#timeoutMs, () => end())
    running.life.onEnd(() => end())
    running.life.after(random(3), () => {
      execute(running.service, key, call).then(
        (response) => running.life.after(random(3), () => end(isLost ? undefined : response)),
        () => running.life.after(random(3), () => end()),
      )
    })
  }

  #recordResponse(operation: ReturnType<History['begin']>, response: CallResponse): void {
    const { call, key } = operation
    const { history, ledger } = this.#deps
    history.end(operation, response.answer, response.revision)
    ledger.check(key, call, response)
    if (call.kind !== 'get') this.acknowledgedWrites++
    const isPut = call.kind === 'put' || response.answer.swapped === true
    const isRead = call.kind === 'get' || call.kind === 'swap'
    if (isPut && 'value' in call) this.#seen.set(key, call.value)
    else if (isRead) this.#seen.set(key, response.answer.before)
    else this.#seen.delete(key)
  }

  /** The client does not wait for the compaction. Its effect shows in the members' state. */
  #compact({ service }: RunningMember): void {
    const { history, random, note, name } = this.#deps
    const revision = history.newest - random(20)
    if (revision <= 1) return
    note(() => `${name} compacts at ${revision}`)
    const request = CompactionRequest.encode({ revision: String(revision), physical: false })
    send(service, 'Compact', request.finish()).catch(() => {})
  }
}

interface CallResponse {
  answer: CallResult
  revision: number
}

async function execute(service: ServiceDeps, name: string, call: Call): Promise<CallResponse> {
  const key = Buffer.from(name)
  if (call.kind === 'get') {
    const request = RangeRequest.encode(RangeRequest.fromPartial({ key })).finish()
    const { header, kvs } = RangeResponse.decode(await send(service, 'Range', request))
    return { answer: { before: kvs[0]?.value.toString() }, revision: revisionOf(header) }
  }
  if (call.kind === 'put') {
    const put = { key, value: Buffer.from(call.value), prev_kv: true }
    const request = PutRequest.encode(PutRequest.fromPartial(put)).finish()
    const { header, prev_kv } = PutResponse.decode(await send(service, 'Put', request))
    return { answer: { before: prev_kv?.value.toString() }, revision: revisionOf(header) }
  }
  if (call.kind === 'delete') {
    const range = { key, prev_kv: true }
    const request = DeleteRangeRequest.encode(DeleteRangeRequest.fromPartial(range)).finish()
    const deleteResponse = DeleteRangeResponse.decode(await send(service, 'DeleteRange', request))
    const before = deleteResponse.prev_kvs[0]?.value.toString()
    return { answer: { before }, revision: revisionOf(deleteResponse.header) }
  }
  const request = TxnRequest.encode(swapRequest(key, call)).finish()
  const { header, succeeded, responses } = TxnResponse.decode(await send(service, 'Txn', request))
  const before = responses[0]?.response_range?.kvs[0]?.value.toString()
  return { answer: { before, swapped: succeeded }, revision: revisionOf(header) }
}

function swapRequest(key: Buffer, call: Extract<Call, { kind: 'swap' }>): TxnRequest {
  const { expected, value } = call
  const compared =
    expected === undefined
      ? { target: Compare_CompareTarget.VERSION, version: '0' }
      : { target: Compare_CompareTarget.VALUE, value: Buffer.from(expected) }
  return TxnRequest.fromPartial({
    compare: [{ key, result: Compare_CompareResult.EQUAL, ...compared }],
    success: [{ request_put: { key, value: Buffer.from(value) } }],
    failure: [{ request_range: { key } }],
  })
}

const send = (service: ServiceDeps, method: string, request: Uint8Array): Promise<Buffer> =>
  callUnary(service, `KV/${method}`, request)

function revisionOf(header: ResponseHeader | undefined): number {
  return Number(header?.revision ?? 0)
}

function formatResponse(response: CallResponse | undefined): string {
  if (response === undefined) return 'no answer'
  const { answer, revision } = response
  return `${answer.before ?? '-'} ${answer.swapped ?? ''} at ${revision}`
}
