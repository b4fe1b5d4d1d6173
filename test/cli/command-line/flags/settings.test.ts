// These tests check which context is selected, which flags and variables take precedence over it,
// and that credentials are never sent to a cluster that they were not given for.

import path from 'node:path'
import { afterAll, describe, expect, test } from 'vitest'
import { parseCommandLine } from '../../../../src/cli/command-line/arguments/parse.js'
import {
  envVariableName,
  type GlobalOptions,
  globalFlags,
} from '../../../../src/cli/command-line/flags/global-flags.js'
import { resolveSettings } from '../../../../src/cli/command-line/flags/settings.js'
import { RangeResponse } from '../../../../src/protocol/etcd/gen/rpc.js'
import { run } from '../../../support/cli/run.js'
import { connectOptionsFor, withContexts } from '../../../support/cli/with-contexts.js'

const contexts = await withContexts(`current: dev
contexts:
  dev:
    endpoints: [dev:1]
    user: ann
    password: of-ann
    commandTimeout: 7s
  prod:
    endpoints: https://prod:1,https://prod:2
    cacert: ca.crt
    user: root
    password: of-root
  bare: { endpoints: [bare:1] }
  token: { endpoints: [token:1], authJwtToken: t }
`)
afterAll(() => contexts[Symbol.dispose]())

const user = (name: string, password: string) => ({ name, password })

type Expected = [
  endpoints: string[],
  user?: { name: string; password: string } | undefined,
  token?: string,
]

const cases: [string, string[], Record<string, string>, Expected][] = [
  ['the current context', [], {}, [['dev:1'], user('ann', 'of-ann')]],
  [
    'a named one',
    ['--context=prod'],
    {},
    [['https://prod:1', 'https://prod:2'], user('root', 'of-root')],
  ],
  ['a context named by TSCTL_CONTEXT', [], { TSCTL_CONTEXT: 'bare' }, [['bare:1']]],
  [
    '--context overrides TSCTL_CONTEXT',
    ['--context=bare'],
    { TSCTL_CONTEXT: 'prod' },
    [['bare:1']],
  ],
  // Explicit endpoints disable every setting of the context.
  ['--endpoints', ['--endpoints=x:1'], {}, [['x:1']]],
  ['--endpoints overrides a named context', ['--endpoints=x:1', '--context=prod'], {}, [['x:1']]],
  ['ETCDCTL_ENDPOINTS', [], { ETCDCTL_ENDPOINTS: 'x:1' }, [['x:1']]],
  // An explicitly named context takes precedence over variables, and variables over the current
  // context.
  [
    'a named context overrides ETCDCTL_ENDPOINTS',
    ['--context=bare'],
    { ETCDCTL_ENDPOINTS: 'x:1' },
    [['bare:1']],
  ],
  [
    'a named context overrides ETCDCTL_USER',
    ['--context=prod'],
    { ETCDCTL_USER: 'u:p' },
    [['https://prod:1', 'https://prod:2'], user('root', 'of-root')],
  ],
  [
    'ETCDCTL_USER applies if the named context has no user',
    ['--context=bare'],
    { ETCDCTL_USER: 'u:p' },
    [['bare:1'], user('u', 'p')],
  ],
  [
    'ETCDCTL_USER overrides the current context',
    [],
    { ETCDCTL_USER: 'u:p' },
    [['dev:1'], user('u', 'p')],
  ],
  // Credentials are used only for the cluster and the user that they were given for.
  [
    'a user set for ETCDCTL_ENDPOINTS is not sent to a named context',
    ['--context=bare'],
    { ETCDCTL_ENDPOINTS: 'x:1', ETCDCTL_USER: 'u:p' },
    [['bare:1']],
  ],
  [
    'a password of another user',
    ['--context=prod'],
    { ETCDCTL_USER: 'u', ETCDCTL_PASSWORD: 'p' },
    [['https://prod:1', 'https://prod:2'], user('root', 'of-root')],
  ],
  ['another user by flag', ['--user=eve'], {}, [['dev:1'], user('eve', 'typed')]],
  ['a password alone by flag', ['--password=new'], {}, [['dev:1'], user('ann', 'new')]],
  [
    'a user instead of a token',
    ['--context=token', '--user=u:p'],
    {},
    [['token:1'], user('u', 'p')],
  ],
  ['a token', ['--context=token'], { ETCDCTL_USER: 'u:p' }, [['token:1'], undefined, 't']],
]

test.each(cases)(
  'resolves endpoints and credentials: %s',
  async (_what, args, env, [endpoints, expectedUser, token]) => {
    const runOptions = {
      env,
      stdin: 'typed\n',
      connection: () => ({ rangeRaw: async () => Buffer.of() }),
    }
    const { code, dialled: all } = await contexts.run(['get', 'k', ...args], runOptions)
    expect(code).toBe(0)
    expect(all[0]).toMatchObject({ endpoints })
    expect(all[0]?.user).toEqual(expectedUser)
    expect(all[0]?.token).toEqual(token)
  },
)

describe('when invoked as etcdctl', () => {
  test('ignores the current context but uses an explicitly named one', async () => {
    expect(await connectOptionsFor(contexts, [], {}, 'etcdctl')).toMatchObject({
      endpoints: ['127.0.0.1:2379'],
    })
    const named = await connectOptionsFor(contexts, ['--context=bare'], {}, 'etcdctl')
    expect(named).toMatchObject({ endpoints: ['bare:1'] })
  })
})

test('resolves relative paths against the directory of the contexts file', async () => {
  const { tls } = await connectOptionsFor(contexts, ['--context=prod'])
  expect(tls?.cacert).toBe(path.join(contexts.folder, 'tsctl/ca.crt'))
})

test('rejects an unknown context without connecting, and lists the existing ones', async () => {
  const error = `Error: no context prdo in ${contexts.file}; available contexts: dev, prod, bare, token`
  expect(await connectOptionsFor(contexts, ['--context=prdo'])).toEqual({ error })
  expect(await connectOptionsFor(contexts, ['--context='])).toEqual({
    error: expect.stringContaining('--context is empty'),
  })
})

test('show --effective prints the origin of each value', async () => {
  const env = { ETCDCTL_HEX: 'true' }
  const { stdout } = await contexts.run(['context', 'show', '--effective', '--debug'], { env })
  const lines = stdout.toString().split('\n')
  expect(lines).toContain('endpoints: [dev:1] (context dev)')
  expect(lines).toContain('password: *** (context dev)')
  expect(lines).toContain('command-timeout: 7s (context dev)')
  expect(lines).toContain('hex: true (ETCDCTL_HEX)')
  expect(lines).toContain('debug: true (--debug)')
  expect(lines).toContain('dial-timeout: 2s (default)')
})

test('--debug names the context and masks secrets', async () => {
  const { stderr } = await contexts.run(['get', 'k', '--debug'], {
    connection: () => ({ rangeRaw: async () => Buffer.of() }),
  })
  expect(stderr).toContain('using context dev\n')
  expect(stderr).toContain('ETCDCTL_PASSWORD=***\n')
  expect(stderr).not.toContain('of-ann')
})

test('runs without contexts if there is no home directory', async () => {
  const connection = () => ({ rangeRaw: async () => Buffer.of() })
  expect((await run(['get', 'k'], { connection, env: {} })).code).toBe(0)
  const named = await run(['get', 'k', '--context=a'], { env: {} })
  expect(named.stderr).toBe(
    'Error: no context a: there is no home directory (HOME or XDG_CONFIG_HOME)\n',
  )
  const set = await run(['context', 'set', 'a', '--endpoints=a:1'], { env: {} })
  expect(set.stderr).toBe('Error: cannot save contexts: neither HOME nor XDG_CONFIG_HOME is set\n')
})

const options = (args: readonly string[], env: Record<string, string> = {}): GlobalOptions =>
  resolveSettings({ parsed: parseCommandLine(args, globalFlags), env }).options

test('uses etcdctl’s defaults if no flags or variables are set', () => {
  expect(options([])).toEqual({
    strict: false,
    endpoints: ['127.0.0.1:2379'],
    writeOut: 'simple',
    hex: false,
    debug: false,
    dialTimeoutMs: 2000,
    commandTimeoutMs: 5000,
    isCommandTimeoutSet: false,
    keepaliveTimeMs: 2000,
    keepaliveTimeoutMs: 6000,
    maxRequestBytes: 0,
    maxRecvBytes: 0,
    insecureTransport: true,
    insecureDiscovery: true,
    insecureSkipTlsVerify: false,
    cert: undefined,
    key: undefined,
    cacert: undefined,
    user: '',
    password: '',
    authJwtToken: '',
    discoverySrv: '',
    discoverySrvName: '',
    tableStyle: 'ascii',
    color: 'auto',
    columns: [],
    width: 0,
    s3Endpoint: '',
    s3VirtualHosted: false,
    s3Sse: '',
    tlsServerName: '',
    proxyUrl: '',
    s3KmsKey: '',
    context: '',
  })
})

/** A non-default value of each flag type, and the result of parsing it. */
const samples: Readonly<Record<string, readonly [string, unknown]>> = {
  strings: ['a,"b,c"', ['a', 'b,c']],
  duration: ['1m1s', 61_000],
  int: ['0x10', 16],
  string: ['text', 'text'],
}

test.each(globalFlags.map((flag) => [flag.name, flag] as const))(
  '--%s can be set by its variable, and the flag takes precedence',
  (name, flag) => {
    const choices: Record<string, string> = {
      'table-style': 'unicode',
      color: 'never',
      's3-sse': 'AES256',
      'proxy-url': 'socks5://bastion:1080',
    }
    const choice = choices[name]
    const [text, value] = flag.isBoolean
      ? [String(!flag.default), !flag.default]
      : choice !== undefined
        ? [choice, choice]
        : (samples[flag.placeholder ?? ''] ?? ['', ''])
    expect(options([], { [envVariableName(name)]: text })[flag.key]).toEqual(value)
    expect(options([], { [envVariableName(name)]: '' })[flag.key]).toEqual(flag.default)
    const args = [`--${name}=${flag.defaultText}`]
    const flagValue = options(args, { [envVariableName(name)]: text })[flag.key]
    expect(flagValue).toEqual(flag.defaultText === '' ? (flag.default ?? '') : flag.default)
  },
)

test('distinguishes an explicit command timeout from the default', () => {
  expect(options(['--command-timeout=5s']).isCommandTimeoutSet).toBe(true)
  expect(options([], { ETCDCTL_COMMAND_TIMEOUT: '5s' }).isCommandTimeoutSet).toBe(true)
  expect(options([], { ETCDCTL_COMMAND_TIMEOUT: '' }).isCommandTimeoutSet).toBe(false)
})

describe('when running a command', () => {
  const emptyResponse = Buffer.from(RangeResponse.encode(RangeResponse.fromPartial({})).finish())
  const connection = () => ({ rangeRaw: async () => emptyResponse })

  test('rejects an invalid variable by name before connecting', async () => {
    const got = await run(['get', 'k'], { connection, env: { ETCDCTL_DIAL_TIMEOUT: 'soon' } })
    expect(got).toMatchObject({
      code: 1,
      stderr:
        'Error: invalid value "soon" of environment variable ETCDCTL_DIAL_TIMEOUT: ' +
        'time: invalid duration "soon"\n',
      dialled: [],
    })
  })

  test('commands that do not connect ignore the variables', async () => {
    const env = { ETCDCTL_DIAL_TIMEOUT: 'soon', ETCDCTL_WRITE_OUT: 'nope' }
    expect(await run(['version'], { env })).toMatchObject({ code: 0, stderr: '' })
  })

  test('ignores unknown ETCDCTL_ variables', async () => {
    const env = { ETCDCTL_API: '3', ETCDCTL_FOO: '1', ETCDCTL_ENDPOINTS: 'a:1, b:2' }
    const got = await run(['get', 'k'], { connection, env })
    expect(got).toMatchObject({ code: 0, stderr: '' })
    expect(got.dialled[0]?.endpoints).toEqual(['a:1', ' b:2'])
  })

  test('--debug prints every setting and masks secrets', async () => {
    const args = ['get', 'k', '--debug', '--user=me:pw', '--hex', '--endpoints=a,b']
    const env = { ETCDCTL_API: '3', ETCDCTL_FOO: '1', ETCDCTL_HEX: 'false', ETCDCTL_PASSWORD: 'pw' }
    const { stderr } = await run(args, { connection, env })
    const lines = stderr.split('\n')
    expect(lines.filter((line) => line.includes('='))).toHaveLength(globalFlags.length)
    expect(lines).toContain('ETCDCTL_ENDPOINTS=[a,b]')
    expect(lines).toContain('ETCDCTL_COMMAND_TIMEOUT=5s')
    expect(lines).toContain('ETCDCTL_USER=me:***')
    expect(lines).toContain('ETCDCTL_PASSWORD=***')
    expect(lines).toContain('ETCDCTL_FOO is set, but does not correspond to any global flag')
    expect(lines).toContain('--hex is set, so ETCDCTL_HEX is ignored')
    expect(stderr).not.toContain('pw')
    const names = lines.filter((line) => line.includes('=')).map((line) => line.split('=')[0])
    expect(names).toEqual([...names].sort())
  })
})
