// Tests the check of the data directory in a cluster: it takes out a member that has lost its
// directory, and never a healthy one.
import { execFile } from 'node:child_process'
import { rename } from 'node:fs/promises'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { createTsctl } from '../../support/cli/tsctl.js'
import { needsFlock } from '../../support/disks/kernel-locks.js'
import { isScheduledTier, repetitions } from '../../support/runner/repetitions.js'
import { needsLinux } from '../../support/runner/skipping.js'
import {
  type ClusterMember,
  eventually,
  waitForLeader,
  waitForSameHash,
  withMember,
} from '../../support/servers/cluster.js'
import { startCluster } from '../../support/servers/embedded-cluster.js'

const programs = ['tsctl', 'tsctl', 'tsctl'] as const
const flags = ['--heartbeat-interval=50', '--election-timeout=500']

const hasLogged = ({ log }: ClusterMember, text: string) => log.some((line) => line.includes(text))

async function loseDirectory(member: ClusterMember): Promise<void> {
  await rename(member.dataDir, `${member.dataDir}.old`)
  await eventually('the loss', async () => hasLogged(member, 'lost the data') || undefined)
}

test('a lost leader is replaced, and a lost follower is in no quorum', needsLinux, async () => {
  await using cluster = await startCluster({ programs, flags })
  const oldLeader = await waitForLeader(cluster.members)
  await loseDirectory(oldLeader)
  const others = cluster.members.filter((member) => member !== oldLeader)
  const leader = await waitForLeader(others)
  const tsctl = createTsctl({ server: `${oldLeader.endpoint},${leader.endpoint}` })
  expect(await tsctl.summary('put key value')).toMatch(/^0 \| OK/)
  expect(await tsctl.summary('get key')).toContain('value')

  for (const follower of others.filter((member) => member !== leader)) {
    await loseDirectory(follower)
    const save = ['snapshot', 'save', `${follower.dataDir}.db`, '--consistency=s']
    expect(await createTsctl({ server: follower }).summary(...save)).toMatch(/^0/)
  }
  expect(await tsctl.summary('put key other --command-timeout=300ms')).not.toMatch(/^0/)
})

test('load, snapshots, defragmentation and copies stop no member', needsFlock, async () => {
  const snapshotFlags = ['--snapshot-count=10', '--snapshot-catchup-entries=5']
  await using cluster = await startCluster({ programs, flags: [...flags, ...snapshotFlags] })
  const { members } = cluster
  const writer = await waitForLeader(members)
  const lagging = members.find((member) => member !== writer) ?? expect.unreachable()
  const tsctl = createTsctl({ server: writer })
  // In the scheduled tier, a round fills a WAL segment.
  const value = Buffer.alloc(repetitions({ always: 100, all: 1_000_000 }), 1)
  async function load(): Promise<void> {
    const request = { key: Buffer.from('key'), value }
    for (let count = 0; count < 70; count++) {
      const { header } = await eventually('a put', () =>
        withMember(writer, ({ kv }) => kv.put(request, { deadlineMs: 60_000 })),
      )
      if (count % 10 === 0) await tsctl('compaction', `${header?.revision}`)
    }
    await tsctl('defrag')
  }
  // The copies may fail, because files vanish while they are read.
  const script = `cd "$0" && for mode in -s -x; do
    flock . flock $mode member/snap/db cp -R . ../copy; cp -Rl . ../links; rm -r ../copy ../links
  done`
  const copy = () => promisify(execFile)('sh', ['-c', script, writer.dataDir])
  for (let round = 0; round < repetitions({ always: 1, all: 7 }); round++) {
    await lagging.stop()
    await Promise.all([load(), copy()])
    await lagging.start()
    await waitForSameHash(members)
  }
  expect(hasLogged(writer, 'created a new WAL segment')).toBe(isScheduledTier)
  expect(hasLogged(lagging, 'applied snapshot')).toBe(true)
  expect(members.filter((member) => hasLogged(member, 'lost the data'))).toEqual([])
})
