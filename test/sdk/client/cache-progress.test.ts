// This test checks that a failed request behind `Cache.reaches()` is no unhandled rejection, which
// would end the user's program and which fails the test run.
import { expect, test } from 'vitest'
import type { Connection } from '../../../src/connection/connection.js'
import { EtcdError } from '../../../src/protocol/etcd/rpc-errors.js'
import { CacheProgress } from '../../../src/sdk/client/cache-progress.js'
import { eventually } from '../../support/cluster.js'

test('a rejected progress request is ignored, and the next poll sends another one', async () => {
  let requestCount = 0
  const progress = new CacheProgress({
    connection: {} as Connection,
    key: Buffer.from('k'),
    call: {},
    async fetchMatchingRevision() {
      if (++requestCount === 1) throw new EtcdError('permissionDenied')
      return 7
    },
  })
  progress.confirm()
  await eventually('the revision advances', async () => {
    await progress.poll(1, undefined)
    return progress.revision > 0 || undefined
  })
  expect([progress.revision, requestCount]).toEqual([7, 2])
})
