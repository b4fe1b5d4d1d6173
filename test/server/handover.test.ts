// Tests which member a stopping leader transfers its leadership to.
import { describe, expect, test } from 'vitest'
import { chooseSuccessor } from '../../src/server/leadership.js'
import type { ProgressView } from '../../src/server/raft/raw-node.js'

interface Peer {
  id: bigint
  isLearner?: boolean
  /** The clock time at which the member connected. */
  since?: number
  match?: number
  state?: ProgressView['state']
}

function successorAmong(...others: Peer[]): bigint | undefined {
  const records = [{ id: 1n }, ...others].map(({ id, isLearner = false }: Peer) => {
    return { id, isLearner, name: '', peerUrls: [], clientUrls: [] }
  })
  const membership = { list: () => records }
  const transport = { activeSince: (id: bigint) => others.find((one) => one.id === id)?.since }
  const leader = [1n, { match: 9, state: 'replicate' as const }] as const
  const followers = others.map(({ id, match = 0, state = 'probe' }) => {
    return [id, { match, state }] as const
  })
  return chooseSuccessor({ memberId: 1n, membership, transport }, new Map([leader, ...followers]))
}

describe('the successor of a leader', () => {
  test('is the voter that has been connected longest', () => {
    const longest = { id: 3n, since: 10 }
    expect(successorAmong({ id: 2n, since: 20 }, longest, { id: 4n, since: 30 })).toBe(3n)
  })

  test('is never a learner', () => {
    const learner = { id: 2n, since: 10, isLearner: true }
    expect(successorAmong(learner, { id: 3n, since: 20 })).toBe(3n)
    expect(successorAmong({ ...learner, state: 'replicate', match: 9 })).toBeUndefined()
  })

  test('is the member with the longest log if none has an active stream', () => {
    const behind = { id: 2n, match: 7, state: 'replicate' } as const
    const ahead = { id: 3n, match: 8, state: 'replicate' } as const
    expect(successorAmong(behind, ahead)).toBe(3n)
    expect(successorAmong(behind, ahead, { id: 4n, since: 20 })).toBe(4n)
  })

  test('is undefined if no member is reachable', () => {
    expect(successorAmong()).toBeUndefined()
    expect(successorAmong({ id: 2n }, { id: 3n, match: 9, state: 'probe' })).toBeUndefined()
  })
})
