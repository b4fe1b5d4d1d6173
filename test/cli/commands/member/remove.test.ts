// Tests `member remove` when the response does not arrive, as at a member of etcd that removes
// itself.
import { describe, expect, test } from 'vitest'
import { systemClock } from '../../../../src/platform/time/clock.js'
import { MemberListResponse } from '../../../../src/protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../../../src/protocol/etcd/rpc-errors.js'
import { run } from '../../../support/cli/run.js'
import { connected } from '../../../support/clients/connecting.js'
import { startDroppingProxy } from '../../../support/network/dropping-proxy.js'
import { freePorts } from '../../../support/network/free-ports.js'
import { startEmbedded } from '../../../support/servers/embedded.js'

describe('if the member responds that it has stopped', () => {
  const listOf = (cluster_id: string, ids: readonly string[]) =>
    MemberListResponse.fromPartial({ header: { cluster_id }, members: ids.map((ID) => ({ ID })) })

  test.each([
    ['succeeds if the cluster no longer has the member', 'memberNotFound', listOf('7', ['1']), 0],
    ['fails if the member is still listed', 'memberNotFound', listOf('7', ['1', '15']), 1],
    ['fails if another cluster responds next', 'memberNotFound', listOf('8', ['1']), 1],
    ['fails if only an isolated member responds next', 'noLeader', listOf('7', ['1']), 1],
  ] as const)('%s', async (_name, secondError, secondList, expected) => {
    const errors = [new EtcdError('stopped'), new EtcdError(secondError)]
    const lists = [listOf('7', ['1', '15']), secondList]
    const { code, stdout } = await run(['member', 'remove', 'f', '--endpoints=127.0.0.1:1'], {
      connection: () => ({
        clock: systemClock,
        cluster: {
          memberList: async () => lists.shift(),
          memberRemove: () => Promise.reject(errors.shift()),
        },
      }),
    })
    expect([code, stdout.includes('removed')]).toEqual([expected, expected === 0])
  })
})

describe('if the connection breaks', () => {
  test.each([
    { name: 'confirms a removal whose response was lost', what: 'response', code: 0 },
    { name: 'repeats a lost request', what: 'request', code: 0 },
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
    const drops = [{ what: row.what }]
    proxy.choose = (method) => (method === 'MemberRemove' ? drops.pop() : undefined)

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
