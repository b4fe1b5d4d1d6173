// Tests the mirror agent on real connections. test/simulation/mirror/ covers its races and faults.
import { expect, test } from 'vitest'
import { liveRun } from '../../../support/cli/live-run.js'
import { startDelayingProxy } from '../../../support/network/delaying-proxy.js'
import { startMirroredServers } from '../../../support/servers/mirrored-servers.js'

test.each([false, true])('a restart copies deletions (compacted: %s)', async (isCompacted) => {
  const { source, destination, follow } = await startMirroredServers()
  for (const key of ['/app', '/app/a', '/app/b', '/application']) await source.put(key)
  expect(await (await follow('/app', '/new')).stop()).toBe(0)
  await source.deletePrefix('/app/a')
  await source.put('/app.x')
  const { header } = await source.put('/app/c', '')
  if (isCompacted) await source.connection.kv.compact({ revision: header?.revision ?? '' })
  await follow('/app', '/new')
  await destination.waitForKey('/new/c')
  expect(await destination.read('/new')).toEqual({ '/new': '1', '/new/b': '1', '/new/c': '' })
})

test('a standby takes over after a clean stop', async () => {
  const { source, destination, follow } = await startMirroredServers()
  const first = await follow('/app')
  expect((await follow('/app')).stderr()).toContain('another agent owns')
  await first.stop()
  await source.put('/app/a')
  await destination.waitForKey('/app/a')
})

test.each([
  ['skip', {}],
  ['drop', { '/app/a': '2' }],
])('a key gains a lease with --leases %s', async (rule, expected) => {
  const { source, destination, follow } = await startMirroredServers()
  await source.put('/app/a')
  const agent = await follow('/app', '--leases', rule)
  await source.put('/app/a', '2', (await source.connection.lease.leaseGrant({ TTL: '600' })).ID)
  await source.put('/app/z')
  await destination.waitForKey('/app/z')
  expect(await destination.read('/app/a')).toEqual(expected)
  expect(agent.stderr().includes('have a lease are skipped')).toBe(rule === 'skip')
})

test('a wiped source leaves the copy unchanged, even for a reset', async () => {
  const { source, destination, follow, mirror } = await startMirroredServers()
  await source.put('/app/a')
  const agent = await follow('/app')
  await source.server.restart()
  expect(await agent.code).toBe(7)
  expect(await mirror('status')).toMatch(/^1 .*has stopped: the source was restored/s)
  expect(await mirror('reset /app --yes')).toMatch(/^7 .*would delete the whole copy/)
  expect(await destination.read('/app')).toEqual({ '/app/a': '1' })
})

test('a value that does not fit stops the mirror', async () => {
  const { source, mirror } = await startMirroredServers({ maxRequestBytes: 5000 })
  await source.put('/app/large', 'x'.repeat(4900))
  expect(await mirror('follow /app')).toMatch(/^7 .*"\/app\/large" with its value of 4900 bytes/s)
})

test('positions are neither copied nor overwritten', async () => {
  const { source, destination, follow, mirror } = await startMirroredServers()
  for (const key of ['/.tsctl/mirror/a', 'position', 'key']) await source.put(key)
  await destination.put('/.tsctl/mirror/b')
  const agent = await follow('', '--position-key', 'position')
  expect(agent.stderr()).toContain('would overwrite the position')
  expect(Object.keys(await destination.read(''))).toEqual(['/.tsctl/mirror/b', 'key', 'position'])
  expect(await mirror('promote  --position-key position')).toMatch(/^0 .*1 key is identical/s)
})

test('an agent doubles its timeout until a slow request succeeds', async () => {
  const { source, destination } = await startMirroredServers()
  await source.put('/app/a')
  await using link = await startDelayingProxy(destination.server.port, 60)
  const flags = ['--endpoints', source.url, '--to', `http://127.0.0.1:${link.port}`]
  const agent = liveRun(['mirror', 'follow', '/app', ...flags, '--command-timeout=50ms'])
  await destination.waitForKey('/app/a')
  agent.interrupt()
  expect([await agent.code, agent.stderr()]).toEqual([0, expect.stringContaining('doubling')])
})
