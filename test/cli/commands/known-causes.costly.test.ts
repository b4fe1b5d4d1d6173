// Tests that commands state only what they have checked, and name the real cause of a failure.
import { mkdir, writeFile } from 'node:fs/promises'
import { describe, expect, test } from 'vitest'
import { liveRun } from '../../support/cli/live-run.js'
import { run } from '../../support/cli/run.js'
import { createTsctl } from '../../support/cli/tsctl.js'
import { createManualClock } from '../../support/clocks/manual-clock.js'
import { temporaryDir } from '../../support/disks/temporary-dir.js'
import { startCuttingProxy } from '../../support/network/cutting-proxy.js'
import { freePorts } from '../../support/network/free-ports.js'
import { eventually } from '../../support/servers/cluster.js'
import { startEmbedded } from '../../support/servers/embedded.js'
import { suiteServer } from '../../support/servers/suite-server.js'
import { recordedFile } from '../../support/storage/snapshot-files.js'

const server = suiteServer()

const terminal = { columns: 300 }
const tsctl = createTsctl({ server })
const unconfirmed = /no server has confirmed its end: .*127\.0\.0\.1/

describe.concurrent('the end of a lease', () => {
  test('without a server, it is not confirmed', async () => {
    const [port] = await freePorts(1)
    const args = [`--endpoints=127.0.0.1:${port}`, 'lease', 'keep-alive', '1']
    const result = await run(args, { connection: 'real', env: { ETCDCTL_DIAL_TIMEOUT: '1s' } })
    expect(result).toMatchObject({ code: 2, stderr: expect.stringMatching(unconfirmed) })
    expect(`${result.stdout}`).toBe('lease 0000000000000001 expired or revoked.\n')
  })

  test('if a server confirms it, the error has no doubt', async () => {
    const stderr = 'Error: the lease has ended, or has never existed\n'
    expect(await tsctl('lease keep-alive 1 --strict=all')).toMatchObject({ code: 1, stderr })
  })

  test.each([
    ['lease keep-alive ID', 2],
    ['lock job --ttl=600', 1],
  ])('%s names an outage, and keeps its exit code under --strict', async (line, code) => {
    const proxy = await startCuttingProxy({ target: { host: '127.0.0.1', port: server.port } })
    const id = (await tsctl('lease grant 600 --columns id')).shown.trim()
    const args = line.replace('ID', id).split(' ')
    const clock = createManualClock()
    const endpoint = `--endpoints=127.0.0.1:${proxy.port}`
    const command = liveRun([endpoint, '--strict=all', ...args], {}, { clock })
    await command.waitForOutput(/keepalived|job\//)
    await proxy[Symbol.asyncDispose]()
    let hasEnded = false
    const ended = command.code.finally(() => (hasEnded = true))
    await eventually('the end of the lease', async () => {
      clock.advance(10_000)
      return hasEnded || undefined
    })
    expect(await ended).toBe(code)
    expect(command.stderr()).toMatch(unconfirmed)
  })
})

test('the existing keys of a watch have the revision of their read', async () => {
  // A lease of the shared server may expire meanwhile.
  await using own = await startEmbedded({ storage: 'memory' })
  const tsctl = createTsctl({ server: own })
  await tsctl('put listed 1')
  const { shown: revision } = await tsctl('put other 1 --columns revision')
  const { shown } = await tsctl('watch listed --initial --count 1 -w json')
  expect(JSON.parse(shown).Header.revision).toBe(Number(revision))
})

test('--default names another spelling of the field, and only that', async () => {
  await tsctl('put conf {"readOnly":true}')
  const get = (name) => tsctl(`get conf --columns value.${name} --default no --strict=all`)
  expect(await get('readonly')).toMatchObject({
    code: 0,
    shown: expect.stringMatching(/"readOnly".*\nno$/),
  })
  expect(await get('level')).toMatchObject({ code: 0, shown: 'no' })
})

test('ETCDCTL_API=2 gets a warning, which no strict level refuses', async () => {
  const result = await tsctl('ls --strict=all', { env: { ETCDCTL_API: '2' } })
  expect(result).toMatchObject({ code: 0, stderr: expect.stringContaining('cannot see v2 keys') })
})

test.each([
  ['exec-watch k -- true', 'watch KEY -- COMMAND'],
  ['-C http://127.0.0.1:1 ls', '--endpoints'],
  ['watch k --once', '--count 1'],
  ['wait k --print-value-only', 'watch --initial --count 1'],
])('%s suggests %s', async (line, suggestion) => {
  expect((await run(line.split(' '))).stderr).toContain(`\t${suggestion}\n`)
})

test('member add of a listed member gives the remedy before any prompt', async () => {
  const [name, url] = (await tsctl('member list --columns name,peerAddrs')).shown.split(/\s/)
  const add = (peerUrl) =>
    tsctl(`member add ${name} --peer-urls ${peerUrl}`, { terminal, stdin: 'n\n' })
  const { shown } = await add(url)
  expect(shown).toContain('member replace')
  expect(shown).not.toContain('quorum')
  expect((await add('http://127.0.0.1:1')).shown).toMatch(/has this name.*member replace.*anyway/s)
})

test.each([
  ['/app/, /db/', /line 3: a comma is/],
  ['{ key: "cn=ann,dc=example" }', /^$/],
])('auth import checks the permission %s, and accepts it', async (range, warning) => {
  const stdin = `roles:\n  app:\n    - read: ${range}\nusers: {}\n`
  const result = await tsctl('auth import - --prune --dry-run --strict=all', { stdin })
  expect(result).toMatchObject({ code: 0, stderr: expect.stringMatching(warning) })
})

test('role grant-permission warns of a list, and accepts it', async () => {
  await tsctl('role add lists')
  const result = await tsctl('role grant-permission lists read /a,/b --strict=all', { terminal })
  expect(result).toMatchObject({ code: 0, stderr: expect.stringContaining('a comma is') })
})

// An underscore stands for a no-break space.
test.each([
  ['auth import FILE', 'enabled:_true\n', /line 1: a no-break/],
  [
    'auth import FILE',
    'users:\n__ann:\n____roles: []\n__bob:\n____roles: []\n',
    /line 2: .* no-break/,
  ],
  ['auth import FILE', 'roles:\n  app:\n    -_read: /a/\n', /line 3: .* no-break/],
  ['import FILE', 'a:\n__x: 1\nb:\n__x: 2\n', /line 2: .* no-break/],
  ['import FILE', 'a: |\n  _text:_1\nb: "\n _"\na: 1\n', /line 5: .*appears twice/],
  ['server --config-file FILE', 'name:_m1\n', /line 1: a no-break/],
  ['context show a', 'contexts:\n__a:\n____user: ann\n', /:2: .* no-break/],
])('%s names the cause in %j', async (line, text, cause) => {
  await using dir = temporaryDir()
  await mkdir(dir.file('tsctl'))
  const file = dir.file('tsctl/config.yaml')
  await writeFile(file, text.replaceAll('_', '\u00a0'))
  const env = line.startsWith('context') ? { XDG_CONFIG_HOME: dir.file('.') } : {}
  expect((await run(line.replace('FILE', file).split(' '), { env })).stderr).toMatch(cause)
})

test('import recognizes a snapshot', async () => {
  expect((await tsctl(`import ${recordedFile}`)).stderr).toContain('is not text, but a snapshot')
})
