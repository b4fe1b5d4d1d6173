// Tests that the advice of the `mirror` commands, and their dry runs, hold for the contexts,
// credentials and guards that the operator has.
import { expect, test } from 'vitest'
import { run } from '../../../support/cli/run.js'
import { testDir } from '../../../support/disks/test-dirs.js'
import { startMirroredServers } from '../../../support/servers/mirrored-servers.js'

/** Starts a mirror from the context prod to the context dr. */
async function startMirror(resetFlags = '') {
  const servers = await startMirroredServers()
  const env = { XDG_CONFIG_HOME: testDir() }
  const shownBy = async (line: string, variables = {}): Promise<string> => {
    const options = { connection: 'real', env: { ...env, ...variables } } as const
    const { code, shown } = await run(line.trim().split(' '), options)
    return `${code} ${shown}`
  }
  await shownBy(`context set prod --endpoints ${servers.source.url}`)
  await shownBy(`context set dr --endpoints ${servers.destination.url}`)
  await servers.source.put('/app/a')
  expect(await shownBy(`--context prod mirror reset /app --to dr ${resetFlags}`)).toMatch(/^0 /)
  const enableAuth = async (...lines: string[]): Promise<void> => {
    for (const line of ['user add root:r', 'user grant-role root root', ...lines, 'auth enable']) {
      expect(await shownBy(`--context dr ${line}`)).toMatch(/^0 /)
    }
  }
  return { ...servers, shownBy, enableAuth }
}

const commandsIn = (output: string): string[] =>
  [...output.matchAll(/^ {2}tsctl (.*)/gm)].map(([, line = '']) => line)

test('status says once that it could not check the copies that the user may not read', async () => {
  const { shownBy, enableAuth, destination } = await startMirror()
  await shownBy('--context prod mirror reset /app /second --to dr')
  await destination.put('/app/a', 'foreign')
  await enableAuth(
    ...['user add m:p', 'role add m', 'user grant-role m m'],
    'role grant-permission m read /.tsctl/mirror/ --prefix',
  )
  await shownBy('context set dr --user m --password p')
  const output = await shownBy('mirror status --to dr')
  expect([output[0], output.match(/could not be checked/g)?.length]).toEqual(['0', 1])
})

test('the commands for a --to URL have its credentials, unless the source has others', async () => {
  const { shownBy, enableAuth, destination } = await startMirror()
  await destination.put('/app/foreign')
  await enableAuth()
  const password = { ETCDCTL_PASSWORD: 'r' }
  const status = `--user root mirror status --to ${destination.url} --max-lag 1h`
  const [promote = '', reset = ''] = commandsIn(await shownBy(status, password))
  expect(await shownBy(reset, password)).toBe('0 - /app/foreign\n')
  await shownBy('context set prod --user other --password o')
  expect(await shownBy(status, password)).toMatch(
    /set CONTEXT to a context.*\n {2}tsctl --context prod mirror reset .* --to "\$\{CONTEXT/,
  )
  expect(promote).not.toContain('prod')
  expect(await shownBy(promote, password)).toMatch(/^0 .*has ended/s)
})

test('a machine without the context of the source prints commands for the right clusters', async () => {
  const { shownBy, destination } = await startMirror()
  await destination.put('/app/foreign')
  expect(await shownBy('context remove prod')).toMatch(/^0 /)
  const output = await shownBy('mirror status --to dr --max-lag 1h')
  expect(output).toContain('on a machine that has the context prod')
  expect(commandsIn(output)).toEqual([
    'mirror promote /app /app --to dr --force',
    '--context prod mirror reset /app /app --to dr --leases skip --dry-run',
  ])
})

test('the suggested failback leaves out the leased keys of the copy', async () => {
  const { shownBy, destination } = await startMirror('--leases drop')
  await shownBy('mirror promote /app --to dr --force')
  const { ID } = await destination.connection.lease.leaseGrant({ TTL: '600' })
  await destination.put('/app/lock', 'held', ID)
  await destination.put('/app/new')
  const [, failback = ''] = commandsIn(await shownBy('mirror status --to dr --max-lag 1h'))
  expect((await shownBy(failback)).match(/\+ .*/g)).toEqual(['+ /app/new'])
})

test('a promoted mirror that an opposite one has replaced is only to be removed', async () => {
  const { shownBy } = await startMirror()
  await shownBy('mirror promote /app --to dr --force')
  await shownBy('--context dr mirror reset /app --to prod')
  const status = 'mirror status --to dr --max-lag 1h'
  expect(commandsIn(await shownBy(status))).toEqual(['--context dr del /.tsctl/mirror//app'])
  await shownBy('context remove prod')
  expect(await shownBy(status)).toMatch(/^1 .*promoted earlier.*fail back.*remove the mirror/s)
})

test.each(['', '--force'])('promote --dry-run %s needs a writable destination', async (flag) => {
  const { shownBy, destination } = await startMirror()
  const dryRun = `--context prod mirror promote /app --to dr --dry-run ${flag}`
  await shownBy('context set dr --read-only')
  expect(await shownBy(dryRun)).toMatch(/^7 .*is read-only/s)
  await shownBy('context set dr --read-only=false')
  await destination.connection.maintenance.alarm({ action: 1, alarm: 1, memberID: '1' })
  const output = await shownBy(dryRun)
  expect(output).toMatch(/^1 .*database space exceeded/s)
  expect(output).not.toContain('may have been applied')
})

test('an agent does not start if its context protects the copy', async () => {
  const { shownBy } = await startMirror()
  await shownBy('context set dr --protect /app/sub')
  expect(await shownBy('--context prod mirror follow /app --to dr')).toMatch(
    /^7 .*has not started/s,
  )
})

test.each(['status', 'promote --force'])('%s names the prefix of a renamed copy', async (name) => {
  const { shownBy } = await startMirror()
  await shownBy('--context prod mirror reset /r /standby/r --to dr')
  expect(await shownBy(`mirror ${name} /r --to dr`)).toMatch(
    /^1 .*destination prefix "\/standby\/r"/,
  )
})
