// Tests how the concurrent transactions of a plan end: the permission check reports the first
// denied key in plan order, and a plan that stops early still reports every commit.
import { expect, test } from 'vitest'
import type { Connection } from '../../../../src/connection/connect.js'
import { applyChanges, findDeniedKey } from '../../../../src/data/keyspace/plans/apply.js'
import { EtcdError } from '../../../../src/protocol/etcd/rpc-errors.js'
import { allAbilities } from '../../../support/all-abilities.js'

const keys = Array.from({ length: 3000 }, (_, at) => Buffer.from(`${at}`))

const stubConnection = (txn: Connection['kv']['txn']) =>
  ({ kv: { txn }, abilities: allAbilities }) as Pick<Connection, 'kv' | 'abilities'>

async function* plan() {
  yield keys.map((key) => ({
    key,
    value: key,
    before: undefined,
    expectedModRevision: 0,
    lease: 0n,
  }))
}

test.each([[[]], [['0']], [['300', '700']], [['1100', '2999']], [['2999']]])(
  'reports the first of the denied keys %j',
  async (denied: string[]) => {
    const txn: Connection['kv']['txn'] = async ({ success = [] }) => {
      const isDenied = success.some(({ request_put: put }) => denied.includes(`${put?.key}`))
      if (isDenied) throw new EtcdError('permissionDenied')
      return { header: undefined, succeeded: false, responses: [] }
    }
    const connection = stubConnection(txn)
    expect((await findDeniedKey(connection, plan(), {}))?.toString()).toBe(denied[0])
  },
)

test.each(['source fails', 'signal aborts'])(
  'reports the transactions in flight when the %s',
  async (cause) => {
    const error = new Error(cause)
    const interruption = new AbortController()
    async function* stoppingPlan() {
      for await (const changes of plan()) {
        yield changes.slice(0, 300)
        if (cause === 'source fails') throw error
        interruption.abort(error)
        yield changes.slice(300)
      }
    }
    const txn: Connection['kv']['txn'] = async () => {
      await new Promise(setImmediate)
      return { header: undefined, succeeded: true, responses: [] }
    }
    const written: number[] = []
    const applying = applyChanges(stubConnection(txn), stoppingPlan(), {
      call: {},
      signal: interruption.signal,
      leaseFor: async () => '0',
      onProgress: () => undefined,
      onWritten: async (changes) => void written.push(changes.length),
      onUnconfirmed: () => expect.unreachable(),
    })
    await expect(applying).rejects.toBe(error)
    expect(written).toEqual([128, 128])
  },
)
