// Tests the arguments, output and exit codes of the `mirror` commands.
import { expect, test } from 'vitest'
import { systemClock } from '../../../../src/platform/clock.js'
import { startMirroredServers } from '../../../data/mirror/mirrored-servers.js'
import { freePorts } from '../../../support/free-ports.js'
import { run } from '../../framework/run.js'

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
  const metrics = await (await fetch(`http://${address}/metrics`)).text()
  expect(metrics).toMatch(/^tsctl_mirror_reached_timestamp_seconds \d{10}/m)
  expect(await mirror('status --max-lag 1h')).toMatch(/^0 PREFIX.*\n\/app .* following +2 /)
  for (const [hours, problem] of [
    [2, /^1 .*more than --max-lag/s],
    [-2, /^1 .*check the clocks/s],
  ] as const) {
    const clock = { ...systemClock, wall: () => Date.now() + hours * 3_600_000 }
    expect(await mirror('status /app --max-lag 1h', { clock })).toMatch(problem)
  }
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
  const suggested = /with:\s+tsctl (.*)/.exec(agent.stderr())?.[1]?.split(' ') ?? []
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
  expect(await mirror('follow /app')).toMatch(/^0 .*has ended the mirror/)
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
  expect(await mirror('promote /app --force')).toMatch(/^7 .*its data is incomplete/s)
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
  expect(output).toContain(`tsctl --endpoints ${destination.url} compaction`)
  expect(output).not.toContain(source.url)
})
