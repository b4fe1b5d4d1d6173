// Tests that each of etcd's named errors has an entry, and when a remedy is printed.
import { expect, test } from 'vitest'
import { errorRemedies } from '../../../../src/cli/advice/remedies/error-remedies.js'
import { diagnoseError } from '../../../../src/connection/diagnosis/diagnose-failure.js'
import { withFailedCall } from '../../../../src/connection/errors.js'
import { AuthUserRevokeRoleRequest } from '../../../../src/protocol/etcd/gen/rpc.js'
import {
  EtcdError,
  type EtcdErrorCode,
  errorTable,
} from '../../../../src/protocol/etcd/rpc-errors.js'
import { RpcError } from '../../../../src/protocol/grpc/status.js'
import { failing, type RunOptions, run } from '../../../support/cli/run.js'
import { skippingClock } from '../../../support/clocks/skipping-clock.js'

const codes = Object.keys(errorTable) as EtcdErrorCode[]
const terminal = { terminal: { columns: 500 }, env: { NO_COLOR: '1' } }

const failPut = (error: Error, options: RunOptions) =>
  run(['put', 'k', 'v'], { connection: () => ({ kv: { put: failing(error) } }), ...options })

test.each(codes)('%s has a remedy, or a reason why it needs none', async (code) => {
  const entry = errorRemedies[code]
  const error = new EtcdError(code)
  const errorLine = `Error: ${error.message}\n`
  if ('isDiagnosed' in entry || code === 'userEmpty') {
    const cause = new RpcError(error.status, error.message)
    expect(diagnoseError(new EtcdError(code, { cause }), {})).toHaveLength(1)
    return
  }
  const { stderr } = await failPut(error, terminal)
  if ('none' in entry) expect(stderr).toBe(errorLine)
  else
    expect([stderr.startsWith(`Hint: ${entry.text}`), stderr.endsWith(errorLine)]).toEqual([
      true,
      true,
    ])
})

test.each<[string, RunOptions]>([
  ['a pipe', {}],
  ['etcdctl', { ...terminal, program: 'etcdctl' }],
])('%s gets neither a remedy nor a lookup', async (_, options) => {
  const { stderr, dialled } = await failPut(new EtcdError('unhealthy'), options)
  expect([stderr, dialled.length]).toEqual(['Error: etcdserver: unhealthy cluster\n', 1])
})

test('an error with a message of its own gets no remedy for the error of the server', async () => {
  const error = new EtcdError('keyNotFound', { message: 'the key of the lock was deleted' })
  expect((await failPut(error, terminal)).stderr).toBe(`Error: ${error.message}\n`)
})

test.each([
  ['fails', failing(new EtcdError('noLeader'))],
  ['never ends', () => new Promise(() => undefined)],
])('the general remedy is printed if the lookup %s', async (_, userGet) => {
  const request = AuthUserRevokeRoleRequest.encode({ name: 'ann', role: 'r' }).finish()
  const call = { path: '/etcdserverpb.Auth/UserRevokeRole', request }
  const error = withFailedCall(call, new EtcdError('roleNotGranted')) as Error
  const { code, stderr } = await run(['user', 'revoke-role', 'ann', 'r'], {
    ...terminal,
    clock: skippingClock(),
    connection: () => ({ auth: { userRevokeRole: failing(error), userGet } }),
  })
  expect([code, stderr]).toEqual([
    1,
    `Hint: \`user get\` shows the roles of a user\nError: ${error.message}\n`,
  ])
})
