// Tests that a check for overlapping mirrors is never skipped silently.
import { expect, test } from 'vitest'
import type { Mirror } from '../../../src/data/mirror/mirror.js'
import { requireNoOverlap } from '../../../src/data/mirror/overlap.js'
import { ContextError } from '../../../src/platform/abort/context-error.js'
import { EtcdError } from '../../../src/protocol/etcd/rpc-errors.js'

test.each([
  [new EtcdError('permissionDenied'), 'the user may not read /.tsctl/mirror/'],
  [new ContextError('deadlineExceeded'), 'the destination is unavailable'],
])('a check that fails with %s is reported', async (error, cause) => {
  const warnings: string[] = []
  const mirror: unknown = {
    destination: { connection: { kv: { range: () => Promise.reject(error) } } },
    warn: (message: string) => warnings.push(message),
  }
  await requireNoOverlap(mirror as Mirror)
  expect(warnings).toEqual([expect.stringContaining(cause)])
})
