// Tests `endpoint`, `alarm`, `defrag` and `move-leader`: argument validation, and how
// they handle several endpoints of which some fail.
import { describe, expect, test } from 'vitest'
import { ConnectionError } from '../../../src/connection/errors.js'
import * as rpc from '../../../src/protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../../src/protocol/etcd/rpc-errors.js'
import { type ConnectionStub, failing, lastLine, run } from '../../support/cli/run.js'

describe('invalid arguments', () => {
  const parseError = (call: string, text: string) =>
    `strconv.${call}: parsing "${text}": invalid syntax`
  test.each<[string[], number, string]>([
    [['alarm', 'list', 'x'], 128, 'alarm list command accepts no arguments'],
    [['alarm', 'disarm', 'x'], 128, 'alarm disarm command accepts no arguments'],
    [['move-leader'], 128, 'move-leader command needs 1 argument'],
    [['move-leader', '1', '2'], 128, 'move-leader command needs 1 argument'],
    [['move-leader', 'zz'], 128, parseError('ParseUint', 'zz')],
  ])('rejects %j without connecting', async (args, code, message) => {
    // Run as etcdctl, because tsctl also accepts member names in place of IDs.
    const result = await run(args, { program: 'etcdctl' })
    const stderr = result.stderr
    expect({ code: result.code, stderr }).toEqual({
      code,
      stderr: `Error: ${message}\n`,
    })
    expect(result.dialled).toEqual([])
  })
})

const statusResponse = (memberId: string, leader: string): rpc.StatusResponse =>
  rpc.StatusResponse.fromPartial({
    header: { member_id: memberId },
    version: '3.7.1',
    leader,
    dbSize: '20480',
    dbSizeInUse: '16384',
  })

const unavailable = new EtcdError('noLeader')

/**
 * Returns a factory of fake connections. `services` maps each endpoint to its fake maintenance
 * service.
 */
const maintenance =
  (services: Record<string, object>) =>
  ({ endpoints }: { endpoints: readonly string[] }): ConnectionStub => ({
    maintenance: services[endpoints.join()],
    cluster: {
      memberList: async () =>
        rpc.MemberListResponse.fromPartial({
          members: [{ clientURLs: ['a', 'b'] }, { clientURLs: ['c'] }],
        }),
    },
  })

describe('endpoint', () => {
  test('status continues after a failed endpoint and exits with 1 without a final error message', async () => {
    const connection = maintenance({
      a: { status: failing(unavailable) },
      b: { status: async () => statusResponse('10', '10') },
    })
    const result = await run(['endpoint', 'status', '--endpoints=a,b'], { connection })
    expect(result).toMatchObject({
      code: 1,
      stderr: 'Failed to get the status of endpoint a (etcdserver: no leader)\n',
      closedCount: 2,
    })
    expect(`${result.stdout}`).toBe(
      'b, a, 3.7.1, , 20 kB, 16 kB, 20%, 0 B, true, false, 0, 0, 0, , , false\n',
    )
  })

  test('hashkv continues after a failed endpoint and exits with the last error', async () => {
    const connection = maintenance({
      a: { hashKV: async () => rpc.HashKVResponse.fromPartial({ hash: 7, hash_revision: '3' }) },
      b: { hashKV: failing(unavailable) },
    })
    const result = await run(['endpoint', 'hashkv', '--endpoints=a,b'], { connection })
    expect([result.code, lastLine(result)]).toEqual([1, 'Error: etcdserver: no leader'])
    expect(result.stderr).toMatch(
      /^Failed to get the hash of endpoint b \(etcdserver: no leader\)\n/,
    )
    // The fake lists members without IDs, as a proxy does. Only the source of that list is named.
    expect(result.stderr).toMatch(/^a is a proxy, /m)
    expect(`${result.stdout}`).toBe('a, 7, 3\n')
  })

  test.each([
    [['--cluster'], {}],
    [[], { ETCDCTL_CLUSTER: 'true' }],
  ])('queries all members with the flags %j and the environment %j', async (flags, env) => {
    const connection = maintenance({
      a: { status: async () => statusResponse('1', '1') },
      b: { status: async () => statusResponse('1', '1') },
      c: { status: async () => statusResponse('2', '1') },
    })
    const result = await run(['endpoint', 'status', ...flags], { connection, env })
    expect(result.code).toBe(0)
    expect(`${result.stdout}`.split('\n').map((line) => line.split(',')[0])).toEqual([
      ...['a', 'b', 'c', ''],
    ])
  })

  test('--cluster overrides ETCDCTL_CLUSTER', async () => {
    const connection = maintenance({ x: { status: async () => statusResponse('1', '1') } })
    const args = ['endpoint', 'status', '--cluster=false', '--endpoints=x']
    const result = await run(args, { connection, env: { ETCDCTL_CLUSTER: 'true' } })
    expect(`${result.stdout}`).toMatch(/^x, 1/)
  })

  test('reports a failure to fetch the member list', async () => {
    const cluster = { memberList: failing(unavailable) }
    const result = await run(['endpoint', 'status', '--cluster'], {
      connection: () => ({ cluster }),
    })
    expect(result.code).toBe(1)
    expect(lastLine(result)).toBe(
      'Error: failed to fetch endpoints from etcd cluster member list: etcdserver: no leader',
    )
  })

  test.each([
    [['endpoint', 'status'], 2],
    [['endpoint', 'hashkv'], 2],
    [['defrag'], 2],
    [['endpoint', 'status', '--cluster'], 1],
    [['defrag', '--cluster'], 1],
  ])('a rejected password stops %j immediately with exit code %d', async (args, code) => {
    const connection = () => {
      throw new ConnectionError('etcdserver: authentication failed')
    }
    const result = await run([...args, '--endpoints=a,b'], { connection })
    expect(result).toMatchObject({ code, stderr: 'Error: etcdserver: authentication failed\n' })
    expect(result.dialled.length).toBe(1)
    expect(`${result.stdout}`).toBe('')
  })

  test.each([
    ['endpoint', 'status', '--cluster'],
    ['endpoint', 'health'],
    ['defrag'],
    ['snapshot', 'save', 'f'],
  ])('invalid global flags stop %s %s with their own exit code', async (...args) => {
    const format = await run([...args, '-w=bogus'])
    expect(format.code).toBe(4)
    expect(format.stderr).toMatch(
      /^unknown format "bogus"; .*\nError: unsupported output format\n$/,
    )
    const resolveSrv = failing(new Error('not found'))
    const domain = await run([...args, '--discovery-srv=d'], { resolveSrv })
    expect(domain).toMatchObject({ code: 1, dialled: [] })
    expect(domain.stderr).toMatch(/^Error: dns lookup errors: /)
  })

  test('health reports an unreadable TLS file as a usage error, not as an unhealthy endpoint', async () => {
    const connection = () => {
      throw new ConnectionError('open /nofile: no such file or directory', { exitCode: 128 })
    }
    const result = await run(['endpoint', 'health'], { connection })
    expect(result).toMatchObject({
      code: 128,
      stderr: 'Error: open /nofile: no such file or directory\n',
    })
  })

  test.each(['endpoint health', 'endpoint status', 'endpoint hashkv', 'defrag', 'move-leader 1'])(
    '%s uses the discovered endpoints',
    async (command) => {
      const resolveSrv = async (name: string) =>
        name === '_etcd-client._tcp.d' ? [{ name: 'found.test', port: 1, priority: 0 }] : []
      const { dialled } = await run([...command.split(' '), '--discovery-srv=d'], { resolveSrv })
      expect(dialled[0]?.endpoints).toEqual(['http://found.test:1'])
    },
  )

  test('move-leader fails without endpoints', async () => {
    const result = await run(['move-leader', '1', '--endpoints='], { connection: 'real' })
    expect(result).toMatchObject({ code: 2, stderr: 'Error: etcdclient: no available endpoints\n' })
  })

  const emptyRange = async () => rpc.RangeResponse.fromPartial({})
  const alarms =
    (...list: rpc.DeepPartial<rpc.AlarmMember>[]) =>
    async () =>
      rpc.AlarmResponse.fromPartial({ alarms: list })
  const reporting = (...errors: string[]): ConnectionStub => ({
    kv: { range: emptyRange },
    maintenance: {
      alarm: alarms(),
      status: async () => rpc.StatusResponse.fromPartial({ errors }),
    },
  })

  test.each<[string, ConnectionStub, RegExp | undefined]>([
    ['a good endpoint', reporting(), undefined],
    ['a full disk', reporting(new EtcdError('diskFull').message), /no space left on the disk/],
    ['full memory', reporting(new EtcdError('memoryFull').message), /no room left in the memory/],
    [
      'any other error in the status as etcdctl does',
      reporting('etcdserver: no leader'),
      undefined,
    ],
    [
      'a denied read as healthy, because it needed a quorum',
      {
        kv: { range: failing(new EtcdError('permissionDenied')) },
        maintenance: { alarm: alarms(), status: failing(new EtcdError('permissionDenied')) },
      },
      undefined,
    ],
    ['a failed read', { kv: { range: failing(unavailable) } }, /: etcdserver: no leader\n/],
    [
      'an alarm',
      {
        kv: { range: emptyRange },
        maintenance: { alarm: alarms({ alarm: 1 }, { alarm: 2 }, { alarm: 0 }) },
      },
      /: Active Alarm\(s\): NOSPACE CORRUPT UNKNOWN \n/,
    ],
    [
      'alarms that cannot be read',
      { kv: { range: emptyRange }, maintenance: { alarm: failing(unavailable) } },
      /: Unable to fetch the alarm list\n/,
    ],
  ])('health evaluates %s', async (_name, fake, problem) => {
    const result = await run(['endpoint', 'health'], { connection: () => fake })
    expect(result.code).toBe(problem === undefined ? 0 : 1)
    if (problem === undefined) {
      expect(`${result.stdout}`).toMatch(
        /^127.0.0.1:2379 is healthy: successfully committed proposal: took = /,
      )
    } else {
      expect(result.stderr).toMatch(problem)
      expect(lastLine(result)).toBe('Error: unhealthy cluster')
    }
  })
})

describe('defrag', () => {
  test('continues after a failed endpoint and exits with 1 without a final error message', async () => {
    const connection = maintenance({
      a: { defragment: failing(unavailable) },
      b: { defragment: async () => ({}) },
    })
    const result = await run(['defrag', '--endpoints=a,b'], { connection })
    expect(result.code).toBe(1)
    expect(result.stderr).toMatch(
      /^Failed to defragment etcd member\[a\]\. took [\d.]+\S+s\. \(etcdserver: no leader\)\n$/,
    )
    expect(`${result.stdout}`).toMatch(
      /^Finished defragmenting etcd member\[b\]\. took [\d.]+\S+s\n$/,
    )
  })
})

describe('move-leader', () => {
  test('sends the request to the endpoint that is the leader', async () => {
    const targets: unknown[] = []
    const moveLeader = async (request: unknown) => {
      targets.push(request)
      return rpc.MoveLeaderResponse.fromPartial({})
    }
    const connection = maintenance({
      a: { status: async () => statusResponse('1', '255') },
      b: { status: async () => statusResponse('255', '255'), moveLeader },
    })
    const result = await run(['move-leader', 'ff01', '--endpoints=a,b'], { connection })
    expect(targets).toEqual([{ targetID: '65281' }])
    expect(`${result.stdout}`).toBe('Leadership transferred from ff to ff01\n')
  })

  test('fails if none of the endpoints is the leader', async () => {
    const connection = maintenance({ a: { status: async () => statusResponse('1', '2') } })
    const result = await run(['move-leader', '1', '--endpoints=a'], { connection })
    expect([result.code, lastLine(result)]).toEqual([128, 'Error: no leader endpoint given at [a]'])
  })
})
