// Tests the arguments, output and exit codes of the `mirror` commands.
import { expect, test } from 'vitest'
import { systemClock } from '../../../../src/platform/time/clock.js'
import { run } from '../../../support/cli/run.js'
import { frozenClock } from '../../../support/clocks/timeout-clocks.js'
import { freePorts } from '../../../support/network/free-ports.js'
import { startMirroredServers } from '../../../support/servers/mirrored-servers.js'

test.each([
  ['follow /app', '--to is required'],
  ['follow --to dr', 'expected a prefix'],
  [
    'follow /app --to dr --leases keep',
    'must be skip (leave out leased keys) or drop (copy them without a lease)',
  ],
  ['follow /app / --to dr', 'only the keys under it, use "/app/"'],
  ['follow /app --to 5', 'the past (@5) cannot be written'],
  ['reset /.tsctl/mirror/x --to dr', 'is reserved'],
  ['promote /app --to dr --force --timeout 1s', '--force does not wait'],
])('mirror %s is refused', async (line, message) => {
  const { code, stderr } = await run(['mirror', ...line.split(' ')])
  expect(code).not.toBe(0)
  expect(stderr).toContain(message)
})

test('status and the metrics show the position', async () => {
  const { source, follow, mirror } = await startMirroredServers()
  expect(await mirror('status')).toMatch(/^1 .*has no mirrors/)
  await source.put('/app/a')
  const address = `127.0.0.1:${(await freePorts(1))[0]}`
  await follow('/app', '--metrics', address)
  const metrics = await (await fetch(`http://${address}/metrics?x=1`)).text()
  expect(metrics).toMatch(/^tsctl_mirror_reached_timestamp_seconds \d{10}/m)
  expect(await mirror('status --max-lag 1h')).toMatch(/^0 PREFIX.*\n\/app .* following +2 .* 1\n$/)
  for (const [hours, problem] of [
    [2, /^1 .*more than --max-lag/s],
    [-2, /^1 .*check the clocks/s],
  ] as const) {
    const clock = { ...systemClock, wall: () => Date.now() + hours * 3_600_000 }
    expect(await mirror('status /app --max-lag 1h', { clock })).toMatch(problem)
  }
})

test('--max-lag says so if a clock that was set back may hide a lag', async () => {
  const { source, destination, follow, mirror } = await startMirroredServers()
  await source.put('/app/a')
  await (await follow('/app', '--position-key', 'position')).stop()
  const position = JSON.parse((await destination.read('position')).position ?? '')
  const statusAt = (lagMs: number) => {
    const clock = { ...frozenClock, wall: () => position.reachedMs + lagMs }
    return mirror('status /app --position-key position --max-lag 1h', { clock })
  }
  expect(await statusAt(5000)).toMatch(/^0 .*may be further behind.*no agent is running/s)
  // An agent that was killed leaves its ID in the position.
  const { header } = await destination.put('/other')
  const killed = { ...position, agentId: 'killed', checkedRevision: Number(header?.revision) }
  await destination.put('position', JSON.stringify(killed))
  expect(await statusAt(15_000)).toMatch(/^0 PREFIX.*\n.*\n$/)
  expect(await statusAt(40_000)).toMatch(/^0 .*may be further behind.*may have stopped/s)
  expect(await statusAt(-20_000)).toMatch(/^0 .*may be further behind.*20 s in the future/s)
  expect(await statusAt(-120_000)).toMatch(/^1 .*in the future: check the clocks/s)
})

test('the first start needs an empty or equal prefix, and later ones the same settings', async () => {
  const { source, destination, follow, mirror } = await startMirroredServers()
  await source.put('/app/a')
  await destination.put('/app/a', '2')
  expect(await mirror('follow /app')).toMatch(/^7 .*is not empty/)
  expect(await destination.read('')).toEqual({ '/app/a': '2' })
  await destination.put('/app/a')
  await follow('/app')
  expect(await mirror('follow /app --leases drop')).toMatch(/^7 .*has --leases "skip"/)
  expect(await mirror('follow /other /app')).toMatch(/^7 .*has the source prefix "\/app"/)
})

test.each(['follow', 'reset'])('%s does not write to its own source', async (subcommand) => {
  const { source, mirror } = await startMirroredServers()
  await source.put('/app/a')
  expect(await mirror(`${subcommand} /app /app/copy --to ${source.url}`)).toMatch(/^7 .*overlap/)
  expect(await source.read('')).toEqual({ '/app/a': '1' })
})

test('a write of another client stops the mirror until a confirmed reset', async () => {
  const { source, destination, follow, mirror } = await startMirroredServers()
  await source.put('/app/a')
  const agent = await follow('/app')
  await destination.put('/app/foreign')
  expect(await agent.code).toBe(7)
  const before = await destination.read('')
  const suggested = /tsctl (.* reset .*)/.exec(agent.stderr())?.[1]?.split(' ') ?? []
  expect((await run(suggested, { connection: 'real' })).shown).toBe('- /app/foreign\n')
  expect(await mirror('follow /app')).toMatch(/^7 .*changed the key "\/app\/foreign"/)
  expect(await mirror('promote /app')).toMatch(/^7 .*has stopped/)
  expect(await mirror('reset /app')).toMatch(/^7 .*use --yes/)
  expect(await destination.read('')).toEqual(before)
  const onTerminal = { terminal: { columns: 200 }, stdin: 'y\n' }
  expect(await mirror('reset /app', onTerminal)).toMatch(/^0 .*1 deleted.*rollback.*follow/s)
  await follow('/app')
  expect(await destination.read('/app')).toEqual({ '/app/a': '1' })
})

test('promote waits for the agent, and ends it permanently', async () => {
  const { source, destination, follow, mirror } = await startMirroredServers()
  await mirror('reset /app')
  await source.put('/app/a')
  expect(await mirror('promote /app --timeout 0s')).toMatch(/^7 .*did not reach 2/)
  const agent = await follow('/app')
  await source.put('/other')
  expect(await mirror('promote /app')).toBe(
    '0 1 key is identical at source revision 3. The mirror has ended.\n',
  )
  await source.put('/app/late')
  expect(await agent.code).toBe(0)
  expect(await mirror('follow /app')).toMatch(/^7 .*was promoted earlier/)
  expect(await mirror('reset /app')).toMatch(/^7 .*since `mirror promote`/)
  expect(await destination.read('/app')).toEqual({ '/app/a': '1' })
})

test('promote refuses a copy that differs, and --force needs no source', async () => {
  const { source, destination, mirror } = await startMirroredServers()
  await mirror('reset /app')
  await destination.put('/app/a')
  expect(await mirror('promote /app')).toMatch(/^7 .*"\/app\/a" differs/)
  await source.server.stop()
  expect(await mirror('promote /app --force')).toMatch(
    /^0 .*may be missing.*another client.*has ended/s,
  )
})

test('promote --force reports an incomplete copy, also when it is repeated', async () => {
  const { source, mirror } = await startMirroredServers({ maxRequestBytes: 5000 })
  await source.put('/app/large', 'x'.repeat(5000))
  await mirror('follow /app')
  expect(await mirror('promote /app --force')).toMatch(/^7 .*its data is incomplete/s)
  expect(await mirror('promote /app --force')).toMatch(
    /^7 .*no more changes; its data is incomplete/s,
  )
})

test('an agent does not start again if the position is deleted after a promotion', async () => {
  const { source, destination, follow } = await startMirroredServers()
  await source.put('/app/a')
  const agent = await follow('/app')
  await destination.deletePrefix('/.tsctl/')
  await source.put('/app/a')
  expect([await agent.code, await destination.read('')]).toEqual([7, { '/app/a': '1' }])
})

test('a prefix without keys is reported, and an overlapping mirror is refused', async () => {
  const { source, follow, mirror } = await startMirroredServers()
  await source.put('/svc-a')
  expect((await follow('/svc')).stderr()).toContain('has no keys to mirror')
  expect(await mirror('follow /other /svc/sub')).toMatch(/^7 .*overlaps/)
})

test('the advice for a full destination does not change the source', async () => {
  const { source, destination, mirror } = await startMirroredServers({ quotaBackendBytes: 1 })
  await source.put('/app/a')
  const output = await mirror('reset /app')
  expect(output).toContain(`tsctl --endpoints ${destination.url} defrag --cluster --compact`)
  expect(output).not.toContain(source.url)
})

test('a promotion counts only while the copy is still equal to the source', async () => {
  const { source, destination, mirror } = await startMirroredServers()
  await source.put('/app/a')
  await mirror('reset /app')
  const before = await destination.read('')
  expect(await mirror('promote /app --dry-run')).toMatch(/^0 1 key is .* Nothing was changed/)
  expect(await mirror('promote /app --dry-run --force')).toMatch(/^0 .* Nothing was changed/s)
  expect(await destination.read('')).toEqual(before)
  expect(await mirror('promote /app')).toMatch(/^0 /)
  expect(await mirror('promote /app')).toMatch(/^0 1 key is identical/)
  await source.put('/app/a', '2')
  expect(await mirror('promote /app')).toMatch(/^7 .*promoted earlier.*"\/app\/a" differs/)
  expect(await mirror('promote /app --force')).toMatch(/^7 .*promoted earlier/)
  expect(await mirror('status --max-lag 1h')).toMatch(/^1 .*promoted earlier/s)
  expect(await mirror('status')).toMatch(/^0 /)
})

test('promote refuses a mirror without keys, and counts the leased keys', async () => {
  const { source, mirror } = await startMirroredServers()
  await source.put('/app/a', '1', (await source.connection.lease.leaseGrant({ TTL: '600' })).ID)
  await mirror('reset /app')
  expect(await mirror('promote /app')).toMatch(/^7 .*no keys to mirror/)
  await source.put('/app/b')
  await mirror('reset /app')
  expect(await mirror('promote /app')).toMatch(/^0 .*1 key has a lease.*1 key is identical/s)
})

test('reset needs --yes to overwrite, and keeps the omitted settings', async () => {
  const { source, destination, mirror } = await startMirroredServers()
  await source.put('app:a')
  await mirror('reset app --separator :')
  await destination.put('app:a', 'newer')
  expect(await mirror('reset app')).toMatch(/^7 .*overwrite 1 existing value/s)
  expect(await destination.read('app')).toEqual({ 'app:a': 'newer' })
  expect(await mirror('reset app --yes')).toMatch(/^0 1 written/)
})

test('reset leaves a destination with leased keys alone', async () => {
  const { source, destination, mirror } = await startMirroredServers()
  await source.put('/app/a')
  const { ID } = await destination.connection.lease.leaseGrant({ TTL: '600' })
  await destination.put('/app/lock', 'held', ID)
  expect(await mirror('reset /app --yes')).toMatch(/^7 .*1 key has a lease: \/app\/lock/)
  expect(await destination.read('')).toEqual({ '/app/lock': 'held' })
})

test.each(['follow', 'reset --yes'])('%s refuses swapped clusters', async (command) => {
  const { source, destination, mirror } = await startMirroredServers()
  await source.put('/app/a')
  await mirror('reset /app')
  await source.put('/app/a', 'newer')
  const swapped = `mirror ${command} /app --endpoints ${destination.url} --to ${source.url}`
  const { code, stderr } = await run(swapped.split(' '), { connection: 'real' })
  expect([code, stderr]).toEqual([7, expect.stringContaining('may be swapped')])
  expect(await source.read('')).toEqual({ '/app/a': 'newer' })
})

test('a trailing separator and an unreadable position do not hide a mirror', async () => {
  const { source, destination, mirror } = await startMirroredServers()
  await source.put('/app/a')
  await mirror('reset /app/ /copy')
  await destination.put('/.tsctl/mirror//billing', '{"version":99}')
  expect(await mirror('status')).toMatch(/^1 .*\/copy\/ .*following.*\/billing .*unreadable/s)
  expect(await mirror('status /copy')).toMatch(/^0 /)
  expect(await mirror('promote /copy')).toMatch(/^0 1 key is identical/)
})

test('the keys of Kubernetes need a destination that is compacted beyond the source', async () => {
  const { source, destination, follow, mirror } = await startMirroredServers()
  for (const value of '12345') await source.put('/registry/pods/p', value)
  expect((await follow('/registry')).stderr()).toContain('--start-revision')
  expect(await mirror('promote /registry')).toMatch(/^7 .*--replace --start-revision \d{14}\b/s)
  expect(await mirror('promote /registry --force --dry-run')).toMatch(/^7 .*--start-revision/s)
  for (const value of '1234567') await destination.put('/other', value)
  await destination.connection.kv.compact({ revision: '6' })
  expect(await mirror('promote /registry')).toMatch(/^7 .*not compacted beyond revision 6/)
  await destination.connection.kv.compact({ revision: '7' })
  expect(await mirror('promote /registry')).toMatch(/^0 1 key is identical/)
  await source.put('/registry/pods/q')
  expect(await mirror('reset /registry --yes')).toMatch(/^0 1 written/)
})

test('the advice for a stop of an unknown cause begins with the command that keeps the copy', async () => {
  const { source, destination, mirror } = await startMirroredServers()
  await source.put('/app/a')
  await mirror('reset /app')
  // Version 0.1.0 recorded no cause.
  const key = '/.tsctl/mirror//app'
  const position = JSON.parse((await destination.read(key))[key] ?? '')
  await destination.put(key, JSON.stringify({ ...position, state: 'stopped', reason: 'any' }))
  await source.put('/app/a', 'older')
  const suggested = /^ {2}tsctl (.*)/m.exec(await mirror('status'))?.[1]?.split(' ') ?? []
  expect((await run(suggested, { connection: 'real' })).code).toBe(0)
  expect(await mirror('status')).toMatch(/^0 .*promoted/s)
  expect(await destination.read('/app')).toEqual({ '/app/a': '1' })
})
