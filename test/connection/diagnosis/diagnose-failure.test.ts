// Tests how a port is probed after a connection failure. The diagnosis scenarios cover the other
// cases.
import { expect, test } from 'vitest'
import { diagnoseDialError } from '../../../src/connection/diagnosis/diagnose-failure.js'
import { systemClock } from '../../../src/platform/clock.js'
import { toDialError } from '../../../src/protocol/grpc/client/dial-error.js'
import { serve } from '../../protocol/grpc/harness.js'

test('an etcd that closed one connection is not mistaken for another service because it speaks HTTP/1.1', async () => {
  const { address } = await serve({}, { http1: (_request, response) => response.end('{}') })
  const failure = toDialError(address, undefined, false)
  expect(await diagnoseDialError(failure, { clock: systemClock, tls: undefined })).toMatchObject({
    symptom: 'hungUp',
  })
})
