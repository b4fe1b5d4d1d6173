// These tests follow the tutorial's section on roles on three combinations of CLI and server. The
// commands and their output must be the same on each, including for a client that does not log in.
// `npm test` runs the first combination.

import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { type CommandResult, etcdctl, type Tool, tsctl } from '../support/cli/tools.js'
import { repetitions } from '../support/runner/repetitions.js'
import { startEmbedded } from '../support/servers/embedded.js'
import { describeWithEtcd, startRealEtcd } from '../support/servers/real-etcd.js'

interface RunningServer extends AsyncDisposable {
  readonly endpoint: string
}

const bundled = (): Promise<RunningServer> => startEmbedded()
const realEtcd = (): Promise<RunningServer> => startRealEtcd()

const combinations: readonly [string, Tool, () => Promise<RunningServer>][] = [
  ['tsctl with the bundled server', tsctl, bundled],
  ['tsctl with a real etcd', tsctl, realEtcd],
  ['etcdctl with the bundled server', etcdctl, bundled],
]

const ok = (stdout: string) => ({ code: 0, stdout })
const fails = (text: string) => ({ code: 1, stdout: '', lastError: `Error: ${text}` })

const selected = repetitions({ always: combinations.slice(0, 1), all: combinations })

for (const [name, tool, serve] of selected) {
  const suite = tool === tsctl && serve === bundled ? describe : describeWithEtcd
  suite(`roles by the tutorial: ${name}`, () => {
    let server: RunningServer
    beforeAll(async () => {
      server = await serve()
    })
    afterAll(async () => {
      await server?.[Symbol.asyncDispose]()
    })
    const run = (...args: string[]): Promise<CommandResult> =>
      tool.run(args, { ETCDCTL_ENDPOINTS: server.endpoint })
    const runAs = (user: string, ...args: string[]) => run(`--user=${user}`, ...args)
    const runWithStdin = (stdin: string, ...args: string[]): Promise<CommandResult> =>
      tool.run(args, { ETCDCTL_ENDPOINTS: server.endpoint }, stdin)

    test('creates users and roles and enables authentication', async () => {
      expect(await run('role', 'add', 'root')).toMatchObject(ok('Role root created\n'))
      const typed = await runWithStdin('secret\n', 'user', 'add', 'root', '--interactive=false')
      expect(typed).toMatchObject(ok('User root created\n'))
      expect(await run('user', 'grant-role', 'root', 'root')).toMatchObject(
        ok('Role root is granted to user root\n'),
      )
      expect(await run('user', 'get', 'root')).toMatchObject(ok('User: root\nRoles: root\n'))
      expect(await run('role', 'add', 'role0')).toMatchObject(ok('Role role0 created\n'))
      const granted = run('role', 'grant-permission', 'role0', 'readwrite', 'foo')
      expect(await granted).toMatchObject(ok('Role role0 updated\n'))
      expect(await run('user', 'add', 'user0:123')).toMatchObject(ok('User user0 created\n'))
      expect(await run('user', 'grant-role', 'user0', 'role0')).toMatchObject(
        ok('Role role0 is granted to user user0\n'),
      )
      expect(await run('auth', 'enable')).toMatchObject(ok('Authentication Enabled\n'))
    })

    test('a user can access only the keys of its role', async () => {
      expect(await runAs('user0:123', 'put', 'foo', 'bar')).toMatchObject(ok('OK\n'))
      expect(await runAs('user0:123', 'get', 'foo')).toMatchObject(ok('foo\nbar\n'))
      const denied = fails('etcdserver: permission denied')
      expect(await runAs('user0:123', 'get', 'foo1')).toMatchObject(denied)
      expect(await runAs('user0:123', 'get', 'foo', '--prefix')).toMatchObject(denied)
      expect(await runAs('user0:123', 'role', 'list')).toMatchObject(denied)
      expect(await runAs('root:secret', 'get', 'foo1')).toMatchObject(ok(''))
    })

    test('rejects a client without valid credentials', async () => {
      expect(await run('get', 'foo')).toMatchObject(fails('etcdserver: user name is empty'))
      expect(await runAs('user0:wrong', 'get', 'foo')).toMatchObject({ code: 2, stdout: '' })
    })

    test('shows the permissions of a role to a user who has it', async () => {
      const expectedOutput = 'Role role0\nKV Read:\n\tfoo\nKV Write:\n\tfoo\n'
      expect(await runAs('user0:123', 'role', 'get', 'role0')).toMatchObject(ok(expectedOutput))
    })

    test('revokes access, and deletes the user and the role', async () => {
      const asRoot = (line: string) => runAs('root:secret', ...line.split(' '))
      await asRoot('role revoke-permission role0 foo')
      const denied = fails('etcdserver: permission denied')
      expect(await runAs('user0:123', 'get', 'foo')).toMatchObject(denied)
      await asRoot('user revoke-role user0 role0')
      expect(await asRoot('user get user0')).toMatchObject(ok('User: user0\nRoles:\n'))
      for (const kind of ['user', 'role']) {
        await asRoot(`${kind} delete ${kind}0`)
        expect(await asRoot(`${kind} list`)).toMatchObject(ok('root\n'))
      }
    })

    test('allows anonymous access after authentication is disabled', async () => {
      const off = await runAs('root:secret', 'auth', 'disable')
      expect(off).toMatchObject(ok('Authentication Disabled\n'))
      expect(await run('get', 'foo')).toMatchObject(ok('foo\nbar\n'))
    })
  })
}
