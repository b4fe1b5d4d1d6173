// Tests that only root can promote a learner, on the peer port too, and that a follower forwards
// the caller's token to a URL of the leader that works.
import { expect, test } from 'vitest'
import { EtcdError } from '../../../src/protocol/etcd/rpc-errors.js'
import { promoteMember } from '../../../src/server/peer/client.js'
import { lastLine } from '../../support/cli/run.js'
import { createTsctl } from '../../support/cli/tsctl.js'
import { freePorts } from '../../support/network/free-ports.js'
import { eventually } from '../../support/servers/cluster.js'
import { createInProcessMembers } from '../../support/servers/in-process-members.js'

test("a promotion needs root's token, which a follower forwards", async () => {
  await using members = await createInProcessMembers(2)
  const servers = await Promise.all([0, 1].map((index) => members.start(index, { bcryptCost: 4 })))
  const leader = servers.find(({ service, memberId }) => service.node.leader === memberId)
  const follower = servers.find((server) => server !== leader)
  if (leader === undefined || follower === undefined) throw new Error('there is no leader')
  const [peerUrl = ''] = leader.service.membership.member(leader.memberId)?.peerUrls ?? []
  const tsctl = createTsctl({ server: follower.endpoints.join() })
  const [closedPort] = await freePorts(1)
  const peerUrls = `http://127.0.0.1:${closedPort},${peerUrl.replace('127.0.0.1', 'localhost')}`
  for (const line of [
    `member update ${leader.memberId.toString(16)} --peer-urls ${peerUrls}`,
    'user add root:r',
    'user add guest:g',
    'user grant-role root root',
    'auth enable',
  ])
    expect((await tsctl(line)).code, line).toBe(0)
  await eventually(
    'the leader requires a login',
    async () =>
      (await promoteMember(peerUrl, 7n).catch((error) => error)).code === 'userEmpty' || undefined,
  )
  const login = await fetch(
    `http://${leader.endpoints[0]?.replace('http://', '')}/v3/auth/authenticate`,
    {
      method: 'POST',
      body: '{"name":"guest","password":"g"}',
    },
  )
  const { token } = (await login.json()) as { token: string }
  await expect(promoteMember(peerUrl, 7n, { token })).rejects.toEqual(
    new EtcdError('permissionDenied'),
  )
  // etcd 3.4 knows the same token by the index of the login, which is one higher.
  const etcdToken = token.replace(/\d+$/, (index) => String(Number(index) + 1))
  expect(leader.service.auth.tokens.equivalents(token)).toEqual([etcdToken, token])
  await expect(promoteMember(peerUrl, 7n, { token: etcdToken })).rejects.toEqual(
    new EtcdError('permissionDenied'),
  )
  await expect(promoteMember(peerUrl, 7n, { token: 'forged.1' })).rejects.toEqual(
    new EtcdError('invalidAuthToken'),
  )
  // The leader looks for the member only after it has accepted the caller.
  expect(lastLine(await tsctl('--user root:r member promote 7'))).toBe(
    'Error: etcdserver: member not found',
  )
})
