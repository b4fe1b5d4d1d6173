// Tests that only hashes of one revision and one compact revision are compared, and that the reason
// is given for every member without one.
import { expect, test } from 'vitest'
import type { Connection } from '../../src/connection/connection.js'
import { readMemberHashes } from '../../src/health/member-hashes.js'
import { HashKVResponse } from '../../src/protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../src/protocol/etcd/rpc-errors.js'
import { RpcError, Status } from '../../src/protocol/grpc/status.js'
import { skippingClock } from '../support/clocks/skipping-clock.js'
import { memberViews } from '../support/health/member-reports.js'

type Response = { hash: number; compacted?: number } | Error

/** Member 1 has the hash 5 at revision 50. Member 2 gives `responses`, and repeats the last one. */
async function read(
  responses: readonly Response[],
  firstCompacted = -1,
  views = memberViews({}, {}),
) {
  const requested: string[] = []
  const open = async ({ endpoints = [] }: { endpoints?: readonly string[] }) => {
    const id = endpoints[0]?.at(-1) ?? ''
    const hashKV = async ({ revision }: { revision: string }) => {
      const response =
        id === '1'
          ? { hash: 5, compacted: firstCompacted }
          : (responses[requested.push(revision) - 1] ?? responses.at(-1))
      if (response instanceof Error || response === undefined) throw response
      const header = { member_id: id, revision: '50' }
      const compact_revision = String(response.compacted ?? 0)
      return HashKVResponse.fromPartial({ header, hash: response.hash, compact_revision })
    }
    return {
      maintenance: { hashKV, status: async () => ({ header: { member_id: id, cluster_id: '7' } }) },
      close: async () => {},
    } as unknown as Connection
  }
  const deps = { open, clock: skippingClock(), timeoutMs: 1000 }
  const { hashes, gaps } = await readMemberHashes(views, deps)
  return { hashes: [...hashes.values()], gaps, requested }
}

test.each<[string, Response[], number[], string[]]>([
  ['equal hashes', [{ hash: 5 }], [5, 5], []],
  ['a lasting difference', [{ hash: 6 }], [5, 6], []],
  ['a difference during a compaction', [{ hash: 6 }, { hash: 5 }], [5, 5], []],
  ['a member that catches up', [new EtcdError('futureRevision'), { hash: 5 }], [5, 5], []],
  ['a compaction in between', [new EtcdError('compacted'), { hash: 5 }], [5, 5], []],
  [
    'another compact revision',
    [{ hash: 6, compacted: 20 }],
    [5],
    ['member m2 is at another revision or compact revision'],
  ],
  ['a denied request', [new EtcdError('permissionDenied')], [5], ['hashing needs the role root']],
  [
    'a request that etcd 3.5 denies',
    [new RpcError(Status.unknown, 'auth: permission denied')],
    [5],
    ['hashing needs the role root'],
  ],
])('reads %s', async (_name, responses, hashes, gaps) => {
  expect(await read(responses)).toMatchObject({ hashes, gaps })
})

test("requests the first member's revision, unless that is its compact revision", async () => {
  expect((await read([{ hash: 5 }])).requested).toEqual(['50'])
  expect(await read([{ hash: 5, compacted: 50 }], 50)).toMatchObject({
    hashes: [5, 5],
    requested: ['0'],
  })
})

test('uses the advertised URL if the endpoint of the status now leads to another member', async () => {
  const views = memberViews({}, {}).map(({ result, ...view }) => ({
    ...view,
    result: result && { ...result, endpoint: 'http://127.0.0.1:1' },
  }))
  expect(await read([{ hash: 6 }], -1, views)).toMatchObject({ hashes: [5, 6], gaps: [] })
})
