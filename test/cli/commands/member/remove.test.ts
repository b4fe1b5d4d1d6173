// Tests `member remove` when the response does not arrive, as at a member of etcd that removes
// itself.
import { describe, expect, test } from 'vitest'
import { systemClock } from '../../../../src/platform/time/clock.js'
import { MemberListResponse } from '../../../../src/protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../../../src/protocol/etcd/rpc-errors.js'
import { connected } from '../../../connection/connecting.js'
import { skippingClock } from '../../../support/clocks/skipping-clock.js'
import { startDroppingProxy } from '../../../support/network/dropping-proxy.js'
import { freePorts } from '../../../support/network/free-ports.js'
import { startEmbedded } from '../../../support/servers/embedded.js'
import { run } from '../../framework/run.js'

describe('at a member that responds that it has stopped', () => {
  test.each([
    ['succeeds if the member has left the list', 0, 0],
    ['succeeds if the stopping member still lists itself', 3, 0],
    ['fails if the member stays in the list', Number.POSITIVE_INFINITY, 1],
  ])('%s', async (_name, oldListCount, expected) => {
    let listCount = 0
    async function memberList() {
      // The first list is read before the removal.
      const ids = listCount++ <= oldListCount ? ['1', '2', '15'] : ['1', '2']
      return MemberListResponse.fromPartial({ header: {}, members: ids.map((ID) => ({ ID })) })
    }
    const { code, stdout } = await run(['member', 'remove', 'f', '--endpoints=127.0.0.1:1'], {
      connection: () => ({
        clock: skippingClock(),
        cluster: { memberList, memberRemove: () => Promise.reject(new EtcdError('stopped')) },
      }),
    })
    expect([code, stdout.includes('removed')]).toEqual([expected, expected === 0])
  })
})

describe('if the connection breaks', () => {
  test.each([
    { name: 'succeeds if the member has left the list', what: 'response', code: 0 },
    { name: 'fails if the request was lost', what: 'request', code: 1 },
    { name: 'fails if the ID was never in the list', what: 'response', code: 1, id: 'f' },
  ] as const)('$name', async (row) => {
    const [own, other] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`)
    await using server = await startEmbedded({
      config: { listenPeerUrls: [own], strictReconfigCheck: false },
    })
    await using connection = await connected(server.endpoint)
    const learner = { peerURLs: [other], isLearner: true }
    const { member } = await connection.cluster.memberAdd(learner)
    await using proxy = await startDroppingProxy(server.endpoint)
    proxy.choose = (method) => (method === 'MemberRemove' ? { what: row.what } : undefined)

    const id = 'id' in row ? row.id : BigInt(member?.ID ?? 0).toString(16)
    const { code, stdout, stderr } = await run(
      ['member', 'remove', id, `--endpoints=${proxy.endpoint}`, '--command-timeout=5m'],
      { connection: 'real', clock: systemClock },
    )

    expect(code, stderr).toBe(row.code)
    expect(stdout.includes('removed')).toBe(code === 0)
    expect(stderr.includes('may have been applied')).toBe(code !== 0)
    expect((await connection.cluster.memberList({})).members).toHaveLength(code === 0 ? 1 : 2)
  })
})
