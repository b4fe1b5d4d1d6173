// Tests the `auth`, `user`, `role` and `downgrade` commands: argument validation, the requests that
// they send, where passwords are read from, and that passwords do not leak into output or the
// process title.
import { describe, expect, test } from 'vitest'
import { titleWithoutSecrets } from '../../../src/cli/command-line/arguments/secret-arguments.js'
import {
  parseGrantPermissionOptions,
  parseRevokePermissionOptions,
} from '../../../src/cli/commands/role.js'
import { parseUserAddOptions } from '../../../src/cli/commands/user.js'
import { Permission_Type } from '../../../src/protocol/etcd/gen/auth.js'
import * as rpc from '../../../src/protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../../src/protocol/etcd/rpc-errors.js'
import { failing, lastLine, type Run, type RunOptions, run } from '../../support/cli/run.js'

describe('invalid arguments', () => {
  const marshalError =
    'rpc error: code = Internal desc = grpc: error while marshaling: string field'
  const roleUsage = 'role name, permission type, and key [endkey]'
  test.each<[string[], number, string]>([
    [['auth', 'enable', 'x'], 128, 'auth enable command does not accept any arguments'],
    [['auth', 'disable', 'x'], 128, 'auth disable command does not accept any arguments'],
    [['auth', 'status', 'x'], 128, 'auth status command does not accept any arguments'],
    [['user', 'add'], 128, 'user add command requires user name as its argument'],
    [['user', 'add', 'a', 'b'], 128, 'user add command requires user name as its argument'],
    [['user', 'add', ':pw'], 128, 'empty user name is not allowed'],
    [['user', 'delete'], 128, 'user delete command requires user name as its argument'],
    [['user', 'get', 'a', 'b'], 128, 'user get command requires user name as its argument'],
    [['user', 'list', 'x'], 128, 'user list command requires no arguments'],
    [['user', 'passwd'], 128, 'user passwd command requires user name as its argument'],
    [
      ['user', 'grant-role', 'a'],
      128,
      'user grant command requires user name and role name as its argument',
    ],
    [
      ['user', 'revoke-role', 'a', 'b', 'c'],
      128,
      'user revoke-role requires user name and role name as its argument',
    ],
    [['role', 'add'], 128, 'role add command requires role name as its argument'],
    [['role', 'delete', 'a', 'b'], 128, 'role delete command requires role name as its argument'],
    [['role', 'get'], 128, 'role get command requires role name as its argument'],
    [['role', 'list', 'x'], 128, 'role list command requires no arguments'],
    [
      ['role', 'grant-permission', 'r', 'read'],
      128,
      `role grant command requires ${roleUsage} as its argument`,
    ],
    [['role', 'grant-permission', 'r', 'execute', 'k'], 128, 'invalid permission type: execute'],
    [
      ['role', 'grant-permission', 'r', 'read', 'k', '--prefix', '--from-key'],
      128,
      '--from-key and --prefix flags are mutually exclusive',
    ],
    [
      ['role', 'grant-permission', 'r', 'read', 'k', 'l', '--prefix'],
      128,
      'unexpected endkey argument with --prefix flag',
    ],
    [
      ['role', 'revoke-permission', 'r', 'k', 'l', '--from-key'],
      128,
      'unexpected endkey argument with --from-key flag',
    ],
    [
      ['role', 'revoke-permission', 'r'],
      128,
      'role revoke-permission command requires role name and key [endkey] as its argument',
    ],
    [['downgrade', 'validate'], 128, 'TARGET_VERSION not provided'],
    [['downgrade', 'enable', '3.6', '3.5'], 128, 'too many arguments'],
    [['downgrade', 'enable', ''], 128, 'target version not provided'],
    [['role', 'add', 'bad\udcff'], 1, `${marshalError} contains invalid UTF-8`],
    [['user', 'grant-role', 'u', 'bad\udcff'], 1, `${marshalError} contains invalid UTF-8`],
  ])('rejects %j without connecting', async (argv, code, message) => {
    const result = await run(argv)
    const stderr = result.stderr.replace(/^the permission types are .*\n/, '')
    expect({ code: result.code, stderr }).toEqual({
      code,
      stderr: `Error: ${message}\n`,
    })
    expect(result.dialled).toEqual([])
  })
})

describe('the password source of user add', () => {
  const flags = { interactive: true, newUserPassword: '', noPassword: false }
  test.each<[Partial<typeof flags>, string, string, unknown]>([
    [{}, 'a:b:c', 'a', { known: 'b:c' }],
    [{}, 'a:', 'a', { known: '' }],
    [{}, 'a', 'a', 'prompt'],
    [{ interactive: false }, 'a', 'a', 'input'],
    [{ interactive: false }, 'a:b', 'a', { known: 'b' }],
    [{ newUserPassword: 'pw' }, 'a:b', 'a:b', { known: 'pw' }],
    [{ noPassword: true, newUserPassword: 'pw' }, 'a:b', 'a:b', 'nowhere'],
  ])('is chosen from the flags %j and the argument %s', (overrides, arg, user, password) => {
    const options = parseUserAddOptions({ ...flags, ...overrides }, [arg])
    const source = options.password
    const revealed = typeof source === 'string' ? source : { known: source.known.reveal() }
    expect({ ...options, password: revealed }).toEqual({ user, password })
  })
})

describe('the key range of a permission', () => {
  const bytes = (text: string): Buffer => Buffer.from(text, 'latin1')
  const none = { prefix: false, fromKey: false }
  test.each<[object, string[], string, string]>([
    [{}, ['k'], 'k', ''],
    [{}, ['k', 'm'], 'k', 'm'],
    [{}, ['k', 'm', 'ignored'], 'k', 'm'],
    [{ prefix: true }, ['k'], 'k', 'l'],
    [{ prefix: true }, ['\udcff\udcff'], '\xff\xff', '\0'],
    [{ fromKey: true }, ['k'], 'k', '\0'],
    [{}, [''], '\0', ''],
    [{}, ['', 'm'], '\0', 'm'],
    [{ prefix: true }, [''], '\0', '\0'],
    [{ fromKey: true }, [''], '\0', '\0'],
  ])(
    'is built from the flags %j and the arguments %j',
    (flags, [key = '', ...end], first, last) => {
      const range = { key: bytes(first), range_end: bytes(last) }
      const argv = ['r', 'ReadWrite', key, ...end]
      expect(parseGrantPermissionOptions({ ...none, ...flags }, argv)).toEqual({
        role: 'r',
        permType: Permission_Type.READWRITE,
        range,
      })
      const revoked = parseRevokePermissionOptions({ ...none, ...flags }, ['r', key, ...end])
      expect(revoked).toMatchObject({ role: 'r', range })
    },
  )
})

/**
 * Runs a command against a fake auth service that returns empty responses, and records the calls to
 * it.
 */
async function runWithFakeAuth(
  argv: readonly string[],
  environment: Omit<RunOptions, 'connection'> = {},
): Promise<{ got: Run; calls: unknown[][] }> {
  const calls: unknown[][] = []
  const service = new Proxy(
    {},
    {
      get: (_, method: string) => async (request: unknown) => {
        calls.push(request === undefined ? [method] : [method, request])
        return rpc.AuthRoleGetResponse.fromPartial({})
      },
    },
  )
  const result = await run(argv, { ...environment, connection: () => ({ auth: service }) })
  return { got: result, calls }
}

describe('password input', () => {
  test('prompts twice for a new password', async () => {
    const { got: result, calls } = await runWithFakeAuth(['user', 'add', 'ann'], {
      stdin: 'pw 1\npw 1\n',
    })
    const prompts = 'Password of ann: \nType password of ann again for confirmation: \n'
    expect(result.stdout.toString()).toBe(`${prompts}User ann created\n`)
    const request = { name: 'ann', password: 'pw 1', options: { no_password: false } }
    expect(calls).toEqual([['userAdd', request]])
  })

  test.each([
    ['\n', 'empty password'],
    ['', 'empty password'],
    ['a\nb\n', 'given passwords are different'],
    ['a', 'given passwords are different'],
  ])('rejects the input %j before connecting', async (stdin, message) => {
    const result = await run(['user', 'passwd', 'ann'], { stdin })
    expect({ code: result.code, error: lastLine(result) }).toEqual({
      code: 128,
      error: `Error: ${message}`,
    })
    expect(result.dialled).toEqual([])
  })

  test.each([
    ['pw rest\nmore\n', 'pw'],
    ['  pw', 'pw'],
    ['', ''],
  ])('as etcdctl, --interactive=false uses the first word of %j', async (stdin, password) => {
    const argv = ['user', 'passwd', 'ann', '--interactive=false']
    const { got: result, calls } = await runWithFakeAuth(argv, { stdin, program: 'etcdctl' })
    expect(calls).toEqual([['userChangePassword', { name: 'ann', password }]])
    expect(result.stdout.toString()).toBe('Password updated\n')
  })

  test('prompts for the password of the new user before the login password', async () => {
    const argv = ['user', 'add', 'ann', '--user', 'root']
    const { got: result } = await runWithFakeAuth(argv, { stdin: 'new\nnew\nrootpw\n' })
    expect(result.dialled[0]?.user).toEqual({ name: 'root', password: 'rootpw' })
    expect(result.stdout.toString()).toMatch(/^Password of ann: \nType .*\nPassword: \nUser/)
  })

  test('does not confuse --no-password with the global --password flag', async () => {
    const argv = ['user', 'add', 'ann', '--no-password', '--user', 'root', '--password', 'rootpw']
    const { got: result, calls } = await runWithFakeAuth(argv)
    expect(result.dialled[0]?.user).toEqual({ name: 'root', password: 'rootpw' })
    const request = { name: 'ann', password: '', options: { no_password: true } }
    expect(calls).toEqual([['userAdd', request]])
  })
})

test('--debug does not print passwords or tokens', async () => {
  const argv = ['user', 'add', 'ann:hidden1', '--debug', '--user', 'root:hidden2']
  const { got: result } = await runWithFakeAuth([
    ...argv,
    '--password=hidden3',
    '--auth-jwt-token=hidden4',
  ])
  expect(result.stderr).toContain('ETCDCTL_USER=root')
  expect(result.stderr + result.stdout).not.toContain('hidden')
})

test.each([
  [['get', 'k', '--user=root:pw'], true],
  [['get', 'k', '--user', 'root:pw'], true],
  [['--password', 'pw', 'get', 'k'], true],
  [['user', 'add', 'ann:pw'], true],
  [['us', 'a', 'ann:pw'], true],
  [['make-mirror', 'x', '--dest-password=pw'], true],
  [['get', 'k', '--users'], false],
  [['user', 'add', '--', '-ann:pw'], true],
  [['user', 'list', '--endpoints=http://a:1'], false],
  [['watch', 'k', '--rev', '5'], false],
])('the process title for %j is masked if it contains a secret', (argv, isHidden) => {
  const title = titleWithoutSecrets(argv)
  expect(title !== undefined).toBe(isHidden)
  expect(`${title}`).not.toContain('pw')
})

describe('auth enable', () => {
  const runAuthEnable = async (
    errorsByMethod: Record<string, Error[]>,
  ): Promise<[Run, string[]]> => {
    const calls: string[] = []
    const auth = new Proxy(
      {},
      {
        get: (_, method: string) => async () => {
          calls.push(method)
          const error = errorsByMethod[method]?.shift()
          if (error !== undefined) await failing(error)()
        },
      },
    )
    return [await run(['auth', 'enable'], { connection: () => ({ auth }) }), calls]
  }

  test('creates and grants the root role if it is missing', async () => {
    const [result, calls] = await runAuthEnable({ authEnable: [new EtcdError('rootRoleNotExist')] })
    expect(calls).toEqual(['authEnable', 'roleAdd', 'userGrantRole', 'authEnable'])
    expect(result.stdout.toString()).toBe('Authentication Enabled\n')
  })

  test('grants the root role if it exists but is not granted', async () => {
    const [result, calls] = await runAuthEnable({
      authEnable: [new EtcdError('rootRoleNotExist')],
      roleAdd: [new EtcdError('roleAlreadyExist')],
    })
    expect(calls).toEqual(['authEnable', 'roleAdd', 'userGrantRole', 'authEnable'])
    expect(result.code).toBe(0)
  })

  test('does not create a missing root user', async () => {
    const [result, calls] = await runAuthEnable({ authEnable: [new EtcdError('rootUserNotExist')] })
    expect(calls).toEqual(['authEnable'])
    expect([result.code, result.stderr]).toEqual([
      1,
      'Error: etcdserver: root user does not exist\n',
    ])
  })
})

test('user get --detail fetches each role of the user', async () => {
  const auth = {
    userGet: async () => rpc.AuthUserGetResponse.fromPartial({ roles: ['r1', 'r2'] }),
    roleGet: async () => rpc.AuthRoleGetResponse.fromPartial({}),
  }
  const result = await run(['user', 'get', 'ann', '--detail'], { connection: () => ({ auth }) })
  const role = (name: string): string => `\nRole ${name}\nKV Read:\nKV Write:\n`
  expect(result.stdout.toString()).toBe(`User: ann\n${role('r1')}${role('r2')}`)
})

test.each([
  ['validate', ['3.6'], { action: 0, version: '3.6' }],
  ['enable', ['3.6.1'], { action: 1, version: '3.6.1' }],
  ['cancel', [], { action: 2, version: '' }],
])('downgrade %s sends the matching action and version', async (arg, args, request) => {
  const requests: unknown[] = []
  const maintenance = {
    async downgrade(one: unknown) {
      requests.push(one)
      return rpc.DowngradeResponse.fromPartial({ version: '3.7.0' })
    },
  }
  const result = await run(['downgrade', arg, ...args], { connection: () => ({ maintenance }) })
  expect(requests).toEqual([request])
  expect(result.stdout.toString()).toBe(`Downgrade ${arg} success, cluster version 3.7.0\n`)
})
