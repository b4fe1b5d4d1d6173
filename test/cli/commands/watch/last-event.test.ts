// Tests that `watch --state` confirms its last event. A second server stands for a data directory
// that was copied back: it has another history, but its counters and its ID show nothing.
import { existsSync } from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import { describe, expect, test } from 'vitest'
import { hexId } from '../../../../src/protocol/etcd/ids.js'
import { liveRun } from '../../../support/cli/live-run.js'
import { run } from '../../../support/cli/run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { temporaryDir } from '../../../support/disks/temporary-dir.js'
import { startCuttingProxy } from '../../../support/network/cutting-proxy.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { startEmbedded } from '../../../support/servers/embedded.js'
import { describeWithEtcd, startRealEtcd } from '../../../support/servers/real-etcd.js'

type StartServer = () => Promise<AsyncDisposable & { endpoint: string }>

interface Case {
  readonly name: string
  /** The commands that have made each history. */
  readonly before: string
  readonly after: string
  /** Whether the first run lists the keys, instead of receiving their events. */
  readonly isListed?: true
  readonly isReleasedFile?: true
  readonly isRefused?: true
  readonly laterFlags?: readonly string[]
}

const longKey = 'k'.repeat(2000)
const deletion = 'put a 1, del a'

const cases: readonly Case[] = [
  { name: 'the same put', before: 'put a 1', after: 'put a 1' },
  { name: 'another value', before: 'put a 1', after: 'put a 2', isRefused: true },
  {
    name: 'another key',
    before: `put a 1, put ${longKey} 1`,
    after: 'put a 1, put b 1',
    isRefused: true,
  },
  { name: 'an older put', before: 'put a 1, put a 1', after: 'put a 1, put b 1', isRefused: true },
  { name: 'the same deletion', before: deletion, after: deletion },
  { name: 'no deletion', before: deletion, after: 'put a 1, put b 1', isRefused: true },
  {
    name: 'the deletion of another key',
    before: deletion,
    after: 'put b 1, del b',
    isRefused: true,
  },
  { name: 'a compaction at the deletion', before: deletion, after: `${deletion}, compaction 3` },
  {
    name: 'another newest key of a listing',
    before: 'put b 1, put a 1',
    after: 'put b 1, put a 2',
    isListed: true,
    isRefused: true,
  },
  {
    name: 'a compaction at another put',
    before: 'put a 1, put b 1',
    after: 'put a 1, put c 1, compaction 3',
    isRefused: true,
  },
  {
    name: 'another value, and a filter that is new',
    before: 'put a 1',
    after: 'put a 2, del a',
    laterFlags: ['--only=delete'],
    isRefused: true,
  },
  { name: 'a file without an event', before: 'put a 1', after: 'put a 2', isReleasedFile: true },
]

async function check(start: StartServer, { before, after, ...expected }: Case): Promise<void> {
  await using dir = temporaryDir()
  const state = dir.file('state')
  const originFile = dir.file('.state.tsctl-origin')
  async function watchHistory(history: string, ...flags: string[]) {
    await using server = await start()
    const tsctl = createTsctl({ server })
    for (const line of history.split(', ')) expect((await tsctl(line)).code).toBe(0)
    if (existsSync(originFile)) {
      const { stdout } = await tsctl('get a -w fields')
      await removeCounters(hexId(/"ClusterID" : (\d+)/.exec(stdout)?.[1] ?? ''))
    }
    return await tsctl('watch a z --state', state, ...flags)
  }
  /** Leaves the fields that earlier releases have written, without counters that show anything. */
  async function removeCounters(clusterId: string): Promise<void> {
    const { stateRevisions, range, lastEvent } = JSON.parse(await readFile(originFile, 'utf8'))
    const origin = { stateRevisions, range, clusterId, revision: '1', raftTerm: '0' }
    const stored = expected.isReleasedFile ? origin : { ...origin, lastEvent }
    await writeFile(originFile, JSON.stringify(stored))
  }
  await writeFile(state, expected.isListed ? '' : '1\n')
  await watchHistory(before, '--initial', `--count=${before.split(', ').length}`)
  const { code, shown } = await watchHistory(
    `${after}, put next 1`,
    '--count=1',
    ...(expected.laterFlags ?? []),
  )
  expect(`${code} ${shown}`).toMatch(
    expected.isRefused ? /^5 .*no longer has the event/s : /^0 PUT\nnext\n1\n$/,
  )
}

const startBundled = () => startEmbedded({ storage: 'memory' })

describe('the bundled server', () => {
  const sample = cases.filter(({ name }) =>
    /^another key|no deletion|compaction|listing|fil/.test(name),
  )
  test.each(repetitions({ always: sample, all: cases }))('with $name', (it) =>
    check(startBundled, it),
  )

  test('a running watch confirms the event after a reconnect, also with a filter', async () => {
    await using dir = temporaryDir()
    await using original = await startBundled()
    await using copy = await startBundled()
    const put = ({ endpoint }: typeof copy, value: string) =>
      run([`--endpoints=${endpoint}`, 'put', 'a', value], { connection: 'real' })
    await put(original, 'lost')
    for (const value of ['skipped', 'later']) await put(copy, value)
    const target = { host: '127.0.0.1', port: original.port }
    await using proxy = await startCuttingProxy({ target })
    await writeFile(dir.file('state'), '1\n')
    const flags = ['--only=put', '--count=2', '--state', dir.file('state')]
    const watch = liveRun([`--endpoints=127.0.0.1:${proxy.port}`, 'watch', 'a', ...flags])
    await watch.waitForOutput(/lost/)
    target.port = copy.port
    proxy.cut()
    expect([await watch.code, watch.stdout()]).toEqual([5, 'PUT\na\nlost\n'])
    expect(watch.stderr()).toContain('the cluster was restored')
  })

  test('a run without events keeps the record, and a compacted one is not checked', async () => {
    await using dir = temporaryDir()
    await using server = await startBundled()
    const tsctl = createTsctl({ server })
    const watch = (count: number) =>
      tsctl('watch a --initial --state', dir.file('state'), `--count=${count}`)
    for (const key of ['a', 'b', 'c']) await tsctl('put', key, '1')
    await watch(1)
    await tsctl('compaction 3')
    expect((await watch(0)).shown).toBe('')
    const origin = JSON.parse(await readFile(dir.file('.state.tsctl-origin'), 'utf8'))
    expect(origin.lastEvent).toEqual({
      revision: '2',
      key: 'YQ==',
      digest: 'a4ayc/80/OGda4BO/1o/V0etpOqiLx1JwB5S3beHW0s=',
    })
  })
})

if (repetitions({ always: false, all: true })) {
  describeWithEtcd('etcd', () => {
    test.each(cases)('with $name', (it) => check(() => startRealEtcd(), it))
  })
}
