// Tests that a `get` which has timed out suggests --stream only where that can help.

import { afterAll, beforeAll, expect, test } from 'vitest'
import { connect } from '../../../../src/connection/connect.js'
import { withFailedCall } from '../../../../src/connection/errors.js'
import { ContextError } from '../../../../src/platform/abort/context-error.js'
import { systemClock } from '../../../../src/platform/time/clock.js'
import { type DeepPartial, RangeRequest } from '../../../../src/protocol/etcd/gen/rpc.js'
import { longTimeoutEnv, run } from '../../../support/cli/run.js'
import { frozenClock } from '../../../support/clocks/timeout-clocks.js'
import { type EmbeddedServer, startEmbedded } from '../../../support/servers/embedded.js'

let server: EmbeddedServer
beforeAll(async () => {
  // The server enforces the short deadlines of probes too.
  const clock = { ...systemClock, after: frozenClock.after }
  server = await startEmbedded({ storage: 'memory', clock })
})
afterAll(() => server?.[Symbol.asyncDispose]())

test.each([
  ['--prefix', '3.7.0', true],
  ['--from-key --limit=100000 -w csv', '3.7.0', true],
  ['--prefix', '3.6.18', false],
  ['--keys-only', '3.7.0', false],
  ['--prefix --limit=10', '3.7.0', false],
  ['--prefix --count-only -w fields', '3.7.0', false],
  ['--prefix --order=DESCEND', '3.7.0', false],
  ['--prefix --min-mod-rev=2', '3.7.0', false],
])('get k %s on etcd %s: %s', async (flags, version, isSuggested) => {
  const { code, stderr } = await run(['get', 'k', ...flags.split(' ')], {
    clock: frozenClock,
    env: { ...longTimeoutEnv, ETCDCTL_ENDPOINTS: server.endpoint },
    async connection(options, deps) {
      const connection = await connect(options, deps)
      const status = async () => ({ ...(await connection.maintenance.status()), version })
      const rangeRaw = async (sent: DeepPartial<RangeRequest>) => {
        const request = RangeRequest.encode(RangeRequest.fromPartial(sent)).finish()
        const call = { path: '/etcdserverpb.KV/Range', request }
        throw withFailedCall(call, new ContextError('deadlineExceeded'))
      }
      return { ...connection, rangeRaw, maintenance: { status } }
    },
  })
  expect(code).toBe(1)
  expect(stderr).toMatch(/did not respond in time; .*\nError: context deadline exceeded\n$/)
  expect(stderr.includes('add --stream')).toBe(isSuggested)
})
