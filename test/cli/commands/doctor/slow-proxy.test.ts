// Tests `doctor` behind a proxy that needs seconds to give up on a server, as HAProxy does.
import { expect, test } from 'vitest'
import { ContextError } from '../../../../src/platform/abort/context-error.js'
import { RpcError, Status } from '../../../../src/protocol/grpc/status.js'
import { run } from '../../../support/cli/run.js'
import { freePorts } from '../../../support/network/free-ports.js'

test('waits for the response of an HTTP/2 proxy without a server', async () => {
  const [port] = await freePorts(1)
  const cause = new RpcError(Status.unavailable, 'Service Unavailable', { httpStatus: 503 })
  const fail = ({ deadlineMs }: { deadlineMs: number }) =>
    Promise.reject(new ContextError('deadlineExceeded', deadlineMs > 3000 ? { cause } : {}))
  const { code, stdout } = await run([`--endpoints=127.0.0.1:${port}`, 'doctor'], {
    connection: () => ({
      cluster: { memberList: (_: unknown, options: { deadlineMs: number }) => fail(options) },
      maintenance: { status: fail },
    }),
  })
  expect(`${stdout}`).toMatch(/^FAILURE .* is a proxy that cannot reach the server behind it/m)
  expect(code).toBe(1)
})
