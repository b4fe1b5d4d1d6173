// Tests the guards of a context (read-only mode and protected keys). No command may send a
// forbidden request, and reads must still work.
import { mkdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { prefixRange, rangesOverlap } from '../../src/protocol/etcd/key-range.js'
import { type Run, run } from '../support/cli/run.js'
import { connected } from '../support/clients/connecting.js'
import { suiteDir } from '../support/disks/test-dirs.js'
import { suiteResource } from '../support/runner/suite-resource.js'
import { suiteServer } from '../support/servers/suite-server.js'

const server = suiteServer()
const connection = suiteResource(() => connected(server.endpoint))
const other = suiteServer()
const folder = suiteDir()
const runUnguarded = async (...args: string[]): Promise<Run> =>
  run(args, { env: { ETCDCTL_ENDPOINTS: server.endpoint }, connection: 'real' })

beforeAll(async () => {
  await writeFile(path.join(folder, 'new.env'), 'NEW=1\n')
  const text = `contexts:
  ro: { endpoints: ["${server.endpoint}"], readOnly: true }
  kube: { endpoints: ["${server.endpoint}"], protect: [/registry/, /one] }
  other: { endpoints: ["${other.endpoint}"] }
`
  await mkdir(path.join(folder, 'tsctl'))
  await writeFile(path.join(folder, 'tsctl', 'config.yaml'), text)
})

const put = (key: string, value: string) =>
  connection.kv.put({ key: Buffer.from(key), value: Buffer.from(value) })

const inContext = (name: string, args: readonly string[], stdin = ''): Promise<Run> => {
  const env = { XDG_CONFIG_HOME: folder, TSCTL_CONTEXT: name }
  return run(args, { env, stdin, connection: 'real' })
}

/**
 * Returns the state that a write could change: the revision, users, roles, members, leases and
 * alarms.
 */
async function clusterState(): Promise<string> {
  const { kv, auth, cluster, lease, maintenance } = connection
  const responses = await Promise.all([
    kv.range({ key: Buffer.from('x') }),
    auth.userList(),
    auth.roleList(),
    cluster.memberList({}),
    lease.leaseLeases(),
    maintenance.alarm({}),
  ])
  return JSON.stringify(responses).replace(/"raft_term":"\d+"/g, '')
}

describe('a read-only context', () => {
  const readOnlyError = 'Error: the context ro is read-only: nothing was written\n'

  test.each([
    ['put a 1'],
    ['put a 1 --ttl 10s'],
    ['put a 1 --if-absent'],
    ['del a'],
    ['txn', '\nput a 1\n\n\n'],
    ['compaction 1'],
    ['lease grant 10'],
    ['lease revoke 1'],
    ['lease keep-alive 1'],
    ['lease keep-alive 1 --once'],
    ['lock a'],
    ['elect a b'],
    ['member add m --peer-urls=http://127.0.0.1:1'],
    ['member remove 1'],
    ['member update 1 --peer-urls=http://127.0.0.1:1'],
    ['member promote 1'],
    ['user add u:p'],
    ['user delete u'],
    ['user passwd u --interactive=false', 'p\n'],
    ['user grant-role u r'],
    ['user revoke-role u r'],
    ['role add r'],
    ['role delete r'],
    ['role grant-permission r read a'],
    ['role revoke-permission r a'],
    ['auth enable'],
    ['auth disable'],
    ['defrag'],
    ['move-leader 1'],
    ['downgrade enable 3.5'],
    ['downgrade cancel'],
    ['check perf'],
    ['check datascale'],
    ['import FOLDER/new.env'],
    ['copy seed new'],
    ['rollback seed --from 2'],
    ['rollback --changes LATEST'],
  ])('rejects %s', async (line, stdin = '') => {
    await put('seed/a', '1')
    const latest = await put('seed/a', '2')
    const before = await clusterState()
    const revision = latest.header?.revision ?? ''
    const args = line.replace('FOLDER', folder).replace('LATEST', revision).split(' ')
    const result = await inContext('ro', args, stdin)
    expect(result.stderr).toContain(readOnlyError)
    expect(result.stderr).toContain('tsctl context set ro --read-only=false')
    expect(result.code).toBe(7)
    expect(await clusterState()).toBe(before)
  })

  test.each([
    ['get a'],
    ['txn', '\nget a\n\n\n'],
    ['watch a --count 1 --rev 2'],
    ['lease list'],
    ['lease timetolive 1'],
    ['member list'],
    ['endpoint status'],
    ['endpoint health'],
    ['endpoint hashkv'],
    ['alarm list'],
    ['downgrade validate 3.6'],
    ['user list'],
    ['auth status'],
    ['ls'],
    ['export'],
    ['copy seed new --dry-run'],
    ['snapshot save FOLDER/saved.db'],
  ])('allows %s', async (line, stdin = '') => {
    await put('a', '1')
    const result = await inContext('ro', line.replace('FOLDER', folder).split(' '), stdin)
    expect(result.stderr).not.toContain('is read-only')
  })

  test('can be the source of a command that writes to another context', async () => {
    await put('from/a', '1')
    const result = await inContext('ro', ['copy', 'from', '--to', 'other'])
    expect(result).toMatchObject({ code: 0, stderr: '' })
    expect(`${(await inContext('other', ['get', 'from/a', '--print-value-only'])).stdout}`).toBe(
      '1\n',
    )
  })
})

describe('protected keys', () => {
  beforeEach(async () => {
    await put('/registry/pods/a', '1')
    await put('/one', '1')
    await put('/other/a', '1')
    await put('/onerous', '1')
  })
  const keys = async (): Promise<string> =>
    `${(await runUnguarded('get', '/', '--prefix', '--keys-only')).stdout}`

  test.each([
    ['del /registry/pods/a'],
    ['del /registry/ --prefix'],
    ['del / --prefix --yes'],
    ['del --from-key /other'],
    ['del /a /z --range'],
    ['del /one'],
    ['txn', '\ndel /registry/pods/a\n\n\n'],
    ['txn', 'ver("/one") < "0"\n\n\ndel /registry/pods/a\n\n'],
    ['copy /other /registry --prune --yes'],
    ['rollback /registry --from 1 --prune --yes'],
  ])('are not deleted by %s', async (line, stdin = '') => {
    const before = await keys()
    const result = await inContext('kube', line.split(' '), stdin)
    expect(result.stderr).toMatch(
      /^Error: the context kube protects (\/registry\/|\/one|\/registry\/, \/one) from deletion: nothing was deleted$/m,
    )
    expect(result.code).toBe(7)
    expect(await keys()).toBe(before)
  })

  test('so is the revoke lease that they hang on', async () => {
    const [, id = ''] =
      /lease (\S+) granted/.exec(`${(await runUnguarded('lease', 'grant', '600')).stdout}`) ?? []
    await runUnguarded('put', '/registry/events/a', '1', `--lease=${id}`)
    const result = await inContext('kube', ['lease', 'revoke', id])
    expect(result).toMatchObject({ code: 7 })
    await put('/registry/events/a', '1')
    expect(await inContext('kube', ['lease', 'revoke', id])).toMatchObject({ code: 0, stderr: '' })
  })

  test.each([
    ['del /other/a'],
    ['del /onerous'],
    ['put /registry/pods/a 2'],
    ['del /other/ --prefix'],
  ])('do not prevent %s', async (line) => {
    expect(await inContext('kube', line.split(' '))).toMatchObject({ code: 0, stderr: '' })
  })

  describe('and leases', () => {
    const grant = async (): Promise<string> =>
      BigInt((await connection.lease.leaseGrant({ TTL: '600' })).ID).toString(16)
    const read = async (key: string) =>
      (await connection.kv.range({ key: Buffer.from(key) })).kvs[0]
    const countLeases = async () => (await connection.lease.leaseLeases()).leases.length

    test.each([
      ['put /one 2 --ttl 600'],
      ['put /one 2 --ttl 600 --if-value 1'],
      ['put /one 2 --lease LEASE'],
      ['put /one --ignore-value --lease LEASE'],
      ['txn', '\nput /one 2 --lease LEASE\n\n\n'],
      ['txn', 'ver("/one") = "0"\n\n\nput /one 2 --lease LEASE\n\n'],
      ['txn', 'ver("/none") = "0"\n\nput /one 2 --lease LEASE\n\n\n'],
      ['txn', 'ver("/one") > "0"\n\nput /one 2 --lease LEASE\n\n\n'],
      ['copy /leased /one --leases keep --yes'],
      ['copy /leased /one --leases renew --yes'],
      ['copy /leased /one --leases keep --dry-run'],
    ])('a key without a lease gets none from %s %j', async (line, stdin = '') => {
      const lease = await grant()
      await runUnguarded('put', '/leased', '2', '--lease', lease)
      const leaseCount = await countLeases()
      const args = line.replace('LEASE', lease).split(' ')
      const { code, stderr } = await inContext('kube', args, stdin.replace('LEASE', lease))
      expect([code, stderr]).toEqual([7, expect.stringContaining('/one would expire')])
      expect(await read('/one')).toMatchObject({ lease: '0', value: Buffer.from('1') })
      expect(await countLeases()).toBe(leaseCount)
    })

    test('a new key, a leased key and an unprotected key can get one', async () => {
      for (const key of ['/registry/instance', '/registry/instance', '/onerous']) {
        const before = (await read(key))?.lease ?? '0'
        const result = await inContext('kube', ['put', key, '2', '--ttl', '600'])
        expect(result).toMatchObject({ code: 0, stderr: '' })
        expect((await read(key))?.lease ?? before).not.toBe(before)
      }
    })

    test('a put that needs a missing key fails on its own condition', async () => {
      const result = await inContext('kube', 'put /one 2 --ttl 600 --if-absent'.split(' '))
      expect([result.code, result.stderr]).toEqual([7, expect.stringContaining('already exists')])
    })
  })

  test('cause a whole plan to be rejected, so that nothing is written', async () => {
    await put('/new/1', '1')
    const before = await keys()
    const result = await inContext('kube', ['copy', '/new', '/registry/pods', '--prune', '--yes'])
    expect(result.code).toBe(7)
    expect(await keys()).toBe(before)
  })
})

test('ranges overlap if they have a key in common', () => {
  const one = (key: string) => ({ key: Buffer.from(key), range_end: Buffer.alloc(0) })
  const below = (prefix: string) => prefixRange(Buffer.from(prefix))
  expect(rangesOverlap(one('a'), one('a'))).toBe(true)
  expect(rangesOverlap(one('a'), one('b'))).toBe(false)
  expect(rangesOverlap(one('a/'), below('a/'))).toBe(true)
  expect(rangesOverlap(one('a'), below('a/'))).toBe(false)
  expect(rangesOverlap(below('a'), below('a/b'))).toBe(true)
  expect(rangesOverlap(below('a/'), below('a0'))).toBe(false)
  expect(rangesOverlap(below(''), one('z'))).toBe(true)
})
