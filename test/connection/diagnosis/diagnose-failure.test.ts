// What a port is asked after a failure. The situations of diagnosis.test.ts show the rest.
import { expect, test } from 'vitest'
import { diagnoseDialError } from '../../../src/connection/diagnosis/diagnose-failure.js'
import { systemClock } from '../../../src/platform/clock.js'
import { toDialError } from '../../../src/protocol/grpc/client/dial-error.js'
import { serve } from '../../protocol/grpc/ends.js'

test('an etcd that hung up once is no other service, though it speaks HTTP/1.1, too', async () => {
  const { address } = await serve({}, { http1: (_request, response) => response.end('{}') })
  const failure = toDialError(address, undefined, false)
  expect(await diagnoseDialError(failure, { clock: systemClock, tls: undefined })).toMatchObject({
    symptom: 'hungUp',
  })
})
