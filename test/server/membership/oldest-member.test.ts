// Tests which version counts as that of the oldest member, and when the peers are queried for it.
import { expect, test } from 'vitest'
import { Membership } from '../../../src/server/membership/membership.js'
import { OldestMember } from '../../../src/server/membership/oldest-member.js'
import { createManualClock } from '../../support/clocks/manual-clock.js'

type Version = string | undefined

function setUp(agreedVersion: Version, peerVersions: Version[], maxVersion = '3.7.0') {
  const membership = new Membership(1n)
  const members = [undefined, ...peerVersions].map((_, at) => {
    return { id: BigInt(at + 1), name: '', peerUrls: [], clientUrls: [], isLearner: false }
  })
  membership.restore(members, [])
  membership.agreedVersion = agreedVersion
  const clock = createManualClock()
  const fetchVersion = async ({ id }: { id: bigint }) => peerVersions[Number(id) - 2]
  const oldest = new OldestMember({ memberId: 1n, membership, maxVersion, fetchVersion, clock })
  return { oldest, clock }
}

test.each<[Version, Version[], string, string, bigint[]]>([
  [undefined, [], '3.7.0', '3.7.0', []],
  ['3.4.0', [], '3.7.0', '3.7.0', []],
  [undefined, [], '3.4.0', '3.4.0', []],
  ['3.4.0', [undefined], '3.7.0', '3.4.0', []],
  ['3.0.0', ['3.7.1', '3.4.23'], '3.7.0', '3.4.23', []],
  [undefined, ['3.6.1', undefined], '3.7.0', '3.6.1', [3n]],
  ['3.0.0', [undefined], '3.4.0', '3.4.0', [2n]],
])('version %s, peers %j and limit %s yield %s', async (agreed, peers, limit, version, unknown) => {
  const result = await setUp(agreed, peers, limit).oldest.find()
  expect([result.version, result.unknownMembers.map(({ id }) => id)]).toEqual([version, unknown])
})

test('an old estimate is returned at once and refreshed for later calls', async () => {
  const peerVersions: Version[] = [undefined]
  const { oldest, clock } = setUp('3.0.0', peerVersions)
  expect(await oldest.estimate()).toBe('3.7.0')
  peerVersions[0] = '3.4.23'
  clock.advance(4_000)
  expect(await oldest.estimate()).toBe('3.7.0')
  await new Promise(setImmediate)
  expect(await oldest.estimate()).toBe('3.4.23')
})
