// Tests the `lease` commands: their arguments, output and exit codes, and the life cycle of a lease
// on a real etcd.
import { expect, test } from 'vitest'
import { ContextError } from '../../../src/platform/abort/context-error.js'
import {
  LeaseGrantResponse,
  LeaseKeepAliveResponse,
  LeaseLeasesResponse,
  LeaseRevokeResponse,
  LeaseTimeToLiveResponse,
} from '../../../src/protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../../src/protocol/etcd/rpc-errors.js'
import { liveRun } from '../../support/cli/live-run.js'
import { failing, lastLine, run } from '../../support/cli/run.js'
import { describeWithEtcd, startRealEtcd } from '../../support/servers/real-etcd.js'

const ID = '1311768467463790320' // This is 123456789abcdef0 in hexadecimal.

test.each([
  [['lease', 'grant'], 'lease grant command needs TTL argument'],
  [['lease', 'grant', '1', '2'], 'lease grant command needs TTL argument'],
  [['lease', 'grant', 'abc'], 'bad TTL (strconv.ParseInt: parsing "abc": invalid syntax)'],
  [['lease', 'grant', '0x1'], 'bad TTL (strconv.ParseInt: parsing "0x1": invalid syntax)'],
  [['lease', 'revoke'], 'lease revoke command needs 1 argument'],
  [
    ['lease', 'revoke', 'zz'],
    'bad lease ID arg (strconv.ParseInt: parsing "zz": invalid syntax), expecting ID in Hex',
  ],
  [['lease', 'timetolive'], 'lease timetolive command needs lease ID as argument'],
  [['lease', 'keep-alive', 'a', 'b'], 'lease keep-alive command needs lease ID as argument'],
  [
    ['lease', 'keep-alive', '8000000000000000'],
    'bad lease ID arg (strconv.ParseInt: parsing "8000000000000000": value out of range), expecting ID in Hex',
  ],
])('rejects %j before connecting', async (argv, message) => {
  const result = await run(argv)
  expect(result.code).toBe(128)
  expect(lastLine(result)).toBe(`Error: ${message}`)
  expect(result.dialled).toEqual([])
})

test('grant sends the TTL and prints the granted lease', async () => {
  const requests: unknown[] = []
  const leaseGrant = async (request: unknown, options: { deadlineMs: number }) => {
    requests.push(request)
    expect(options.deadlineMs).toBeLessThanOrEqual(5000)
    return LeaseGrantResponse.fromPartial({ ID, TTL: '60' })
  }
  const result = await run(['lease', 'grant', '60'], {
    connection: () => ({ lease: { leaseGrant } }),
  })
  expect(result.stdout.toString()).toBe('lease 123456789abcdef0 granted with TTL(60s)\n')
  expect(requests).toEqual([{ TTL: '60' }])
})

test('grant accepts a negative TTL after --', async () => {
  const leaseGrant = async ({ TTL }: { TTL: string }) =>
    LeaseGrantResponse.fromPartial({ ID, TTL: TTL === '-5' ? '2' : '0' })
  const connection = () => ({ lease: { leaseGrant } })
  const result = await run(['lease', 'grant', '--', '-5'], { connection })
  expect(result.stdout.toString()).toBe('lease 123456789abcdef0 granted with TTL(2s)\n')
})

test('revoke sends the lease ID and prints it', async () => {
  const leaseRevoke = async (request: unknown) => {
    expect(request).toEqual({ ID })
    return LeaseRevokeResponse.fromPartial({})
  }
  const connection = () => ({ lease: { leaseRevoke } })
  const result = await run(['lease', 'revoke', '123456789ABCDEF0'], { connection })
  expect(result.stdout.toString()).toBe('lease 123456789abcdef0 revoked\n')
})

test.each([
  [['grant', '5'], 'leaseGrant', 1, 'failed to grant lease (context deadline exceeded)'],
  [['revoke', '1'], 'leaseRevoke', 1, 'failed to revoke lease (context deadline exceeded)'],
  [['timetolive', '1'], 'leaseTimeToLive', 2, 'context deadline exceeded'],
  [['list'], 'leaseLeases', 2, 'context deadline exceeded'],
])(
  'lease %j reports a failed call with its own message and exit code',
  async (args, method, code, text) => {
    const call = failing(new ContextError('deadlineExceeded'))
    const connection = () => ({ lease: { [method]: call } })
    const result = await run(['lease', ...args], { connection })
    expect(result.code).toBe(code)
    expect(lastLine(result)).toBe(`Error: ${text}`)
  },
)

test('timetolive prints the attached keys only with --keys', async () => {
  const leaseTimeToLive = async ({ keys }: { keys: boolean }) =>
    LeaseTimeToLiveResponse.fromPartial({
      ID,
      TTL: '9',
      grantedTTL: '10',
      keys: keys ? [Buffer.from('a'), Buffer.from('b')] : [],
    })
  const connection = () => ({ lease: { leaseTimeToLive } })
  const args = ['lease', 'timetolive', '123456789abcdef0']
  const line = 'lease 123456789abcdef0 granted with TTL(10s), remaining(9s)'
  expect((await run(args, { connection })).stdout.toString()).toBe(`${line}\n`)
  const withKeys = await run([...args, '--keys'], { connection })
  expect(withKeys.stdout.toString()).toBe(`${line}, attached keys([a b])\n`)
})

test('list prints the number of leases and their IDs', async () => {
  const leaseLeases = async () => LeaseLeasesResponse.fromPartial({ leases: [{ ID }, { ID: '1' }] })
  const result = await run(['lease', 'list'], { connection: () => ({ lease: { leaseLeases } }) })
  expect(result.stdout.toString()).toBe('found 2 leases\n123456789abcdef0\n0000000000000001\n')
})

async function* renewals(...ttls: string[]) {
  for (const TTL of ttls) yield LeaseKeepAliveResponse.fromPartial({ ID, TTL })
}

test.each([
  ['tsctl', 1],
  ['etcdctl', 0],
] as const)(
  'keep-alive of %s prints each renewal, and exits with %i when the lease ends',
  async (program, code) => {
    const connection = () => ({ keepAlive: () => renewals('60', '60') })
    const args = ['lease', 'keep-alive', '123456789abcdef0']
    const result = await run(args, { connection, program })
    expect(result.code).toBe(code)
    expect(result.stdout.toString()).toBe(
      `${'lease 123456789abcdef0 keepalived with TTL(60)\n'.repeat(2)}lease 123456789abcdef0 expired or revoked.\n`,
    )
  },
)

test.each([
  ['tsctl', 2],
  ['etcdctl', 0],
] as const)(
  'keep-alive of %s exits with %i if no server confirms the end',
  async (program, code) => {
    async function* keepAlive(_id: string, options: { onUnconfirmedEnd(): void }) {
      yield* renewals('60')
      options.onUnconfirmedEnd()
    }
    const connection = () => ({ keepAlive })
    const result = await run(['lease', 'keep-alive', '1'], { connection, program })
    expect([result.code, result.stderr]).toEqual([code, expect.stringContaining('has confirmed')])
  },
)

test('keep-alive --once prints one renewal, and exits with 2 if the lease does not exist', async () => {
  const args = ['lease', 'keep-alive', '--once', '123456789abcdef0']
  const connection = () => ({ keepAlive: () => renewals('60') })
  const result = await run(args, { connection })
  expect(result.stdout.toString()).toBe('lease 123456789abcdef0 keepalived with TTL(60)\n')
  const keepAlive = async function* () {
    yield await Promise.reject(new EtcdError('leaseNotFound'))
  }
  const gone = await run(args, { connection: () => ({ keepAlive }) })
  expect(gone.code).toBe(2)
  expect(lastLine(gone)).toBe('Error: etcdserver: requested lease not found')
})

describeWithEtcd('leases of a real etcd', () => {
  test('a lease can be granted, listed, kept alive and revoked', async () => {
    await using etcd = await startRealEtcd()
    const call = async (...args: string[]): Promise<string> => {
      const live = liveRun([...args, `--endpoints=${etcd.endpoint}`])
      return `${await live.code} ${live.stdout()}`
    }
    const [, id = ''] =
      /^0 lease (\w{16}) granted with TTL\(60s\)\n$/.exec(await call('lease', 'grant', '60')) ?? []
    expect(await call('lease', 'list')).toBe(`0 found 1 leases\n${id}\n`)
    await etcd.etcdctl(['put', 'k', 'v', `--lease=${id}`])
    expect(await call('lease', 'timetolive', '--keys', id)).toMatch(/, attached keys\(\[k\]\)\n$/)
    const keepAliveRun = liveRun(['lease', 'keep-alive', id, `--endpoints=${etcd.endpoint}`])
    await keepAliveRun.waitForOutput(/keepalived with TTL\(60\)\n/)
    expect(await call('lease', 'revoke', id)).toBe(`0 lease ${id} revoked\n`)
    expect(await etcd.etcdctl(['get', 'k'])).toBe('')
    expect(await call('lease', 'keep-alive', id)).toMatch(`1 lease ${id} expired or revoked.\n`)
    expect(await call('lease', 'timetolive', id)).toBe(`0 lease ${id} already expired\n`)
  })
})
