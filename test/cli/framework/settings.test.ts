// Which context counts, what comes before it, and that no credentials reach a cluster that they
// were not given for.
import { afterAll, describe, expect, test } from 'vitest'
import {
  envVariableName,
  type GlobalOptions,
  globalFlags,
} from '../../../src/cli/framework/global-flags.js'
import { parseCommandLine } from '../../../src/cli/framework/parse.js'
import { resolveSettings } from '../../../src/cli/framework/settings.js'
import { RangeResponse } from '../../../src/protocol/etcd/gen/rpc.js'
import { dialled, withContexts } from './contexts/with-contexts.js'
import { run } from './run.js'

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
  ['the chosen one', [], {}, [['dev:1'], user('ann', 'of-ann')]],
  [
    'a named one',
    ['--context=prod'],
    {},
    [['https://prod:1', 'https://prod:2'], user('root', 'of-root')],
  ],
  ['one named by its variable', [], { TSCTL_CONTEXT: 'bare' }, [['bare:1']]],
  ['the flag before the variable', ['--context=bare'], { TSCTL_CONTEXT: 'prod' }, [['bare:1']]],
  ['an empty variable names none', [], { TSCTL_CONTEXT: '' }, [['dev:1'], user('ann', 'of-ann')]],
  // Off as a whole.
  ['--endpoints', ['--endpoints=x:1'], {}, [['x:1']]],
  ['--endpoints beside a name', ['--endpoints=x:1', '--context=prod'], {}, [['x:1']]],
  ['ETCDCTL_ENDPOINTS', [], { ETCDCTL_ENDPOINTS: 'x:1' }, [['x:1']]],
  // A named one comes before variables, a chosen one behind them.
  [
    'a name before ETCDCTL_ENDPOINTS',
    ['--context=bare'],
    { ETCDCTL_ENDPOINTS: 'x:1' },
    [['bare:1']],
  ],
  [
    'ETCDCTL_USER beside a name',
    ['--context=prod'],
    { ETCDCTL_USER: 'u:p' },
    [['https://prod:1', 'https://prod:2'], user('root', 'of-root')],
  ],
  [
    'ETCDCTL_USER where the name has none',
    ['--context=bare'],
    { ETCDCTL_USER: 'u:p' },
    [['bare:1'], user('u', 'p')],
  ],
  ['ETCDCTL_USER beside the chosen one', [], { ETCDCTL_USER: 'u:p' }, [['dev:1'], user('u', 'p')]],
  // Credentials stay where they belong.
  [
    'a user of ETCDCTL_ENDPOINTS',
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

test.each(cases)('%s', async (_what, words, env, [endpoints, asUser, token]) => {
  const around = {
    env,
    stdin: 'typed\n',
    connection: () => ({ rangeRaw: async () => Buffer.of() }),
  }
  const { code, dialled: all } = await contexts.run(['get', 'k', ...words], around)
  expect(code).toBe(0)
  expect(all[0]).toMatchObject({ endpoints })
  expect(all[0]?.user).toEqual(asUser)
  expect(all[0]?.token).toBe(token)
})

describe('under the name etcdctl', () => {
  test('the chosen one does not count, a named one does', async () => {
    expect(await dialled(contexts, [], {}, 'etcdctl')).toMatchObject({
      endpoints: ['127.0.0.1:2379'],
    })
    const named = await dialled(contexts, ['--context=bare'], {}, 'etcdctl')
    expect(named).toMatchObject({ endpoints: ['bare:1'] })
  })
})

test('files stand beside the file of contexts', async () => {
  const { tls } = await dialled(contexts, ['--context=prod'])
  expect(tls?.cacert).toBe(`${contexts.folder}/tsctl/ca.crt`)
})

test(
  'a name that is not there is an error that lists the others, and nothing is ' + 'dialled',
  async () => {
    const error = `Error: no context prdo in ${contexts.file}; it has dev, prod, bare, token`
    expect(await dialled(contexts, ['--context=prdo'])).toEqual({ error })
    expect(await dialled(contexts, ['--context='])).toEqual({
      error: 'Error: --context needs the name of a context',
    })
  },
)

test('show --effective says where each value comes from', async () => {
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

test('--debug names the context and tells no secret', async () => {
  const { stderr } = await contexts.run(['get', 'k', '--debug'], {
    connection: () => ({ rangeRaw: async () => Buffer.of() }),
  })
  expect(stderr).toContain('the context dev counts\n')
  expect(stderr).toContain('ETCDCTL_PASSWORD=***\n')
  expect(stderr).not.toContain('of-ann')
})

test('without a home directory there are no contexts, and no harm', async () => {
  const connection = () => ({ rangeRaw: async () => Buffer.of() })
  expect((await run(['get', 'k'], { connection, env: {} })).code).toBe(0)
  const named = await run(['get', 'k', '--context=a'], { env: {} })
  expect(named.stderr).toBe(
    'Error: no context a: there is no home directory (HOME or XDG_CONFIG_HOME)\n',
  )
  const set = await run(['context', 'set', 'a', '--endpoints=a:1'], { env: {} })
  expect(set.stderr).toBe('Error: cannot save contexts: neither HOME nor XDG_CONFIG_HOME is set\n')
})

const options = (words: readonly string[], env: Record<string, string> = {}): GlobalOptions =>
  resolveSettings({ parsed: parseCommandLine(words, globalFlags), env }).options

test('without words and variables everything has etcdctl’s default', () => {
  expect(options([])).toEqual({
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
    s3Endpoint: '',
    context: '',
  })
})

/** A value of each kind that is not a default, and what it is read as. */
const samples: Readonly<Record<string, readonly [string, unknown]>> = {
  strings: ['a,"b,c"', ['a', 'b,c']],
  duration: ['1m1s', 61_000],
  int: ['0x10', 16],
  string: ['text', 'text'],
}

test.each(globalFlags.map((flag) => [flag.name, flag] as const))(
  '--%s can be given by its variable, and the flag beats it',
  (name, flag) => {
    const choices: Record<string, string> = { 'table-style': 'unicode', color: 'never' }
    const choice = choices[name]
    const [text, value] = flag.isBoolean
      ? [String(!flag.default), !flag.default]
      : choice !== undefined
        ? [choice, choice]
        : (samples[flag.placeholder ?? ''] ?? ['', ''])
    expect(options([], { [envVariableName(name)]: text })[flag.key]).toEqual(value)
    expect(options([], { [envVariableName(name)]: '' })[flag.key]).toEqual(flag.default)
    const words = [`--${name}=${flag.defaultText}`]
    const given = options(words, { [envVariableName(name)]: text })[flag.key]
    expect(given).toEqual(flag.defaultText === '' ? (flag.default ?? '') : flag.default)
  },
)

test('a time limit that was given is told from the default', () => {
  expect(options(['--command-timeout=5s']).isCommandTimeoutSet).toBe(true)
  expect(options([], { ETCDCTL_COMMAND_TIMEOUT: '5s' }).isCommandTimeoutSet).toBe(true)
  expect(options([], { ETCDCTL_COMMAND_TIMEOUT: '' }).isCommandTimeoutSet).toBe(false)
})

describe('through a command', () => {
  const answer = Buffer.from(RangeResponse.encode(RangeResponse.fromPartial({})).finish())
  const connection = () => ({ rangeRaw: async () => answer })

  test(
    'a variable that cannot be read is an error that names it, before anything is ' + 'dialled',
    async () => {
      const got = await run(['get', 'k'], { connection, env: { ETCDCTL_DIAL_TIMEOUT: 'soon' } })
      expect(got).toMatchObject({
        code: 1,
        stderr:
          'Error: invalid value "soon" of environment variable ETCDCTL_DIAL_TIMEOUT: ' +
          'time: invalid duration "soon"\n',
        dialled: [],
      })
    },
  )

  test('commands without a connection do not look at variables', async () => {
    const env = { ETCDCTL_DIAL_TIMEOUT: 'soon', ETCDCTL_WRITE_OUT: 'nope' }
    expect(await run(['version'], { env })).toMatchObject({ code: 0, stderr: '' })
  })

  test('variables that are nobody’s are let be', async () => {
    const env = { ETCDCTL_API: '3', ETCDCTL_FOO: '1', ETCDCTL_ENDPOINTS: 'a:1, b:2' }
    const got = await run(['get', 'k'], { connection, env })
    expect(got).toMatchObject({ code: 0, stderr: '' })
    expect(got.dialled[0]?.endpoints).toEqual(['a:1', ' b:2'])
  })

  test('--debug tells every setting, but no secret', async () => {
    const words = ['get', 'k', '--debug', '--user=me:pw', '--hex', '--endpoints=a,b']
    const env = { ETCDCTL_API: '3', ETCDCTL_FOO: '1', ETCDCTL_HEX: 'false', ETCDCTL_PASSWORD: 'pw' }
    const { stderr } = await run(words, { connection, env })
    const lines = stderr.split('\n')
    expect(lines.filter((line) => line.includes('='))).toHaveLength(globalFlags.length)
    expect(lines).toContain('ETCDCTL_ENDPOINTS=[a,b]')
    expect(lines).toContain('ETCDCTL_COMMAND_TIMEOUT=5s')
    expect(lines).toContain('ETCDCTL_USER=me:***')
    expect(lines).toContain('ETCDCTL_PASSWORD=***')
    expect(lines).toContain('ETCDCTL_FOO is set, but is not the variable of a global flag')
    expect(lines).toContain('--hex was given: ETCDCTL_HEX does not count')
    expect(stderr).not.toContain('pw')
    const names = lines.filter((line) => line.includes('=')).map((line) => line.split('=')[0])
    expect(names).toEqual([...names].sort())
  })
})
