// These tests fill the disk of one of three members. The others must keep serving, the member must
// report the problem, no acknowledged write may be lost, and the member must resume once space is
// freed. They run in this process with writes that fail, and in the scheduled tier also with
// separate processes, one on a small file system (Linux, root).
import { mkdirSync } from 'node:fs'
import { rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { systemFiles } from '../../src/platform/files/files.js'
import { createLineLog } from '../../src/platform/log.js'
import { systemRandom } from '../../src/platform/random.js'
import { systemClock } from '../../src/platform/time/clock.js'
import { resolveServerConfig } from '../../src/server/config.js'
import { startServer } from '../../src/server/server.js'
import { liveRun } from '../support/cli/live-run.js'
import { run } from '../support/cli/run.js'
import { createTsctl } from '../support/cli/tsctl.js'
import { fillingFiles } from '../support/disks/filling-files.js'
import { canMountSmallDisk, mountSmallDisk } from '../support/disks/small-disk.js'
import { testDir } from '../support/disks/test-dirs.js'
import { freePorts } from '../support/network/free-ports.js'
import { repetitions } from '../support/runner/repetitions.js'
import { skipWhen } from '../support/runner/skipping.js'
import {
  eventually,
  type ReachableMember,
  startProcessCluster,
  waitForLeader,
  waitForSameHash,
  withMember,
} from '../support/servers/cluster.js'
import { moveLeader, put, readValue } from '../support/servers/cluster-calls.js'

interface Member extends ReachableMember {
  readonly log: readonly string[]
}

/** Three members, of which the first has a disk that can be filled. */
interface FullDiskCluster extends AsyncDisposable {
  readonly members: readonly [Member, Member, Member]
  fill(): Promise<void>
  free(): Promise<void>
}

async function inThisProcess(): Promise<FullDiskCluster> {
  const dir = testDir()
  const ports = await freePorts(6)
  const disk = fillingFiles(systemFiles)
  const names = ['m1', 'm2', 'm3']
  const peerUrl = (at: number) => `http://127.0.0.1:${ports[3 + at]}`
  const logs: string[][] = [[], [], []]
  const servers = await Promise.all(
    names.map((name, at) => {
      const config = resolveServerConfig({
        name,
        dataDir: path.join(dir, name),
        listenClientUrls: [`http://127.0.0.1:${ports[at]}`],
        listenPeerUrls: [peerUrl(at)],
        initialAdvertisePeerUrls: [peerUrl(at)],
        initialCluster: names.map((each, i) => `${each}=${peerUrl(i)}`).join(','),
        unsafeNoFsync: true,
        heartbeatIntervalMs: 50,
        electionTimeoutMs: 500,
      })
      const log = createLineLog('warn', (line) => logs[at]?.push(line), systemClock.wall)
      const files = at === 0 ? disk : systemFiles
      return startServer(config, { files, clock: systemClock, random: systemRandom, log })
    }),
  )
  const members = names.map((_, at) => {
    return { endpoint: `127.0.0.1:${ports[at]}`, isRunning: true, log: logs[at] ?? [] }
  })
  const setFull = async (isFull: boolean) => {
    disk.isFull = isFull
  }
  return {
    members: members as unknown as [Member, Member, Member],
    fill: () => setFull(true),
    free: () => setFull(false),
    async [Symbol.asyncDispose]() {
      await setFull(false)
      await Promise.all(servers.map((server) => server.kill()))
    },
  }
}

async function withProcesses(): Promise<FullDiskCluster> {
  const dir = testDir()
  const mount = path.join(dir, 'small')
  mkdirSync(mount)
  const disk = mountSmallDisk(mount, 4 * 1024 * 1024)
  const filler = path.join(mount, 'filler')
  try {
    const cluster = await startProcessCluster({
      programs: ['tsctl', 'tsctl', 'tsctl'],
      flags: ['--heartbeat-interval=50', '--election-timeout=500', '--log-level=warn'],
      dataDirOf: (name) => (name === 'm1' ? path.join(mount, 'm1') : undefined),
    })
    return {
      members: cluster.members as unknown as [Member, Member, Member],
      async fill() {
        // This is more than fits, so the write uses up the free space and fails.
        await writeFile(filler, Buffer.alloc(8 * 1024 * 1024)).catch(() => {})
      },
      free: () => rm(filler),
      async [Symbol.asyncDispose]() {
        await cluster[Symbol.asyncDispose]()
        disk[Symbol.dispose]()
      },
    }
  } catch (error) {
    disk[Symbol.dispose]()
    throw error
  }
}

const allSetups = [
  { what: 'in this process', start: inThisProcess, isPossible: true },
  { what: 'in processes, on a file system that is full', start: withProcesses },
]
const setups = repetitions({ always: allSetups.slice(0, 1), all: allSetups })

/** A few such values exceed the space that the WAL has preallocated. */
const large = (text: string): string => text.padEnd(200_000, '.')

const putWithShortDeadline = (member: Member, key: string, value: string) =>
  withMember(member, ({ kv }) =>
    kv.put({ key: Buffer.from(key), value: Buffer.from(value) }, { deadlineMs: 1_000 }),
  )

const hasLoggedFullDisk = ({ log }: Member): boolean =>
  log.some((line) => line.includes('no space left for the WAL; waiting for free space'))

async function fillUntilNoticed({ members: [full, second], fill }: FullDiskCluster): Promise<void> {
  await fill()
  await eventually('the full disk', async () => {
    await put(second, 'filler', large('x'))
    return hasLoggedFullDisk(full) || undefined
  })
}

async function countWatchStreams({ endpoint }: Member): Promise<number> {
  const metrics = await (await fetch(`http://${endpoint}/metrics`)).text()
  return Number(/^etcd_debugging_mvcc_watch_stream_total (\d+)/m.exec(metrics)?.[1])
}

describe.each(setups)('a full disk, $what', ({ start, isPossible = canMountSmallDisk() }) => {
  const options = skipWhen(!isPossible, 'only root may mount a small file system')

  test('a follower rejects writes and recovers when space is freed', options, async () => {
    await using fixture = await start()
    const [full, second, third] = fixture.members
    await moveLeader(fixture, second)
    await put(full, 'k', large('before'))
    await fixture.fill()
    for (let i = 0; i < 5; i++) await put(third, 'k', large(`meanwhile ${i}`))
    expect(await readValue(third, 'k')).toBe(large('meanwhile 4'))
    const rejection = await eventually('the refusal', () =>
      put(full, 'other', large('x')).then(
        () => undefined,
        (error: Error) => (/no space left on the disk/.test(error.message) ? error : undefined),
      ),
    )
    expect(rejection.message).toBe('etcdserver: no space left on the disk of this member')
    expect(hasLoggedFullDisk(full)).toBe(true)
    // Both the member's status and the rejected write report the full disk, and doctor must list
    // it once.
    const doctor = await run(['doctor', `--endpoints=${full.endpoint}`], { connection: 'real' })
    expect(`${doctor.stdout}`.match(/.*(disk of|FAILURE).*/g)).toEqual([
      'FAILURE  alarms         the disk of m1 is full, and it refuses writes',
    ])
    expect(await waitForLeader([second, third])).toBe(second)

    await fixture.free()
    await eventually('the member accepts writes again', () => put(full, 'k', 'after'))
    expect(await readValue(full, 'k')).toBe('after')
    await waitForSameHash(fixture.members)
  })

  test('a watch, `wait` and a queued lock move to another member', options, async () => {
    await using fixture = await start()
    const [full, second] = fixture.members
    await moveLeader(fixture, second)
    await put(full, 'k', 'before')
    // A connection begins with the first of its endpoints.
    const endpoints = `--endpoints=${fixture.members.map(({ endpoint }) => endpoint)}`
    const holder = liveRun([`--endpoints=${second.endpoint}`, 'lock', 'job', '--ttl=600'])
    await holder.waitForOutput(/job\//)
    const watch = liveRun([endpoints, 'watch', 'k', '--initial', '--count=2', '--timeout=1h'])
    const wait = liveRun([endpoints, 'wait', 'done', '--timeout=1h'])
    const queued = liveRun([endpoints, 'lock', 'job', '--ttl=600'])
    await eventually('three watches', async () => (await countWatchStreams(full)) >= 3 || undefined)

    await fillUntilNoticed(fixture)
    await put(second, 'k', 'after')
    await put(second, 'done', 'yes')
    holder.interrupt()
    expect([await watch.code, watch.stdout()]).toEqual([0, 'PUT\nk\nbefore\nPUT\nk\nafter\n'])
    expect(await wait.code).toBe(0)
    await queued.waitForOutput(/job\//)
    queued.interrupt()
    expect([await holder.code, await queued.code]).toEqual([0, 0])
  })

  test('the member names no leader and refuses streams until it has space', options, async () => {
    await using fixture = await start()
    const [full, second] = fixture.members
    await moveLeader(fixture, second)
    await put(full, 'k', 'before')
    await fillUntilNoticed(fixture)
    await put(second, 'k', 'after')
    const tsctl = createTsctl({ server: full })
    const watchOnce = () =>
      withMember(full, async (connection) => {
        for await (const response of connection.watch({ key: Buffer.from('k') })) return response
        return undefined
      })
    expect(await watchOnce()).toMatchObject({ cancel_reason: 'etcdserver: no leader' })
    const file = path.join(testDir(), 'old.db')
    expect(await tsctl.summary('snapshot save', file)).toMatch(/^7 .*has no leader$/s)
    expect(await tsctl.summary('get k --from', file, '--raw')).toBe('0 | before')
    expect(await tsctl.summary('put k refused')).toMatch(/^1 .*no space left on the disk/)
    expect(await tsctl.summary('status --columns=name,health')).toMatch(/^1 .*m1\tdisk full/s)

    await fixture.free()
    await eventually('the member accepts writes again', () => put(full, 'other', 'v'))
    expect(await watchOnce()).toMatchObject({ created: true, canceled: false })
    expect(await tsctl.summary('snapshot save', file)).toMatch(/^0/)
    expect(await tsctl.summary('get k --from', file, '--raw')).toBe('0 | after')
  })

  test('the leader is replaced and no acknowledged write is lost', options, async () => {
    await using fixture = await start()
    const [full, second, third] = fixture.members
    await moveLeader(fixture, full)
    await put(full, 'k', large('before'))
    await fixture.fill()
    // The outcome of this write is unknown, because the other members may have received it.
    const uncertainWrite = putWithShortDeadline(full, 'unsure', large('x')).catch(() => {})
    const acknowledged: string[] = []
    for (let i = 0; i < 5; i++) {
      const value = large(`meanwhile ${i}`)
      // A follower may forward the write to the leader that cannot store it. As with etcd, it is
      // then lost.
      const member = i % 2 === 0 ? second : third
      await eventually('a write', () => putWithShortDeadline(member, `k${i}`, value))
      acknowledged.push(value)
    }
    expect([second, third]).toContain(await waitForLeader([second, third]))
    await expect(put(full, 'k', 'refused')).rejects.toThrow('no space left on the disk')
    expect(hasLoggedFullDisk(full)).toBe(true)

    await fixture.free()
    await uncertainWrite
    await eventually('the member accepts writes again', () => put(full, 'last', 'after'))
    await waitForSameHash(fixture.members)
    for (const member of fixture.members) {
      expect(await readValue(member, 'k')).toBe(large('before'))
      for (const [i, value] of acknowledged.entries()) {
        expect(await readValue(member, `k${i}`)).toBe(value)
      }
    }
  })
})
