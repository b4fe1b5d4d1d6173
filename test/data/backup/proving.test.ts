// The short form of `npx tsx scripts/prove-backup.ts`.
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, test } from 'vitest'
import { startProcessCluster } from '../../support/cluster.js'
import { seededRandom } from '../../support/fake-files.js'
import { allowSlowTests } from '../../support/timeouts.js'
import { inFolder, proveBackup } from './proving.js'

allowSlowTests()

test('a backup has what the cluster said, while members and the follower are killed', async () => {
  await using cluster = await startProcessCluster({
    programs: ['tsctl', 'tsctl', 'tsctl'],
    flags: ['--heartbeat-interval=50', '--election-timeout=500', '--log-level=warn'],
  })
  const folder = await mkdtemp(path.join(tmpdir(), 'proving-'))
  try {
    const random = seededRandom(5)
    const proof = await proveBackup(cluster, { ...inFolder(folder), writes: 100, random })
    expect(proof.problems).toEqual([])
    expect(proof.sameStates + proof.statesInGaps).toBe(proof.states)
    expect(proof.sameHashes + proof.hashesInGaps).toBe(proof.hashes)
    expect(proof.sameStates).toBeGreaterThan(20)
    expect(Math.min(proof.memberKills, proof.followerKills, proof.compactions)).toBeGreaterThan(0)
  } finally {
    await rm(folder, { recursive: true })
  }
})
