// These tests check the connection options that the CLI derives from its flags: the user, the
// source of the password, TLS files and discovered endpoints.
import { describe, expect, test } from 'vitest'
import { UserArg } from '../../../../src/cli/command-line/flags/user-arg.js'
import { loginNameOf, userNameOf } from '../../../../src/cli/runtime/cluster/connect-options.js'
import { noSecret, Secret } from '../../../../src/platform/secret.js'
import { RangeResponse } from '../../../../src/protocol/etcd/gen/rpc.js'
import { run } from '../../../support/cli/run.js'

const emptyResponse = Buffer.from(RangeResponse.encode(RangeResponse.fromPartial({})).finish())
const connection = () => ({ rangeRaw: async () => emptyResponse })

async function connectOptionsFor(args: readonly string[], stdin?: string) {
  const options = { connection, ...(stdin !== undefined && { stdin }) }
  const got = await run(['get', 'k', ...args], options)
  expect(got.code).toBe(0)
  return { stdout: `${got.stdout}`, ...got.dialled[0] }
}

describe('credentials', () => {
  test.each([
    [[], undefined],
    [['--password=x'], undefined],
    [['--user=root:pw'], { name: 'root', password: 'pw' }],
    [['--user=root:p:w'], { name: 'root', password: 'p:w' }],
    [['--user=ro:ot', '--password=pw'], { name: 'ro:ot', password: 'pw' }],
    [['--user=root:'], undefined],
    [['--user=root', '--auth-jwt-token=t'], undefined],
  ])('derives the user from %j', async (args, user) => {
    const { user: got, stdout } = await connectOptionsFor(args)
    expect(got).toEqual(user)
    expect(stdout).toBe('')
  })

  test('passes a token through unchanged', async () => {
    expect((await connectOptionsFor(['--auth-jwt-token=t'])).token).toEqual('t')
    expect((await connectOptionsFor([])).token).toBeUndefined()
  })

  test('prompts for the password and reads one line if only a user name is given', async () => {
    const { user, stdout } = await connectOptionsFor(['--user=root'], '  secret \nmore')
    expect(user).toEqual({ name: 'root', password: 'secret' })
    expect(stdout).toBe('Password: \n')
  })

  test('connects without a user if the entered password is empty', async () => {
    expect((await connectOptionsFor(['--user=root'], '')).user).toBeUndefined()
    expect((await connectOptionsFor(['--user=root'], '\n')).user).toBeUndefined()
  })
})

test('passes size limits, timeouts and TLS files to the connection', async () => {
  const files = ['--cert=c', '--key=k', '--cacert=']
  const limits = ['--max-request-bytes=1', '--max-recv-bytes=2', '--dial-timeout=3s']
  const times = ['--keepalive-time=4s', '--keepalive-timeout=5s', '--insecure-transport=false']
  expect(
    await connectOptionsFor([...files, ...limits, ...times, '--insecure-skip-tls-verify']),
  ).toMatchObject({
    maxSendBytes: 1,
    maxReceiveBytes: 2,
    dialTimeoutMs: 3000,
    keepaliveTimeMs: 4000,
    keepaliveTimeoutMs: 5000,
    tls: { cert: 'c', key: 'k', cacert: '', insecureTransport: false, insecureSkipVerify: true },
  })
})

describe('DNS SRV discovery', () => {
  const records: Record<string, { name: string; port: number; priority: number }[]> = {
    '_etcd-client-ssl._tcp.example.com': [
      { name: 'late', port: 2, priority: 20 },
      { name: 'early', port: 1, priority: 10 },
    ],
    '_etcd-client._tcp.example.com': [{ name: 'plain', port: 3, priority: 0 }],
    '_etcd-client-x._tcp.example.com': [{ name: 'other', port: 4, priority: 0 }],
    '_etcd-client-empty._tcp.example.com': [],
  }
  async function resolveSrv(name: string) {
    const serviceRecords = records[name]
    if (serviceRecords === undefined) throw new Error(`querySrv ENOTFOUND ${name}`)
    return serviceRecords
  }
  const discover = (...args: string[]) =>
    run(['get', 'k', '-d', 'example.com', ...args], { connection, resolveSrv })

  test('lists TLS endpoints first, each group sorted by priority', async () => {
    const got = await discover()
    expect(got.dialled[0]?.endpoints).toEqual([
      ...['https://early:1', 'https://late:2', 'http://plain:3'],
    ])
    expect(got.dialled[0]?.tls.serverName).toBeUndefined()
  })

  test('--insecure-discovery=false drops insecure endpoints and uses the domain as server name', async () => {
    const got = await discover('--insecure-discovery=false')
    expect(got.dialled[0]?.endpoints).toEqual(['https://early:1', 'https://late:2'])
    expect(got.dialled[0]?.tls.serverName).toBe('example.com')
    expect(got.stderr).toBe('ignoring discovered insecure endpoint "http://plain:3"\n')
  })

  test('succeeds if only one of the two services resolves', async () => {
    const got = await discover('--discovery-srv-name=x')
    expect(got.dialled[0]?.endpoints).toEqual(['http://other:4'])
  })

  test('falls back to --endpoints if there are no records', async () => {
    const got = await discover('--discovery-srv-name=empty', '--endpoints=a:1')
    expect(got.dialled[0]?.endpoints).toEqual(['a:1'])
  })

  test('fails if both lookups fail', async () => {
    const got = await discover('--discovery-srv-name=no')
    expect(got).toMatchObject({
      code: 1,
      stderr:
        'Error: dns lookup errors: querySrv ENOTFOUND _etcd-client-ssl-no._tcp.example.com and ' +
        'querySrv ENOTFOUND _etcd-client-no._tcp.example.com\n',
      dialled: [],
    })
  })
})

test('a user name may contain a colon only if the password is given separately', () => {
  const user = new UserArg('team:ann')
  const namesWith = (password: Secret) =>
    [loginNameOf, userNameOf].map((of) => of({ user, password }))
  expect(namesWith(noSecret)).toEqual(['team', 'team'])
  expect(namesWith(new Secret('secret'))).toEqual(['team:ann', 'team:***'])
})
