// Tests the permission check for a plan of writes. It runs many transactions concurrently, but must
// still report the first denied key in plan order.
import { expect, test } from 'vitest'
import type { Connection } from '../../../src/connection/connect.js'
import { findDeniedKey } from '../../../src/data/keyspace/apply.js'
import { EtcdError } from '../../../src/protocol/etcd/rpc-errors.js'

const keys = Array.from({ length: 3000 }, (_, at) => Buffer.from(`${at}`))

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
    const connection = { kv: { txn } } as Pick<Connection, 'kv'>
    expect((await findDeniedKey(connection, plan(), {}))?.toString()).toBe(denied[0])
  },
)
