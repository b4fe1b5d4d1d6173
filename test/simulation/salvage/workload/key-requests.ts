// This module generates the requests that change keys and leases.
import {
  type Compare,
  type DeepPartial,
  type RequestOp,
  Compare_CompareResult as Result,
  Compare_CompareTarget as Target,
  type TxnRequest,
} from '../../../../src/protocol/etcd/gen/rpc.js'
import type { Choices } from '../choices.js'
import type { State } from '../model.js'
import type { Request } from './observed-member.js'

export const prefixes = ['/app/', '/registry/pods/', '/secret/']
const keysPerPrefix = 50

/** Repeated values make different log entries look the same. */
const repeatedValues = ['', 'on', 'off', 'x'.repeat(300)].map((text) => Buffer.from(text))

const keyAt = (prefix: string, position: number) =>
  Buffer.from(`${prefix}${String(position).padStart(2, '0')}`)

/** A few keys receive a third of the requests. */
const randomKey = (choices: Choices): Buffer =>
  keyAt(choices.pick(prefixes), choices.below(choices.oneIn(3) ? 2 : keysPerPrefix))

function randomRange(choices: Choices) {
  const prefix = choices.pick(prefixes)
  const first = choices.below(keysPerPrefix)
  return { key: keyAt(prefix, first), range_end: keyAt(prefix, first + choices.between(1, 12)) }
}

function randomValue(choices: Choices): Buffer {
  return choices.weighted<() => Buffer>([
    [24, () => choices.bytes(choices.between(1, 400))],
    [12, () => choices.pick(repeatedValues)],
    [3, () => choices.bytes(choices.between(3000, 20_000))],
    // A value of zeros looks like a lost page or a torn log record.
    [1, () => Buffer.alloc(choices.between(600, 10_000))],
  ])()
}

function randomLease(choices: Choices, { settings }: State): string {
  const ids = [...settings.keys()].flatMap((name) => name.match(/(?<=^lease ).*/) ?? [])
  const unknownId = '1'
  return choices.pick([...ids, unknownId])
}

const randomPut = (choices: Choices, state: State) => ({
  key: randomKey(choices),
  value: randomValue(choices),
  lease: choices.oneIn(5) ? randomLease(choices, state) : '0',
})

function randomCompare(choices: Choices, state: State): DeepPartial<Compare> {
  const key = randomKey(choices)
  const current = state.keys.get(key.toString())
  const operand = choices.pick<DeepPartial<Compare>>([
    { target: Target.VERSION, version: String(current?.version ?? 0) },
    { target: Target.CREATE, create_revision: String(current?.createRevision ?? 0) },
    { target: Target.MOD, mod_revision: String(current?.modRevision ?? 0) },
    { target: Target.VALUE, value: choices.pick(repeatedValues) },
    { target: Target.LEASE, lease: current?.lease ?? '0' },
    { target: Target.VERSION, version: '2', ...randomRange(choices) },
  ])
  const result = choices.oneIn(2) ? Result.EQUAL : choices.pick(Object.values(Result))
  return { key, result, ...operand }
}

function randomTxn(choices: Choices, state: State, depth = 0): DeepPartial<TxnRequest> {
  const operation = () =>
    choices.weighted<() => DeepPartial<RequestOp>>([
      [8, () => ({ request_put: randomPut(choices, state) })],
      [1, () => ({ request_delete_range: { key: randomKey(choices) } })],
      [1, () => ({ request_delete_range: randomRange(choices) })],
      [1, () => ({ request_range: { key: randomKey(choices) } })],
      [depth < 2 ? 2 : 0, () => ({ request_txn: randomTxn(choices, state, depth + 1) })],
    ])()
  return {
    compare: Array.from({ length: choices.below(3) }, () => randomCompare(choices, state)),
    success: Array.from({ length: choices.between(1, 4) }, operation),
    failure: Array.from({ length: choices.below(3) }, operation),
  }
}

/** Creates, updates or deletes one key if its revision is the expected one. */
function kubernetesTxn(choices: Choices, state: State): DeepPartial<TxnRequest> {
  const put = randomPut(choices, state)
  const { key } = put
  const current = state.keys.get(key.toString())?.modRevision ?? 0
  const expected = choices.oneIn(5) ? choices.pick([0, choices.below(state.revision)]) : current
  const deletes = expected > 0 && choices.oneIn(5)
  return {
    compare: [{ key, target: Target.MOD, result: Result.EQUAL, mod_revision: String(expected) }],
    success: [deletes ? { request_delete_range: { key } } : { request_put: put }],
    failure: expected > 0 ? [{ request_range: { key } }] : [],
  }
}

/** Writes one revision that spans several pages. */
function bulkTxn(choices: Choices): DeepPartial<TxnRequest> {
  const prefix = choices.pick(prefixes)
  const success = Array.from({ length: choices.between(10, 30) }, (_, position) => ({
    request_put: { key: keyAt(prefix, position), value: randomValue(choices) },
  }))
  return { success }
}

export const kubernetesWrite = (choices: Choices, state: State): Request => ({
  send: ({ kv }) => kv.txn(kubernetesTxn(choices, state)),
})

export function randomWrite(choices: Choices, state: State): Request {
  const key = randomKey(choices)
  const request = choices.weighted<Request>([
    [30, { send: ({ kv }) => kv.put(randomPut(choices, state)) }],
    [5, { send: ({ kv }) => kv.put({ key: Buffer.from('/app/00'), value: Buffer.from('on') }) }],
    [4, { send: ({ kv }) => kv.put({ key, ignore_value: true }), ignoresValue: true }],
    [2, { send: ({ kv }) => kv.put({ key, value: randomValue(choices), ignore_lease: true }) }],
    [6, { send: ({ kv }) => kv.deleteRange({ key }) }],
    [2, { send: ({ kv }) => kv.deleteRange(randomRange(choices)) }],
    [14, { send: ({ kv }) => kv.txn(randomTxn(choices, state)) }],
    [1, { send: ({ kv }) => kv.txn(bulkTxn(choices)) }],
    [14, kubernetesWrite(choices, state)],
  ])
  return choices.oneIn(4) ? { ...request, userName: choices.oneIn(5) ? '' : 'writer' } : request
}

/** The TTL is so long that no lease expires during a test. */
export function grantLease(choices: Choices): Request {
  const ID = String(choices.bytes(8).readBigUInt64BE() >> 1n)
  const TTL = String(choices.between(10_000, 20_000))
  return {
    send: ({ lease }) => lease.leaseGrant({ ID, TTL }),
    observe: () => [[`lease ${ID}`, TTL]],
  }
}

export function revokeLease(choices: Choices, state: State): Request {
  const ID = randomLease(choices, state)
  return {
    send: ({ lease }) => lease.leaseRevoke({ ID }),
    observe: () => [[`lease ${ID}`, undefined]],
  }
}

export function compact(choices: Choices, state: State): Request {
  const revision = String(Math.max(1, state.revision - (choices.oneIn(4) ? 0 : choices.below(60))))
  return { send: ({ kv }) => kv.compact({ revision, physical: true }) }
}
