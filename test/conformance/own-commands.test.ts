// Runs every command that etcdctl lacks once against the bundled server, and once against the
// installed etcd, which may have fewer RPCs.
import { beforeAll, describe, expect, test } from 'vitest'
import { liveRun } from '../support/cli/live-run.js'
import { run } from '../support/cli/run.js'
import { createTsctl } from '../support/cli/tsctl.js'
import { ignoreStalls } from '../support/clocks/stalls.js'
import {
  commandsWithoutCluster,
  expectLineForEach,
  listOwnCommandNames,
} from '../support/command-names.js'
import { suiteDir } from '../support/disks/test-dirs.js'
import { suiteResource } from '../support/runner/suite-resource.js'
import { startEmbedded } from '../support/servers/embedded.js'
import { describeWithEtcd, startRealEtcd } from '../support/servers/real-etcd.js'
import { startWebUiServer } from '../support/servers/web-ui-server.js'

ignoreStalls()

/** The command lines in the order in which they run, with a part of their output. */
const commands: readonly [line: string, output: string][] = [
  ['wait app/a', ''],
  ['ls app', 'a'],
  ['find app', 'app/a'],
  ['du', 'app/'],
  ['history app/a', 'one'],
  ['export app', '"key":"app/a"'],
  ['import - --to-prefix imported', '1 written'],
  ['copy app copied', '1 written'],
  ['edit app/a', '1 written'],
  ['diff app --from @2 --exit-code=false', 'app/a'],
  ['rollback app --from @2', '1 written'],
  ['del copied/a', '1'],
  ['find copied --deleted', 'copied/a'],
  ['rollback copied --deleted', '1 written'],
  ['env app -- true', ''],
  ['run -- true', ''],
  ['status', 'healthy'],
  ['doctor', 'ok'],
  ['top --for 100ms', 'default leader'],
  ['auth can-i read app/a', 'yes'],
  ['auth who-can read app/a', 'role reader'],
  ['auth export', '- read: app/'],
  ['backup status FOLDER', ''],
  ['backup verify FOLDER', '0 problems'],
  ['backup prune FOLDER --keep-for 1d', '0 files'],
  ['mirror status --to URL', 'following'],
  ['mirror reset app standby --to URL --yes', 'The copy is at'],
  ['mirror promote app standby --to URL', '1 key is identical'],
]

/** The commands that contact a cluster but that the table above omits, with the reason. */
const omitted: Readonly<Record<string, string>> = {
  'backup follow': 'it runs before the table',
  'mirror follow': 'it runs before the table',
  'auth import': 'it has its own test below',
  'auth token': 'it has its own test below',
  ui: 'it has its own test below',
  browse: 'it has its own test below',
  'member replace': 'test/cli/commands/member/replace.test.ts runs it on an etcd cluster',
}

test('every command of our own is listed', async () => {
  expectLineForEach(await listOwnCommandNames(), {
    lines: [...commands.map(([line]) => line), ...Object.keys(omitted), ...commandsWithoutCluster],
    remedy: 'add a line to `commands` in test/conformance/own-commands.test.ts',
  })
})

type Server = AsyncDisposable & { endpoint: string }

describe('on the bundled server', () => defineTests(() => startEmbedded({ storage: 'memory' })))
describeWithEtcd('on etcd', () => defineTests(startRealEtcd))

function defineTests(startServer: () => Promise<Server>) {
  const server = suiteResource(() => startServer())
  const folder = suiteDir()
  const env = () => ({
    ETCDCTL_ENDPOINTS: server.endpoint,
    EDITOR: 'echo two >',
    PATH: process.env.PATH ?? '',
  })
  const tsctl = createTsctl(() => ({
    env: env(),
    placeholders: { FOLDER: folder, URL: `http://${server.endpoint}` },
    stdin: '{"a":"1"}',
  }))

  beforeAll(async () => {
    await tsctl('put app/a one')
    await tsctl('role add reader')
    await tsctl('role grant-permission reader read app/ --prefix')
    const agent = liveRun(['backup', 'follow', folder], env())
    await agent.waitForOutput(/snapshot/)
    agent.interrupt()
    expect(await agent.code, agent.stderr()).toBe(0)
    const mirror = liveRun(
      ['mirror', 'follow', 'app', 'standby', '--to', `http://${server.endpoint}`],
      env(),
    )
    await mirror.waitForOutput(/following the source/)
    mirror.interrupt()
    expect(await mirror.code, mirror.stderr()).toBe(0)
  })

  test('ui', async () => {
    await using ui = await startWebUiServer(['ui', '--endpoints', server.endpoint])
    expect(JSON.stringify(await ui.call('access', {}))).toContain('reader')
  })

  test('browse', async () => {
    const terminal = { isTerminal: true, hasScreen: true, hasKeyboard: true }
    const screen = liveRun(['browse'], env(), terminal)
    await screen.waitForOutput(/standby/)
    screen.type('q')
    expect(await screen.code).toBe(0)
  })

  test('auth import', async () => {
    await tsctl.ok('auth import - --yes', {
      stdin: 'roles: { writer: [write: log/] }',
    })
    expect((await tsctl('role get writer')).stdout).toMatch(/KV Write:\n\t\[log\//)
  })

  test('auth token', async () => {
    await using secured = await startServer()
    const runWith = (args: string[], variables: Record<string, string>) =>
      run([...args, '--endpoints', secured.endpoint], { connection: 'real', env: variables })
    for (const line of ['user add root:pw', 'user grant-role root root', 'auth enable'])
      await runWith(line.split(' '), {})
    const { stdout } = await runWith(['auth', 'token'], { ETCDCTL_USER: 'root:pw' })
    const put = await runWith(['put', 'a', '1'], { ETCDCTL_AUTH_JWT_TOKEN: `${stdout}`.trim() })
    expect([put.code, put.stderr]).toEqual([0, ''])
    expect((await runWith(['put', 'a', '2'], {})).code).toBe(1)
  })

  test('history on a cluster that has never been written to', async () => {
    await using empty = await startServer()
    const args = ['--endpoints', empty.endpoint, 'history', 'a']
    const { code, stderr } = await run(args, { connection: 'real' })
    expect(code, stderr).toBe(0)
  })

  test.each(commands)('%s', async (line, output) => {
    const { code, stdout, stderr } = await tsctl(line)
    expect([code, stdout], stderr).toEqual([0, expect.stringContaining(output)])
  })
}
