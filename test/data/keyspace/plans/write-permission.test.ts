// Tests when the write permission for each key of a plan is checked on a server without AuthStatus.
import { expect, test, vi } from 'vitest'
import type { Connection } from '../../../../src/connection/connection.js'
import { requireWritePermission } from '../../../../src/data/keyspace/plans/plan-checks.js'
import { EtcdError } from '../../../../src/protocol/etcd/rpc-errors.js'
import { RpcError, Status } from '../../../../src/protocol/grpc/status.js'

test.each([
  ['no key is checked for a user who may list the users', async () => ({ users: [] }), 0],
  [
    'the keys are checked for any other',
    () => Promise.reject(new EtcdError('permissionDenied')),
    1,
  ],
])('%s', async (_, userList, txnCount) => {
  const txn = vi.fn(async () => ({}))
  const authStatus = () => Promise.reject(new RpcError(Status.unimplemented, 'unknown method'))
  const connection = { auth: { authStatus, userList }, kv: { txn }, abilities: { has: () => true } }
  const key = Buffer.from('k')
  const plan = {
    async *changes() {
      yield [{ key, before: undefined, expectedModRevision: 0, value: key, lease: 0n }]
    },
    fetchLeaseTtl: undefined,
  }
  await requireWritePermission(plan, { connection: connection as unknown as Connection, call: {} })
  expect(txn).toHaveBeenCalledTimes(txnCount)
})
