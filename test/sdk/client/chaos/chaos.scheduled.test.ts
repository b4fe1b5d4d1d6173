// This is the short form of scripts/chaos/client.ts: one real etcd, and one round for each of the
// faults that need no further members and little processor time.
import { expect, test } from 'vitest'
import { describeWithEtcd } from '../../../support/servers/real-etcd.js'
import { type FaultName, runClientChaos } from './run.js'

const cases: { tokens: 'simple' | 'jwt'; faults: FaultName[] }[] = [
  { tokens: 'simple', faults: ['restore', 'permission', 'lostResponse'] },
  { tokens: 'jwt', faults: ['restore', 'password', 'compaction', 'certificate'] },
]

describeWithEtcd('programs and commands with a user', () => {
  test.each(cases)('recover from faults with $tokens tokens', async ({ tokens, faults }) => {
    const rounds = faults.map((fault) => {
      const checksWatchCommand = fault === 'compaction' || fault === 'certificate'
      return { fault, durationMs: 100, checksWatchCommand }
    })
    const options = { program: 'etcd', memberCount: 1, tokens, rounds, seed: 1 } as const
    const counts = await runClientChaos({ ...options, programNames: ['a', 'b'] })
    expect(counts['error historyChanged']).toBeGreaterThan(0)
  })
})
