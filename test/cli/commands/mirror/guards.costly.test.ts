// Tests that the `mirror` commands protect the only copy of data from an operator's mistake.
import { expect, test } from 'vitest'
import { run } from '../../../support/cli/run.js'
import { longTimeoutClock } from '../../../support/clocks/timeout-clocks.js'
import { testDir } from '../../../support/disks/test-dirs.js'
import { startMirroredServers } from '../../../support/servers/mirrored-servers.js'

async function startMirror(...args: Parameters<typeof startMirroredServers>) {
  const servers = await startMirroredServers(...args)
  const { source, destination } = servers
  await source.put('/app/orders/1')
  const reverse = async (line: string): Promise<string> => {
    const argv = `mirror ${line} --endpoints ${destination.url} --to ${source.url}`.split(' ')
    const { code, shown } = await run(argv, { connection: 'real', clock: longTimeoutClock })
    return `${code} ${shown}`
  }
  return { ...servers, reverse }
}

test.each([
  ['/app/orders', '/app'],
  ['/app', '/app/orders'],
])('the promoted copy %s is taken over by %s only with --yes', async (promoted, prefix) => {
  const { destination, mirror, follow } = await startMirror()
  await mirror(`reset ${promoted}`)
  await mirror(`promote ${promoted}`)
  const before = await destination.read('')
  expect(await mirror(`reset ${prefix}`)).toMatch(/^7 .*take over keys of the mirror.*use --yes/)
  expect(await mirror(`follow ${prefix}`)).toMatch(/^7 .*overlaps the mirror .*promoted earlier/)
  expect(await destination.read('')).toEqual(before)
  expect(await mirror('reset /application')).toMatch(/^0 /)
  expect(await mirror(`reset ${prefix} --yes`)).toMatch(/^0 /)
  await follow(prefix)
})

test('a failback from an incomplete copy says so before it asks', async () => {
  const { source, destination, mirror, reverse } = await startMirror({ maxRequestBytes: 5000 })
  await source.put('/app/z', 'x'.repeat(5000))
  await mirror('follow /app')
  await mirror('promote /app --force')
  await destination.put('/app/new')
  expect(await mirror('status --max-lag 1h')).not.toMatch(/fail back|remove the mirror/)
  expect(await reverse('reset /app --dry-run')).toMatch(/^0 .*incomplete copy/)
  expect(await reverse('reset /app')).toMatch(/^7 .*incomplete copy.*use --yes/s)
})

test.each(['changed', 'emptied'])('status fails for a copy %s without an agent', async (kind) => {
  const { destination, mirror } = await startMirror()
  await mirror('reset /app')
  await destination.put('/other')
  expect(await mirror('status --max-lag 1h')).toMatch(/^0 PREFIX.*\n.*\n.*no agent.*\n$/)
  expect(await mirror('status')).toMatch(/^0 PREFIX.*\n.*\n$/)
  await (kind === 'changed' ? destination.put('/app/orders/1') : destination.deletePrefix('/app'))
  expect(await mirror('status')).toMatch(/^1 .*another client has changed/s)
  expect(await mirror('status /app --max-lag 1h')).toMatch(/^1 .*another client has changed/s)
})

test('after a compaction, --max-lag finds puts and says that it cannot find deletions', async () => {
  const { destination, mirror } = await startMirror()
  await mirror('reset /app')
  const { header } = await destination.put('/other')
  await destination.connection.kv.compact({ revision: header?.revision ?? '' })
  expect(await mirror('status --max-lag 1h')).toMatch(/^0 .*could not be checked for deletions/s)
  await destination.put('/app/orders/1')
  expect(await mirror('status --max-lag 1h')).toMatch(/^1 .*another client has changed/s)
})

test('--max-lag warns of a mirror without keys', async () => {
  const { mirror } = await startMirror()
  await mirror('reset /ap')
  expect(await mirror('status --max-lag 1h')).toMatch(/^0 .*the mirror \/ap has no keys/s)
  expect(await mirror('status')).not.toContain('has no keys')
})

test('swapped clusters are refused with --position-key', async () => {
  const { source, mirror, reverse } = await startMirror()
  await mirror('reset /app --position-key /pos')
  await source.put('/app/orders/1', 'newer')
  for (const command of ['reset --yes', 'follow']) {
    expect(await reverse(`${command} /app --position-key /pos`)).toMatch(/^7 .*may be swapped/)
  }
  expect(await source.read('')).toEqual({ '/app/orders/1': 'newer' })
})

test('a reset from an empty source first offers the promotion and the failback', async () => {
  const { source, mirror } = await startMirror()
  await mirror('reset /app')
  await source.deletePrefix('/app')
  const output = await mirror('reset /app --yes')
  expect(output).toMatch(/^7 .*promote .* --force.*fail back.*delete the copy/s)
  for (const [, line = ''] of output.matchAll(/^ {2}tsctl (.*)/gm)) {
    const argv = line.replace(' --dry-run', '').split(' ')
    expect((await run(argv, { connection: 'real' })).code).toBe(0)
  }
  expect(await source.read('/app')).toEqual({ '/app/orders/1': '1' })
})

test('promote names the recorded source if it is given another name', async () => {
  const { source, destination, mirror } = await startMirror()
  await mirror('reset /app')
  const key = '/.tsctl/mirror//app'
  const position = { ...JSON.parse((await destination.read(key))[key] ?? ''), source: 'prod' }
  await destination.put(key, JSON.stringify({ ...position, seenRevision: 99 }))
  expect(await mirror('promote /app')).toMatch(/^7 .*is prod, and this source does not match/s)
  await destination.put(key, JSON.stringify(position))
  expect(await mirror('promote /app')).toMatch(
    new RegExp(`^0 .*is prod, but the copy is compared with ${source.url}.*has ended`, 's'),
  )
})

test.each(['reset', 'follow', 'promote'])('%s asks for readwrite permission', async (command) => {
  const { destination, mirror } = await startMirror()
  for (const line of [
    'user add root:r',
    'user grant-role root root',
    'user add m:p',
    'auth enable',
  ]) {
    await run([...line.split(' '), '--endpoints', destination.url], { connection: 'real' })
  }
  const env = { XDG_CONFIG_HOME: testDir() }
  const save = `context set dr --endpoints ${destination.url} --user m --password p`
  await run(save.split(' '), { env })
  expect(await mirror(`${command} /app --to dr`, { env })).toMatch(/^1 .*readwrite permission/)
})
