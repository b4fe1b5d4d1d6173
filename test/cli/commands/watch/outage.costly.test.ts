// Tests which watches outlast a lost quorum and the restart of their cluster.
import { writeFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { liveRun } from '../../../support/cli/live-run.js'
import { run } from '../../../support/cli/run.js'
import { temporaryDir } from '../../../support/disks/temporary-dir.js'
import { startCuttingProxy } from '../../../support/network/cutting-proxy.js'
import { eventually } from '../../../support/servers/cluster.js'
import { startEmbedded } from '../../../support/servers/embedded.js'
import { startEmbeddedCluster } from '../../../support/servers/embedded-cluster.js'
import {
  createInProcessMembers,
  dropMessages,
} from '../../../support/servers/in-process-members.js'

test('a watch reports the outage and resumes, except with -i or as etcdctl', async () => {
  await using dir = temporaryDir()
  const flags = ['--heartbeat-interval=20', '--election-timeout=200']
  await using cluster = await startEmbeddedCluster({
    programs: ['tsctl', 'tsctl'],
    bundledFlags: flags,
  })
  const [first, second] = cluster.members
  const endpoints = `--endpoints=${first.endpoint}`
  const put = (value: string) => run([endpoints, 'put', 'k', value], { connection: 'real' })
  const watch = (...args: string[]) => liveRun([endpoints, 'watch', 'k', ...args])
  await put('before')
  const running = watch('--initial', '--count=3', '--state', dir.file('running'))
  const stateless = watch('--initial', '--count=3')
  const interactive = liveRun([endpoints, 'watch', '-i'])
  interactive.type('watch k --rev=1\n')
  const dropIn = liveRun([endpoints, 'watch', 'k', '--rev=1'], {}, { program: 'etcdctl' })
  const watches = [running, stateless, interactive, dropIn]
  await Promise.all(watches.map((it) => it.waitForOutput(/before/)))
  await put('during')
  await Promise.all(watches.map((it) => it.waitForOutput(/during/)))

  await second.stop('SIGKILL')
  expect(await dropIn.code).toBe(5)
  await interactive.waitForOutput(/watch was canceled \(etcdserver: no leader\)/)
  interactive.endInput()
  await interactive.code
  expect(await watch('--initial', '--command-timeout=1s').code).toBe(1)
  for (const name of ['starting', 'expiring']) await writeFile(dir.file(name), '3\n')
  const starting = watch(
    '--count=1',
    '--timeout=10m',
    '--command-timeout=1s',
    '--state',
    dir.file('starting'),
  )
  const expiring = watch('--timeout=2s', '--command-timeout=1s', '--state', dir.file('expiring'))
  const firstRun = watch('--timeout=2s', '--command-timeout=1s', '--state', dir.file('first'))
  await running.waitForOutput(/the cluster is unavailable, retrying: .*no leader/)
  await starting.waitForOutput(/the cluster is unavailable, retrying/)
  expect([await expiring.code, await firstRun.code]).toEqual([2, 2])

  await first.stop('SIGKILL')
  await Promise.all([first.start(), second.start()])
  await put('after')
  expect([await starting.code, starting.stdout()]).toEqual([0, 'PUT\nk\nafter\n'])
  for (const resumed of [running, stateless]) {
    expect([await resumed.code, resumed.stdout().split('PUT\nk\n')]).toEqual([
      0,
      ['', 'before\n', 'during\n', 'after\n'],
    ])
  }
})

test('a plain watch continues on another member when its own is cut off', async () => {
  await using members = await createInProcessMembers(3)
  const [own, ...others] = await Promise.all([members.start(0), members.start(1), members.start(2)])
  const put = (value: string) =>
    eventually('a write', async () => {
      const endpoints = `--endpoints=${others.flatMap((it) => it.endpoints)}`
      const args = [endpoints, 'put', 'k', value, '--command-timeout=2s']
      return (await run(args, { connection: 'real' })).code === 0 || undefined
    })
  await put('before')
  // The watch ends with the command that it runs for the last event.
  const command = ['sh', '-c', `test "$ETCD_WATCH_VALUE" != '"after"'`]
  const endpoints = `--endpoints=${[own, ...others].flatMap((it) => it.endpoints)}`
  const watch = liveRun([endpoints, 'watch', 'k', '--rev=1', '--', ...command])
  await watch.waitForOutput(/before/)
  expect(own.service.hub.watcherCount).toBe(1)
  for (const other of others) {
    dropMessages(own, other)
    dropMessages(other, own)
  }
  await put('after')
  expect([await watch.code, watch.stdout()]).toEqual([1, 'PUT\nk\nbefore\nPUT\nk\nafter\n'])
})

test.concurrent.each([
  ['a saved revision', '1\n', []],
  ['--initial', '', ['--initial']],
  ['--user', '1\n', ['--user=a:b', '--dial-timeout=300ms']],
])('a watch with --state and %s waits for a cluster that is down', async (_what, saved, flags) => {
  await using dir = temporaryDir()
  await using server = await startEmbedded({ storage: 'memory' })
  await using proxy = await startCuttingProxy({ target: { host: '127.0.0.1', port: server.port } })
  await run([`--endpoints=${server.endpoint}`, 'put', 'k', 'v'], { connection: 'real' })
  await writeFile(dir.file('state'), saved)
  proxy.refuse()
  const line = ['watch', 'k', '--count=1', '--command-timeout=300ms', '--state', dir.file('state')]
  const watch = liveRun([`--endpoints=127.0.0.1:${proxy.port}`, ...line, ...flags])
  await watch.waitForOutput(/the cluster is unavailable, retrying/)
  proxy.resume()
  expect([await watch.code, watch.stdout()]).toEqual([0, 'PUT\nk\nv\n'])
})
